"""Runs each query of the dashboard against a Prometheus that scrapes three nodes under load.

Usage: dashboard.py DISKEYVAL. `prometheus` must be in the PATH.
"""

import contextlib
import http.client
import json
import math
import socket
import subprocess
import sys
import tempfile
import time
import urllib.parse
from collections.abc import Callable
from pathlib import Path

DASHBOARD = Path(__file__).parents[3] / "docs/deploy/dashboard.json"

# The first query of each panel has to show something above zero, except these.
MAY_BE_ZERO = {"Verdict", "Failed requests", "Problems and elections", "Lag in entries", "Refused connections"}


def free_addresses(count: int) -> list[str]:
    with contextlib.ExitStack() as stack:
        listeners = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        return [f"127.0.0.1:{listener.getsockname()[1]}" for listener in listeners]


def values(prometheus: str, query: str) -> list[float]:
    # Outside Kubernetes there is no such label, and Grafana inserts nothing.
    query = query.replace("$job", "diskeyval").replace("$namespace", "").replace("$__rate_interval", "10s")
    with contextlib.closing(http.client.HTTPConnection(prometheus, timeout=10)) as connection:
        connection.request("GET", "/api/v1/query?" + urllib.parse.urlencode({"query": query}))
        series = json.load(connection.getresponse())["data"]["result"]
    return [value for one in series if math.isfinite(value := float(one["value"][1]))]


def until_none(find_faults: Callable[[], list[str]]) -> None:
    end = time.monotonic() + 60
    while True:
        try:
            faults = find_faults()
        except (OSError, ValueError, subprocess.CalledProcessError) as error:
            faults = [str(error)]
        if not faults:
            return
        if time.monotonic() > end:
            sys.exit("\n".join(faults))
        time.sleep(0.2)


def check(diskeyval: str, stack: contextlib.ExitStack) -> None:
    directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))

    def start(program: str, arguments: str) -> subprocess.Popen[bytes]:
        quiet = subprocess.DEVNULL
        command = [program, *arguments.split()]
        process = subprocess.Popen(command, cwd=directory, stdin=subprocess.PIPE, stdout=quiet, stderr=quiet)
        stack.enter_context(process)
        stack.callback(process.kill)
        return process

    def load() -> list[str]:
        for node in "012":
            command = [diskeyval, "ctl", "--data", node]
            subprocess.run(command, input=b"set k v\nget k\n" * 50, cwd=directory, check=True, capture_output=True)
        return []

    *addresses, prometheus = free_addresses(7)
    peers, monitors = addresses[:3], addresses[3:]
    start(diskeyval, "secret secret").wait()
    common = f"node --bootstrap --discover {','.join(peers)} --secret-file secret --founding-grace-ms 100 --allow-client web"
    nodes = [start(diskeyval, f"{common} --data {n} --listen {peers[n]} --monitor {monitors[n]}") for n in range(3)]
    job = {"job_name": "diskeyval", "scrape_interval": "1s", "static_configs": [{"targets": monitors}]}
    (directory / "prometheus.yml").write_text(json.dumps({"scrape_configs": [job]}))
    start("prometheus", f"--config.file prometheus.yml --storage.tsdb.path tsdb --web.listen-address {prometheus}")
    until_none(load)
    start(diskeyval, "ctl --data 0 lock job 600 sleep 600")
    start(diskeyval, f"client --connect {peers[1]} --secret-file secret --name web watch quiet/")
    panels = json.loads(DASHBOARD.read_text())["panels"]
    queries = [(panel["title"], one["refId"], one["expr"]) for panel in panels for one in panel["targets"]]

    def has_data(title: str, name: str, query: str) -> bool:
        return any(value > 0 or name != "A" or title in MAY_BE_ZERO for value in values(prometheus, query))

    def expect_verdict(expected: int) -> None:
        until_none(lambda: [] if values(prometheus, queries[0][2]) == [expected] else [f"no verdict {expected}"])

    until_none(lambda: load() + [f"no data: {query}" for query in queries if not has_data(*query)])
    for verdict, node in enumerate(nodes):
        expect_verdict(verdict)
        node.kill()
    print(f"all {len(queries)} queries have data, and the verdict follows the loss of nodes")


if __name__ == "__main__":
    with contextlib.ExitStack() as cleanup:
        check(str(Path(sys.argv[1]).resolve()), cleanup)
