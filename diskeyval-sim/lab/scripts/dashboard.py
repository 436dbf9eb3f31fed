"""Runs each query of the dashboard against a Prometheus that scrapes three nodes under load.

Usage: dashboard.py DISKEYVAL. `prometheus` must be in the PATH.
"""

import json
import math
import sys
import urllib.parse
from pathlib import Path

from launcher import Cluster, fetch, free_ports, until

DASHBOARD = Path(__file__).parents[3] / "docs/deploy/dashboard.json"

# The first query of each panel has to show something above zero, except these.
MAY_BE_ZERO = {
    "Verdict",
    "Failed requests",
    "Problems and elections",
    "Lag in entries",
    "Refused connections",
}


def values(prometheus: int, query: str) -> list[float]:
    # Outside Kubernetes there is no such label, and Grafana inserts nothing.
    query = (
        query.replace("$job", "diskeyval")
        .replace("$namespace", "")
        .replace("$__rate_interval", "10s")
    )
    answer = fetch(prometheus, "/api/v1/query?" + urllib.parse.urlencode({"query": query}))
    # While it starts, Prometheus answers with plain text.
    series = json.loads(answer)["data"]["result"] if answer.startswith("{") else []
    return [value for one in series if math.isfinite(value := float(one["value"][1]))]


def check(cluster: Cluster) -> None:
    cluster.start_three()
    [prometheus] = free_ports(1)
    targets = [f"127.0.0.1:{port}" for port in cluster.monitors[:3]]
    job = {
        "job_name": "diskeyval",
        "scrape_interval": "1s",
        "static_configs": [{"targets": targets}],
    }
    (cluster.directory / "prometheus.yml").write_text(json.dumps({"scrape_configs": [job]}))
    cluster.start(
        "prometheus",
        "--config.file=prometheus.yml",
        "--storage.tsdb.path=tsdb",
        f"--web.listen-address=127.0.0.1:{prometheus}",
    )
    cluster.start(cluster.program, "ctl", "--control", "0.sock", "lock", "job", 600, "sleep", 600)
    cluster.start(*cluster.client(1), "watch", "quiet/")
    panels = json.loads(DASHBOARD.read_text())["panels"]
    queries = [
        (panel["title"], one["refId"], one["expr"]) for panel in panels for one in panel["targets"]
    ]

    def has_data(title: str, name: str, query: str) -> bool:
        return any(
            value > 0 or name != "A" or title in MAY_BE_ZERO for value in values(prometheus, query)
        )

    def without_data() -> list[tuple[str, str, str]]:
        for node in cluster.nodes:
            cluster.ctl(node, lines="set k v\nget k\n" * 50, check=False)
        return [query for query in queries if not has_data(*query)]

    def expect_verdict(expected: int) -> None:
        until(f"the verdict is {expected}", lambda: values(prometheus, queries[0][2]) == [expected])

    try:
        until("all queries have data", lambda: not without_data())
    except TimeoutError:
        sys.exit(f"no data: {without_data()}")
    for node in range(3):
        expect_verdict(node)
        cluster.kill(node)
    print(f"all {len(queries)} queries have data, and the verdict follows the loss of nodes")


if __name__ == "__main__":
    with Cluster(sys.argv[1], ports=["monitor"]) as started:
        check(started)
