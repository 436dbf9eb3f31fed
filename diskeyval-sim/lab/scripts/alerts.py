"""A normal life of a cluster fires no alert and logs no warning. Each trouble raises its alert,
which ends with it.

Usage: alerts.py RELEASED DISKEYVAL [--prometheus]. RELEASED is the command of the last release.

Real scrapes go to `promtool`, stretched in time. With `--prometheus`, only the normal life runs:
for ten minutes, under a real Prometheus, and with the default timeouts. That needs an idle machine.
"""

import contextlib
import itertools
import json
import re
import shutil
import socket
import subprocess
import sys
import time
import urllib.parse
from collections.abc import Callable, Iterator
from pathlib import Path

from launcher import Cluster, fetch, find_program, free_ports, until

RULES = Path(__file__).parents[3] / "docs/deploy/alerts.yaml"
RULE_TESTS = Path(__file__).parents[1] / "containers/alerts_test.yaml"
JOB = "shop"
SCRAPES_A_MINUTE = 4

# A busy machine must not cause elections. It may cause true reports of a slow disk or processor.
PATIENT = [
    "--election-timeout-ms",
    "2000",
    "--proposal-timeout-ms",
    "8000",
    "--rpc-timeout-ms",
    "8000",
]
OF_A_BUSY_MACHINE = re.compile("the disk is slow|an fsync takes|too little CPU")


