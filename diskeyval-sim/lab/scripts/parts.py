"""Measures the limiter beside a script in Valkey, and the queue beside Postgres:
`python3 parts.py PATH/TO/diskeyval PATH/TO/examples/parts_load`.

Needs `valkey-server`, `valkey-benchmark`, `initdb`, `postgres`, `psql` and `pgbench`, and a user
other than root. Every server syncs each write, and has 24 remote callers.
"""

import re
import sys
from collections.abc import Callable
from statistics import median

from launcher import Cluster, Launcher, find_program, free_ports, until

SECONDS, ROUNDS = 2, 3

WINDOW = """
local count = redis.call('INCR', KEYS[1])
if count == 1 then redis.call('EXPIRE', KEYS[1], 3600) end
return count <= 1000000000 and 1 or 0"""

TABLE = """
DROP TABLE IF EXISTS jobs;
CREATE TABLE jobs (id bigserial PRIMARY KEY, body text);
INSERT INTO jobs (body) SELECT repeat('x', 100) FROM generate_series(1, 1000);"""

# The worker holds its transaction while it works. So a job costs one commit, and none of its
# attempts is counted.
WORKER = """
BEGIN;
SELECT id, body FROM jobs ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED \\gset
WITH done AS (DELETE FROM jobs WHERE id = :id) INSERT INTO jobs (body) VALUES (repeat('x', 100));
COMMIT;
"""


def number_in(pattern: str, text: str) -> float:
    found = re.search(pattern, text)
    assert found, text
    return float(found[1])


def start_valkey(launcher: Launcher) -> Callable[[], float]:
    [port] = free_ports(1)
    options = f"--port {port} --bind 127.0.0.1 --appendonly yes --appendfsync always"
    launcher.start("valkey-server", *options.split(), log="valkey")
    call = f"valkey-benchmark -p {port} -c 24 -r 1000 --csv".split()
    until("Valkey serves", lambda: launcher.run(*call, "-n", 1, "PING", check=False))
    script = ("EVAL", WINDOW.replace("\n", " "), 1, "rate:__rand_int__")
    return lambda: number_in(r'__","([\d.]+)', launcher.run(*call, "-n", 60_000, *script))


def start_postgres(launcher: Launcher) -> Callable[[], float]:
    [port] = free_ports(1)
    launcher.run("initdb", "pg")
    server = launcher.start("postgres", "-D", "pg", "-p", port, "-k", "", log="postgres")
    launcher.callback(server.wait)
    launcher.callback(server.terminate)
    place = f"-h 127.0.0.1 -p {port} postgres".split()
    until("Postgres serves", lambda: launcher.run("psql", *place, lines=TABLE, check=False))
    (launcher.directory / "worker.sql").write_text(WORKER)

    def measure() -> float:
        launcher.run("psql", *place, lines=TABLE)
        options = f"-n -M prepared -c 24 -T {SECONDS} -f worker.sql".split()
        return number_in(r"tps = ([\d.]+)", launcher.run("pgbench", *options, *place))

    return measure


def main(program: str, load: str) -> None:
    with Cluster(program, "--voters", 1, ports=()) as one, Cluster(program, ports=()) as three:
        one.listed = 1
        one.start_node(0)
        one.ctl(0, "init")
        one.wait_for_writes()
        three.start_three()

        def ours(cluster: Cluster, part: str, waiting: int = 1000) -> Callable[[], float]:
            address = f"127.0.0.1:{cluster.peers[cluster.leader()]}"
            return lambda: float(cluster.run(load, address, "secret", part, waiting, SECONDS))

        cases = {"Valkey": start_valkey(one), "Postgres": start_postgres(one)}
        for part in ("limiter", "shares", "queue"):
            cases |= {part: ours(one, part), f"{part}, three nodes": ours(three, part)}
        for part in ("limiter", "queue", "delayed", "consumer"):
            cases |= {part: ours(one, part), f"{part}, 100,000": ours(one, part, 100_000)}
        rounds = [{name: case() for name, case in cases.items()} for _ in range(ROUNDS)]
        for name in cases:
            rates = [rates[name] for rates in rounds]
            print(f"{name}: {median(rates):.0f} a second ({min(rates):.0f} to {max(rates):.0f})")


if __name__ == "__main__":
    main(sys.argv[1], find_program(sys.argv[2]))
