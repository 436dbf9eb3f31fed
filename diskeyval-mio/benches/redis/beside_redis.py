"""Measures the Redis port of a leader and Redis in alternation: `python3 beside_redis.py PATH/TO/diskeyval`.

Needs Linux, redis-server, a C compiler, and the ports 19700 to 19735 of loopback.
"""

import json
import os
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path
from statistics import median

ROUNDS, SECONDS, CONNECTIONS = 5, 1, (1, 64, 256)
running = ExitStack()


def output(*words: object) -> str:
    return subprocess.run([str(word) for word in words], capture_output=True, text=True, check=False).stdout


def start(*words: object) -> None:
    nothing = subprocess.DEVNULL
    process = subprocess.Popen([str(word) for word in words], stdin=nothing, stdout=nothing, stderr=nothing)
    running.enter_context(process)
    running.callback(process.kill)


def wait_for(part: str, *words: object) -> str:
    for _ in range(300):
        if part in (said := output(*words)):
            return said
        time.sleep(0.1)
    sys.exit(f"no {part!r} from {words}: is a port in use?")


def redis(port: int, *options: object) -> int:
    os.mkdir(str(port))
    start("redis-server", "--port", port, "--bind", "127.0.0.1", "--save", "", "--dir", port, *options)
    wait_for(os.getcwd(), "redis-cli", "-p", port, "config", "get", "dir")
    return port


def cluster(command: Path, port: int, place: str, *options: object) -> int:
    """Returns the Redis port of the leader. `place` is `--data` for durable nodes, else `--control`."""
    for node in range(3):
        peers = [f"n{other}=127.0.0.1:{port + other}" for other in range(3) if other != node]
        addresses = ["--listen", f"127.0.0.1:{port + node}", "--redis", f"127.0.0.1:{port + 3 + node}", "--peer", *peers]
        start(command, "node", "--bootstrap", "--id", f"n{node}", "--certs", ".", place, port + node, *addresses, *options)
    wait_for("ok ", command, "ctl", place, port, "add", "ready", 1)
    return port + 3 + int(json.loads(output(command, "ctl", place, port, "status"))["leader"][1:])


def rate(port: int, connections: int, waits: bool, operation: str) -> float:
    words = ["./load", port, connections, SECONDS, int(waits), operation]
    return float(subprocess.check_output([str(word) for word in words]).split()[0])


def main(command: Path, source: Path) -> None:
    os.chdir(running.enter_context(tempfile.TemporaryDirectory()))
    subprocess.run(["cc", "-O2", "-o", "load", source], check=True)
    output(command, "certs", "--dir", ".", "n0", "n1", "n2")
    plain, primary, synced = redis(19700), redis(19701), redis(19702, "--appendonly", "yes", "--appendfsync", "always")
    for port in (19703, 19704):
        wait_for("master_link_status:up", "redis-cli", "-p", redis(port, "--replicaof", "127.0.0.1", primary), "info")
    memory, durable = cluster(command, 19710, "--control", "--temporary"), cluster(command, 19720, "--data")
    leased = cluster(command, 19730, "--control", "--temporary", "--redis-lease-reads", "--max-clock-drift-permille", 100)
    for name, operation, ours, theirs in (
        ("SET / two replicas, WAIT 1", "set", memory, primary),
        ("SET with fsync / appendfsync always", "set", durable, synced),
        ("GET / one Redis", "get", memory, plain),
        ("GET by lease / one Redis", "get", leased, plain),
    ):
        for port in (ours, theirs) * 3:
            rate(port, 256, False, "set")
        for count in CONNECTIONS:
            pairs = [(rate(ours, count, False, operation), rate(theirs, count, theirs == primary, operation)) for _ in range(ROUNDS)]
            ratio, own = median(own / other for own, other in pairs), median(own for own, _ in pairs)
            print(f"{name:36} {count:3} connections: {ratio:.2f} ({own:.0f} a second)", flush=True)


if len(sys.argv) != 2:
    sys.exit(__doc__)
with running:
    main(Path(sys.argv[1]).resolve(), Path(__file__).resolve().with_name("load.c"))