class Scrapes:
    """The metrics of some nodes over time. Each real scrape stands for several that are 15 s
    apart.
    """

    def __init__(self, cluster: Cluster, nodes: range = range(3)) -> None:
        self.cluster, self.nodes, self.count = cluster, nodes, 0
        self.series: dict[str, dict[int, str]] = {}

    def take(self, times: int) -> None:
        rules = RULES.read_text()
        for node in self.nodes:
            page = fetch(self.cluster.monitors[node], "/metrics")
            samples = re.findall(r"^(\w+)(?:\{(.*)\})? (\S+)$", page, re.MULTILINE)
            used = [sample for sample in samples if sample[0] in rules]
            for name, labels, value in [*used, ("up", "", str(int(bool(page))))]:
                values = self.series.setdefault(
                    f'{name}{{job="{JOB}",instance="r{node}",{labels}}}', {}
                )
                values.update(dict.fromkeys(range(self.count, self.count + times), value))
        self.count += times

    def minutes(self, count: int) -> None:
        self.take(count * SCRAPES_A_MINUTE)

    def repeat(self, cause: Callable[[], object], minutes: int) -> None:
        """Causes something twice in each minute."""
        for _ in range(minutes * 2):
            cause()
            self.take(SCRAPES_A_MINUTE // 2)

    def expect(self, *expectations: tuple[str, list[str]]) -> None:
        """Checks for each query which alerts it returns after the last scrape."""

        def text(values: dict[int, str]) -> str:
            return " ".join(
                values.get(at, "stale" if at - 1 in values else "_") for at in range(self.count)
            )

        def case(query: str, alerts: list[str]) -> dict[str, object]:
            samples = [
                {"labels": f'{{alertname="Diskeyval{alert}"}}', "value": 1} for alert in alerts
            ]
            end = f"{60 // SCRAPES_A_MINUTE * (self.count - 1)}s"
            return {
                "expr": f"group by (alertname) ({query})",
                "eval_time": end,
                "exp_samples": samples,
            }

        series = [{"series": name, "values": text(values)} for name, values in self.series.items()]
        test = {
            "interval": "15s",
            "input_series": series,
            "promql_expr_test": [case(*it) for it in expectations],
        }
        file = self.cluster.directory / "test.json"
        file.write_text(
            json.dumps({"rule_files": [str(RULES)], "evaluation_interval": "15s", "tests": [test]})
        )
        done = subprocess.run(
            ["promtool", "test", "rules", file], capture_output=True, text=True, check=False
        )
        if done.returncode:
            sys.exit(done.stdout + done.stderr)


def firing(names: str = ".*") -> str:
    return f'ALERTS{{alertstate="firing", alertname=~"Diskeyval({names})", alertname!~".*Slow.*"}}'


def ever(query: str) -> str:
    return f"last_over_time({query}[1d])"


# ---- A normal life


def work(cluster: Cluster, node: int) -> None:
    """Writes keys with TTLs, takes a lock, and checks every port as a load balancer does."""
    cluster.ctl(
        node,
        lines="".join(
            f"setex 2 key-{number} {'v' * 1000}\nget key-{number}\n" for number in range(50)
        ),
    )
    cluster.ctl(node, "lock", "job", "10", "true")
    cluster.run(*cluster.client(node), "set", "remote", "1")
    for other in cluster.nodes:
        for ports in (cluster.peers, cluster.monitors, cluster.redis):
            socket.create_connection(("127.0.0.1", ports[other])).close()


def rolling_restart(cluster: Cluster) -> Iterator[None]:
    for node in list(cluster.nodes):
        cluster.stop(node)
        cluster.start_node(node)
        cluster.settle()
        yield


def normal_life(cluster: Cluster, released: str) -> Iterator[None]:
    """Yields after each step."""
    for node in range(3):
        cluster.start_node(node, command=[released])
    cluster.ctl(0, "init")
    cluster.settle()
    yield
    yield from rolling_restart(cluster)
    for node in range(3):
        cluster.ctl(node, "snapshot")
        yield
    cluster.ctl(0, "backup", "backup.dkv")
    cluster.start_node(3)
    cluster.settle()
    yield
    old, new = (cluster.directory / "secret").read_text(), cluster.run(cluster.program, "secret")
    for lines in ([old, new], [new, old], [new]):
        cluster.set_secrets(lines)
        yield
    yield from rolling_restart(cluster)
    yield from rolling_restart(cluster)
    for _ in range(4):
        cluster.ctl(cluster.leader(), "transfer")
        yield


STEPS_OF_A_LIFE = 23


def expect_no_warning(cluster: Cluster, ignored: re.Pattern[str] | None) -> None:
    cluster.settle()
    lines = [
        line
        for log in cluster.directory.glob("node-*.log")
        for line in log.read_text().splitlines()
    ]
    warnings = [
        line
        for line in lines
        if re.search("WARN|ERROR", line) and not (ignored and ignored.search(line))
    ]
    if warnings or not lines:
        sys.exit("a normal life has logged warnings, or nothing:\n" + "\n".join(warnings))


def stretched_life(cluster: Cluster, released: str) -> None:
    scrapes = Scrapes(cluster, range(4))
    for step, _ in enumerate(normal_life(cluster, released)):
        work(cluster, step % 3)
        # The whole life takes less than the 30 minutes in which restarts add up.
        scrapes.take(3)
    scrapes.expect((ever(firing()), []))
    expect_no_warning(cluster, OF_A_BUSY_MACHINE)
    cluster.kill(*cluster.nodes)
    print("a normal life fires no alert, and logs no warning")


def real_life(cluster: Cluster, released: str) -> None:
    [port] = free_ports(1)
    targets = [{"targets": [f"127.0.0.1:{monitor}" for monitor in cluster.monitors]}]
    config = {
        "global": {"scrape_interval": "3s", "evaluation_interval": "3s"},
        "rule_files": [str(RULES)],
        "scrape_configs": [{"job_name": JOB, "static_configs": targets}],
    }
    (cluster.directory / "prometheus.yml").write_text(json.dumps(config))
    # The default storage may hold the cluster of an earlier run, and a new cluster id raises an
    # alert.
    arguments = (
        "--config.file=prometheus.yml --storage.tsdb.path=tsdb "
        f"--web.listen-address=127.0.0.1:{port}"
    )
    cluster.start("prometheus", *arguments.split())

    def query(text: str) -> list[dict[str, object]]:
        return json.loads(fetch(port, "/api/v1/query?" + urllib.parse.urlencode({"query": text})))[
            "data"
        ]["result"]

    began, rounds = time.monotonic(), itertools.count()
    for step, _ in enumerate(normal_life(cluster, released), 1):
        while time.monotonic() < began + 600 * step / STEPS_OF_A_LIFE:
            work(cluster, next(rounds) % 3)
            time.sleep(0.5)
    groups = json.loads(fetch(port, "/api/v1/rules"))["data"]["groups"]
    evaluated = [
        rule["name"] for group in groups for rule in group["rules"] if rule["health"] == "ok"
    ]
    if len(evaluated) != len(shipped_alerts()) or len(query("diskeyval_admitted == 1")) != 4:
        sys.exit(f"Prometheus does not see all nodes, or evaluates only {evaluated}")
    if fired := query(ever('ALERTS{alertstate="firing"}')):
        sys.exit(f"a normal life has fired {fired}")
    expect_no_warning(cluster, None)
    print(
        f"{next(rounds)} rounds of work in {time.monotonic() - began:.0f} s: no alert, "
        "and no warning"
    )


# ---- Troubles. Each function causes one and ends it.


def one_node_is_dead(cluster: Cluster, scrapes: Scrapes) -> None:
    cluster.kill(2)
    cluster.wait_for(cluster.leader(), "tolerated_failures", 0)
    scrapes.minutes(6)
    cluster.start_node(2)


def two_nodes_are_dead(cluster: Cluster, scrapes: Scrapes) -> None:
    cluster.kill(1, 2)
    cluster.wait_for(0, 'problems{kind="no_quorum"}', 1)
    scrapes.minutes(1)
    cluster.start_node(1)
    cluster.start_node(2)


def all_nodes_are_dead(cluster: Cluster, scrapes: Scrapes) -> None:
    cluster.kill(0, 1, 2)
    scrapes.minutes(2)
    for node in range(3):
        cluster.start_node(node)


def all_nodes_are_empty(cluster: Cluster, scrapes: Scrapes) -> None:
    cluster.kill(0, 1, 2)
    for node in range(3):
        (cluster.directory / f"data-{node}").rename(cluster.directory / f"kept-{node}")
        cluster.start_node(node)
        cluster.wait_for(node, "admitted", 0)
    scrapes.minutes(2)
    cluster.kill(0, 1, 2)
    for node in range(3):
        shutil.rmtree(cluster.directory / f"data-{node}")
        (cluster.directory / f"kept-{node}").rename(cluster.directory / f"data-{node}")
        cluster.start_node(node)


def a_node_keeps_crashing(cluster: Cluster, scrapes: Scrapes) -> None:
    for _ in range(5):
        cluster.kill(2)
        cluster.start_node(2)
        cluster.settle()
        scrapes.minutes(2)


def four_leaders_are_killed(cluster: Cluster, scrapes: Scrapes) -> None:
    for _ in range(4):
        killed = cluster.leader()
        cluster.kill(killed)
        cluster.leader()
        cluster.start_node(killed)
        cluster.settle()
        scrapes.minutes(2)


def the_quota_is_full(cluster: Cluster, scrapes: Scrapes) -> None:
    cluster.ctl(
        0, lines="".join(f"set full/{number} {'v' * 1000}\n" for number in range(300)), check=False
    )
    cluster.wait_for(0, 'problems{kind="quota_full"}', 1)
    scrapes.minutes(1)
    cluster.ctl(0, "delete", "--prefix", "full/")


def most_writes_are_refused(cluster: Cluster, scrapes: Scrapes) -> None:
    lines = "set k v\n" + f"set {'k' * 5000} v\n" * 2
    scrapes.repeat(lambda: cluster.ctl(0, lines=lines, check=False), 5)


def corrupt(cluster: Cluster, scrapes: Scrapes, pattern: str) -> None:
    before = cluster.value(0, "persistence_load_failures_total") or 0
    with min((cluster.directory / "data-0").glob(pattern)).open("r+b") as file:
        file.seek(24)
        file.write(b"corrupted")
    cluster.wait_for(0, "persistence_load_failures_total", before + 1)
    scrapes.minutes(1)


def the_superblock_is_corrupted(cluster: Cluster, scrapes: Scrapes) -> None:
    corrupt(cluster, scrapes, "superblock")


def the_log_is_corrupted(cluster: Cluster, scrapes: Scrapes) -> None:
    corrupt(cluster, scrapes, "wal-*")


def the_secret_is_emptied(cluster: Cluster, scrapes: Scrapes) -> None:
    file = cluster.directory / "secret"
    secret = file.read_text()
    file.write_text("")
    cluster.wait_for(0, 'problems{kind="machine"}', 1)
    scrapes.minutes(2)
    file.write_text(secret)


def the_directory_is_removed(cluster: Cluster, scrapes: Scrapes) -> None:
    data = cluster.directory / "data-2"
    shutil.rmtree(data)
    cluster.wait_for(2, 'problems{kind="machine"}', 1)
    scrapes.minutes(2)
    data.mkdir(0o700)


def keep_refusing(
    cluster: Cluster, scrapes: Scrapes, counter: str, cause: Callable[[], object]
) -> None:
    def refuse() -> None:
        before = cluster.value(2, counter) or 0
        cause()
        until(f"{counter} rises", lambda: (cluster.value(2, counter) or 0) > before)

    scrapes.repeat(refuse, 6)


def a_client_has_a_wrong_secret(cluster: Cluster, scrapes: Scrapes) -> None:
    cluster.run(cluster.program, "secret", "wrong")
    call = [*cluster.client(2, "wrong"), "--timeout-ms", "300", "get", "k"]
    keep_refusing(
        cluster, scrapes, "handshakes_refused_total", lambda: cluster.run(*call, check=False)
    )


def there_are_too_many_clients(cluster: Cluster, scrapes: Scrapes) -> None:
    watcher = cluster.start(*cluster.client(2), "watch", "k")
    cluster.wait_for(2, 'connections{kind="client"}', 1)
    call = [*cluster.client(2), "--timeout-ms", "300", "get", "k"]
    keep_refusing(
        cluster, scrapes, "connections_turned_away_total", lambda: cluster.run(*call, check=False)
    )
    watcher.kill()


def keep_flooding(cluster: Cluster, scrapes: Scrapes, counter: str, port: int) -> None:
    def flood() -> None:
        before = cluster.value(2, counter) or 0
        with contextlib.ExitStack() as connections:
            for _ in range(120):
                connections.enter_context(socket.create_connection(("127.0.0.1", port)))
            until(f"{counter} rises", lambda: (cluster.value(2, counter) or 0) > before)

    scrapes.repeat(flood, 6)


def the_port_of_a_node_is_flooded(cluster: Cluster, scrapes: Scrapes) -> None:
    keep_flooding(cluster, scrapes, "handshakes_cut_total", cluster.peers[2])


def the_redis_port_is_full(cluster: Cluster, scrapes: Scrapes) -> None:
    cluster.stop(2)
    cluster.start_node(2, command=["sh", "-c", 'ulimit -n 160 && exec "$@"', "sh", cluster.program])
    cluster.settle()
    keep_flooding(cluster, scrapes, "connections_turned_away_total", cluster.redis[2])


TROUBLES: list[tuple[Callable[[Cluster, Scrapes], None], list[str], int]] = [
    # The trouble, its alerts, and the minutes after which they have ended.
    (one_node_is_dead, ["Down", "NoFailureTolerated"], 1),
    (two_nodes_are_dead, ["NoLeader"], 1),
    (all_nodes_are_dead, ["NobodyServes"], 1),
    (all_nodes_are_empty, ["NobodyServes"], 1),
    (a_node_keeps_crashing, ["Restarts"], 30),
    (four_leaders_are_killed, ["LeaderChanges"], 60),
    (the_quota_is_full, ["UrgentProblem"], 1),
    (most_writes_are_refused, ["RequestsFail", "WritesRefused"], 3),
    (the_superblock_is_corrupted, ["DiskErrors"], 11),
    (the_log_is_corrupted, ["DiskErrors"], 11),
    (the_secret_is_emptied, ["Problem"], 1),
    (the_directory_is_removed, ["Problem"], 1),
    (a_client_has_a_wrong_secret, ["ConnectionsRefused"], 3),
    (there_are_too_many_clients, ["ConnectionsRefused"], 3),
    (the_port_of_a_node_is_flooded, ["ConnectionsRefused"], 3),
    (the_redis_port_is_full, ["ConnectionsRefused"], 3),
]


def troubles(cluster: Cluster) -> set[str]:
    """Returns the alerts that were raised."""
    for node in range(3):
        cluster.start_node(node)
    cluster.ctl(0, "init")
    for trouble, alerts, minutes in TROUBLES:
        cluster.settle()
        scrapes = Scrapes(cluster)
        scrapes.minutes(1)
        trouble(cluster, scrapes)
        cluster.settle()
        scrapes.minutes(minutes)
        scrapes.expect((ever(firing("|".join(alerts))), alerts), (firing(), []))
        print(f"{trouble.__name__.replace('_', ' ')}: {', '.join(alerts)}", flush=True)
    cluster.kill(*cluster.nodes)
    return {alert for _, alerts, _ in TROUBLES for alert in alerts}


def expiring_client(cluster: Cluster) -> set[str]:
    """The certificate of a remote client ends, and is renewed. Those of a secret never end, so this
    needs a CA.
    """
    cluster.run(cluster.program, "certs", "--dir", "certs", "n1", "--client", "web")
    listen, monitor = (f"127.0.0.1:{ports[0]}" for ports in (cluster.peers, cluster.monitors))
    arguments = (
        "node --temporary --id n1 --certs certs --allow-client web "
        f"--listen {listen} --monitor {monitor} --control 0.sock"
    )
    cluster.nodes[0] = cluster.start(cluster.program, *arguments.split(), *PATIENT, log="node-0")
    cluster.settle()
    extensions = "subjectAltName=URI:spiffe://diskeyval/client/web\nextendedKeyUsage=clientAuth\n"
    (cluster.directory / "certs/extensions").write_text(extensions)
    scrapes = Scrapes(cluster, range(1))
    for days in (5, 100):
        issue = (
            "openssl req -new -key client-web-key.pem -subj /CN=web | openssl x509 -req -CA ca.pem"
        )
        issue += f" -CAkey ca-key.pem -days {days} -extfile extensions -out client-web.pem"
        subprocess.run(
            issue, shell=True, cwd=cluster.directory / "certs", check=True, capture_output=True
        )
        client = cluster.start(
            cluster.program, "client", "--connect", listen, "--certs", "certs", "watch", "k"
        )
        cluster.wait_for(0, 'connections{kind="client"}', 1)
        scrapes.minutes(1)
        client.kill()
        cluster.wait_for(0, 'connections{kind="client"}', 0)
    # The clock of `promtool` begins in 1970.
    for name, values in scrapes.series.items():
        if name.startswith("diskeyval_certificate_expiry"):
            values.update({at: str(int(value) - int(time.time())) for at, value in values.items()})
    scrapes.expect((ever(firing()), ["CertificateExpires"]), (firing(), []))
    print("a client's certificate ends: CertificateExpires")
    return {"CertificateExpires"}


def shipped_alerts() -> set[str]:
    return set(re.findall(r"- alert: Diskeyval(\w+)", RULES.read_text()))


def raised_by_rule_tests() -> set[str]:
    pattern = (
        r"alertname: Diskeyval(\w+)\s+eval_time: \S+\s+exp_alerts"
        r"|labels: '\{alertname=\"Diskeyval(\w+)"
    )
    return {"".join(match) for match in re.findall(pattern, RULE_TESTS.read_text())}


def main(released: str, diskeyval: str, has_prometheus: bool) -> None:
    if has_prometheus:
        with Cluster(diskeyval) as cluster:
            return real_life(cluster, released)
    with Cluster(diskeyval, *PATIENT) as cluster:
        stretched_life(cluster, released)
    with Cluster(diskeyval, *PATIENT, "--state-bytes", 200_000, "--max-clients", 1) as cluster:
        raised = troubles(cluster)
    with Cluster(diskeyval) as cluster:
        raised |= expiring_client(cluster)
    if untested := shipped_alerts() - raised - raised_by_rule_tests():
        sys.exit(
            f"no test raises {sorted(untested)}: add a trouble here, or a case to {RULE_TESTS.name}"
        )


if __name__ == "__main__":
    main(find_program(sys.argv[1]), sys.argv[2], "--prometheus" in sys.argv[3:])
