"""Imports 100,000 keys from a real etcd and from a real Redis into three nodes, and compares them
at another node.

    python3 imports.py DISKEYVAL

It needs `etcd`, `etcdctl`, and `redis-server` or REDIS_SERVER.
"""

import base64
import http.client
import json
import os
import random
import socket
import subprocess
import sys
import time
from typing import Any

from launcher import Cluster, free_ports, until

KEYS = 100_000
chance = random.Random(1)


def some_bytes(number: int) -> bytes:
    """Returns text, text that looks like an escape, or binary data."""
    return (
        chance.choice([b"", b"a b", 'ü"\r\n'.encode(), rb"C:\x41", chance.randbytes(30)])
        + b"%d" % number
    )


def connect(port: int) -> socket.socket:
    return until(
        f"a server listens at {port}",
        lambda: socket.create_connection(("127.0.0.1", port), timeout=60),
    )


class Redis:
    def __init__(self, port: int) -> None:
        self.stream = connect(port).makefile("rwb")

    def reply(self) -> Any:
        line = self.stream.readline()
        assert line[:1] in (b"+", b":", b"$", b"*"), line
        if line[:1] == b"+":
            return line[1:-2]
        number = int(line[1:])
        if line[:1] == b"*":
            return [self.reply() for _ in range(number)]
        return number if line[:1] == b":" or number < 0 else self.stream.read(number + 2)[:-2]

    def ask(self, commands: list[list[bytes]]) -> list[Any]:
        replies = []
        for start in range(0, len(commands), 200):
            page = commands[start : start + 200]
            for words in page:
                self.stream.write(
                    b"*%d\r\n" % len(words)
                    + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)
                )
            self.stream.flush()
            replies += [self.reply() for _ in page]
        return replies


def imports(
    cluster: Cluster, source: str, left_out: bytes, piped: bytes = b"", flags: tuple[str, ...] = ()
) -> None:
    began, command = (
        time.monotonic(),
        [cluster.program, "ctl", "--control", "0.sock", "import", source, *flags],
    )
    done = subprocess.run(
        command, cwd=cluster.directory, input=piped, capture_output=True, check=False
    )
    assert (
        done.returncode == 0 and done.stdout.endswith(b" %d\n" % KEYS) and left_out in done.stderr
    ), (done.stdout, done.stderr)
    print(f"{done.stderr.decode()}imported in {time.monotonic() - began:.1f} s")


def from_etcd(cluster: Cluster, ours: Redis) -> None:
    [port] = free_ports(1)
    cluster.start_etcd([port])
    connect(port).close()
    gateway = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
    pairs = [
        (some_bytes(number) + b"/%d" % number, some_bytes(number) if number % 100 else b"")
        for number in range(KEYS)
    ]
    puts = [
        {
            "requestPut": {
                "key": base64.b64encode(key).decode(),
                "value": base64.b64encode(value).decode(),
            }
        }
        for key, value in pairs
    ]
    for start in range(0, KEYS, 125):
        gateway.request("POST", "/v3/kv/txn", json.dumps({"success": puts[start : start + 125]}))
        assert json.load(gateway.getresponse())["succeeded"]

    def etcdctl(*words: str) -> bytes:
        return subprocess.check_output(
            [
                "etcdctl",
                "--endpoints",
                f"http://127.0.0.1:{port}",
                "--command-timeout",
                "60s",
                *words,
            ]
        )

    etcdctl("put", "leased", "x", "--lease", etcdctl("lease", "grant", "3600").split()[1].decode())
    imports(cluster, "-", b"leased", etcdctl("get", "", "--prefix", "-w", "json"))
    assert ours.ask([[b"GET", key] for key, _ in pairs] + [[b"DBSIZE"]]) == [
        value for _, value in pairs
    ] + [KEYS]


def from_redis(cluster: Cluster, ours: Redis) -> None:
    [port] = free_ports(1)
    os.environ["REDISCLI_AUTH"] = "a password"
    options = [
        "--bind",
        "127.0.0.1",
        "--port",
        str(port),
        "--save",
        "",
        "--requirepass",
        "a password",
    ]
    cluster.start(os.environ.get("REDIS_SERVER", "redis-server"), *options)
    theirs, writes, reads = (
        Redis(port),
        [[b"AUTH", b"a password"], [b"RPUSH", b"queue", b"job"]],
        [],
    )
    for number in range(KEYS):
        key = some_bytes(number) + b":%d" % number
        if number == KEYS * 9 // 10:
            writes.append([b"SELECT", b"5"])
            reads.append([b"SELECT", b"5"])
        writes.append(
            [b"SET", key, some_bytes(number)]
            if number % 4
            else [b"HSET", key, *map(some_bytes, range(6))]
        )
        writes += [[b"EXPIRE", key, b"%d" % (3600 + number)]] * (number % 3 == 0)
        reads += [[b"GET" if number % 4 else b"HGETALL", key], [b"EXPIRETIME", key]]
    theirs.ask([*writes, [b"SELECT", b"0"]])
    imports(cluster, f"redis://127.0.0.1:{port}", b"queue", flags=("--partial",))
    for read, got, expected in zip(reads, ours.ask(reads), theirs.ask(reads), strict=True):
        if read[0] == b"HGETALL":
            got, expected = (
                dict(zip(fields[::2], fields[1::2], strict=True)) for fields in (got, expected)
            )
        assert got == expected or (
            read[0] == b"EXPIRETIME" and expected > 0 and abs(got - expected) < 30
        ), (read, got, expected)


for check in from_etcd, from_redis:
    with Cluster(sys.argv[1], ports=["redis"], is_fixed=True) as started:
        started.start_three()
        check(started, Redis(started.redis[2]))
    print(f"{check.__name__}: {KEYS} keys are equal")
