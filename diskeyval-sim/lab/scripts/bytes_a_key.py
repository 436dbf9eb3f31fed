"""Measures the resident bytes of a key, beside Valkey and etcd:
`python3 bytes_a_key.py PATH/TO/diskeyval [KEYS]`.

Each store is one durable process. Keys have 16 bytes and values 100. Needs Linux, valkey-server,
etcd, and the ports 23701 and 23702 of loopback.
"""

import base64
import json
import socket
import sys
import time
from collections.abc import Callable, Iterable
from http.client import HTTPConnection
from itertools import islice

from launcher import Launcher, Process, find_program, until

PORT, VALUE = 23701, b"v" * 100
KEYS = int(sys.argv[2]) if len(sys.argv) > 2 else 1_000_000


def scattered(salt: int) -> Iterable[bytes]:
    return (b"key:%012d" % ((number * 2654435761 + salt) % KEYS) for number in range(KEYS))


def redis(requests: Iterable[bytes]) -> None:
    """Sends requests in batches. Raises ConnectionError unless all are answered with OK."""
    with socket.create_connection(("127.0.0.1", PORT)) as connection:
        replies, left = connection.makefile("rb"), iter(requests)
        while batch := list(islice(left, 5000)):
            connection.sendall(b"".join(request + b"\r\n" for request in batch))
            if any(replies.readline() != b"+OK\r\n" for _ in batch):
                raise ConnectionError("a request was refused")


def set_by_redis(keys: Iterable[bytes], has_ttl: bool) -> None:
    redis(b"SET %s %s%s" % (key, VALUE, b" EX 86400" * has_ttl) for key in keys)


def set_in_etcd(keys: Iterable[bytes], _has_ttl: bool) -> None:
    connection, left, value = (
        HTTPConnection("127.0.0.1", PORT),
        iter(keys),
        base64.b64encode(VALUE).decode(),
    )
    while batch := [
        {"requestPut": {"key": base64.b64encode(key).decode(), "value": value}}
        for key in islice(left, 128)
    ]:
        connection.request("POST", "/v3/kv/txn", json.dumps({"success": batch}))
        if b'"succeeded":true' not in connection.getresponse().read():
            raise ConnectionError("a request was refused")


def commands(diskeyval: str) -> tuple[str, str, str]:
    """Returns the command lines of diskeyval, Valkey and etcd."""
    urls = f"http://127.0.0.1:{PORT}"
    return (
        f"{find_program(diskeyval)} node --alone --data data --redis 127.0.0.1:{PORT}",
        f"valkey-server --bind 127.0.0.1 --port {PORT}",
        (
            f"etcd --listen-client-urls {urls} --advertise-client-urls {urls} "
            f"--listen-peer-urls http://127.0.0.1:{PORT + 1}"
        ),
    )


def start(
    launcher: Launcher, words: str, write: Callable[[Iterable[bytes], bool], None]
) -> Process:
    """Starts a store, and returns when it takes writes."""
    process = launcher.start(*words.split())

    def has_written() -> bool:
        write([b"up"], False)
        return True

    until(f"`{words}` takes a write", has_written)
    return process


def measure(
    words: str,
    write: Callable[[Iterable[bytes], bool], None],
    save: Callable[[Launcher], object],
    has_ttl: bool,
) -> str:
    """Returns the bytes of a key after a restart, and after each key was then overwritten twice."""

    def resident() -> int:
        time.sleep(3)
        with open(f"/proc/{process.pid}/statm", encoding="ascii") as file:
            return int(file.read().split()[1]) << 12

    with Launcher() as launcher:
        process = start(launcher, words, write)
        empty = resident()
        write(scattered(0), has_ttl)
        save(launcher)
        process.terminate()
        process.wait()
        process = start(launcher, words, write)
        restarted = resident()
        for salt in (1, 2):
            write(scattered(salt), has_ttl)
        return (
            f"{(restarted - empty) // KEYS} after a restart, "
            f"{(resident() - empty) // KEYS} overwritten"
        )


def main() -> None:
    def snapshot(launcher: Launcher) -> object:
        return launcher.run(find_program(sys.argv[1]), "ctl", "--data", "data", "snapshot")

    ours, valkey, etcd = commands(sys.argv[1])
    for has_ttl in (False, True):
        print("with a TTL:" if has_ttl else "without a TTL:")
        print("  diskeyval", measure(ours, set_by_redis, snapshot, has_ttl), flush=True)
        print(
            "  Valkey   ",
            measure(valkey, set_by_redis, lambda _: redis([b"SAVE"]), has_ttl),
            flush=True,
        )
        if not has_ttl:
            print("  etcd     ", measure(etcd, set_in_etcd, lambda _: None, has_ttl), flush=True)


if __name__ == "__main__":
    main()
