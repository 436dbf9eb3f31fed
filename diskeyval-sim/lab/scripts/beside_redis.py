"""Measures the Redis port of a leader and Redis in alternation:
`python3 beside_redis.py PATH/TO/diskeyval`.

Needs Linux, redis-server and a C compiler.
"""

import sys
from pathlib import Path
from statistics import median

from launcher import Cluster, Launcher, free_ports, until

ROUNDS, SECONDS, CONNECTIONS = 5, 1, (1, 64, 256)


def redis(launcher: Launcher, *options: object, is_ready: str = "loading:0") -> int:
    """Starts a server, and returns its port once its `INFO` has this text."""
    [port] = free_ports(1)
    (launcher.directory / str(port)).mkdir()
    launcher.start(
        "redis-server", "--port", port, "--bind", "127.0.0.1", "--save", "", "--dir", port, *options
    )
    until(
        f"Redis says {is_ready}",
        lambda: is_ready in launcher.run("redis-cli", "-p", port, "info", check=False),
    )
    return port


def diskeyval(launcher: Launcher, program: str, *options: object) -> int:
    """Starts three nodes, and returns the Redis port of the leader."""
    cluster = launcher.enter_context(Cluster(program, *options, ports=["redis"], is_fixed=True))
    for node in range(3):
        cluster.start_node(node)
    cluster.wait_for_writes()
    return cluster.redis[cluster.leader()]


def rate(launcher: Launcher, port: int, connections: int, waits: bool, operation: str) -> float:
    return float(
        launcher.run("./load", port, connections, SECONDS, int(waits), operation).split()[0]
    )


def main(launcher: Launcher, program: str) -> None:
    launcher.run("cc", "-O2", "-o", "load", Path(__file__).resolve().parent / "redis/load.c")
    plain, primary, synced = (
        redis(launcher),
        redis(launcher),
        redis(launcher, "--appendonly", "yes", "--appendfsync", "always"),
    )
    for _ in range(2):
        redis(launcher, "--replicaof", "127.0.0.1", primary, is_ready="master_link_status:up")
    memory, durable = diskeyval(launcher, program, "--temporary"), diskeyval(launcher, program)
    leased = diskeyval(
        launcher, program, "--temporary", "--redis-lease-reads", "--max-clock-drift-permille", 100
    )
    for name, operation, ours, theirs in (
        ("SET / two replicas, WAIT 1", "set", memory, primary),
        ("SET with fsync / appendfsync always", "set", durable, synced),
        ("GET / one Redis", "get", memory, plain),
        ("GET by lease / one Redis", "get", leased, plain),
    ):
        for port in (ours, theirs) * 3:
            rate(launcher, port, 256, False, "set")
        for count in CONNECTIONS:
            pairs = [
                (
                    rate(launcher, ours, count, False, operation),
                    rate(launcher, theirs, count, theirs == primary, operation),
                )
                for _ in range(ROUNDS)
            ]
            ratio, own = (
                median(own / other for own, other in pairs),
                median(own for own, _ in pairs),
            )
            print(f"{name:36} {count:3} connections: {ratio:.2f} ({own:.0f} a second)", flush=True)


if len(sys.argv) != 2:
    sys.exit(__doc__)
with Launcher() as running:
    main(running, sys.argv[1])
