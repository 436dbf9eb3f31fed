"""Measures what many watches, mirrors and locks cost, beside etcd:
`python3 waiting.py PATH/TO/examples/waiting`.

Needs what `beside_etcd.py` needs, and `ulimit -n 20000`.
"""

import json
import subprocess
import sys
import time
from base64 import b64encode
from collections.abc import Callable
from contextlib import closing
from http.client import HTTPConnection
from statistics import median
from typing import Any

from beside_etcd import etcd, used
from launcher import Launcher, Process, find_program

WATCHES, MIRRORS, LOCKS, SECONDS = 10_000, 1000, 1000, 9


def ratio(
    processes: list[Process], work: Callable[[], object], change: Callable[[], object]
) -> str:
    """Returns the processor time of some work after a change, divided by that before."""

    def cost() -> float:
        before = used(processes)[0]
        work()
        return used(processes)[0] - before

    without = median(cost() for _ in range(5))
    change()
    return f"{median(cost() for _ in range(5)) / without:.2f}"


def entries_a_second(index: Callable[[], int], renew: Callable[[], object]) -> str:
    before, began = index(), time.monotonic()
    while time.monotonic() < began + SECONDS:
        renew()
        time.sleep(3)
    return f"{(index() - before) / (time.monotonic() - began):.1f}"


def measure_diskeyval(program: str, case: str) -> str:
    with Launcher() as launcher:
        process = launcher.start(
            find_program(program), stdin=subprocess.PIPE, stdout=subprocess.PIPE
        )

        def ask(line: str) -> int:
            assert process.stdin and process.stdout
            process.stdin.write(f"{line}\n".encode())
            return int(process.stdout.readline())

        ask("batches 1")
        if case == "watches":
            return ratio([process], lambda: ask("batches 2000"), lambda: ask(f"watches {WATCHES}"))
        if case == "mirrors":
            return ratio([process], lambda: time.sleep(2), lambda: ask(f"mirrors {MIRRORS}"))
        ask(f"locks {LOCKS}")
        return entries_a_second(lambda: ask("batches 0"), lambda: None)


def encoded(text: str) -> str:
    return b64encode(text.encode()).decode()


def measure_etcd() -> None:
    with etcd() as processes, closing(HTTPConnection("127.0.0.1", 23701, timeout=30)) as calls:

        def ask(path: str, **request: object) -> Any:
            calls.request("POST", f"/v3/{path}", json.dumps(request))
            return json.load(calls.getresponse())

        def watch() -> None:
            # The gateway reads no further requests of a stream once it has begun to answer.
            for number in range(WATCHES):
                prefix = {
                    "key": encoded(f"held/{number:06}/"),
                    "range_end": encoded(f"held/{number:06}0"),
                }
                stream = HTTPConnection("127.0.0.1", 23701, timeout=30)
                stream.request("POST", "/v3/watch", json.dumps({"create_request": prefix}))
                answers = stream.getresponse()
                assert json.loads(answers.readline())["result"]["created"]
                streams.append(answers)

        def renew() -> None:
            assert all(ask("lease/keepalive", ID=lease)["result"]["TTL"] for lease in leases)

        streams: list[object] = []
        puts = [
            {"request_put": {"key": encoded(f"other/{key}"), "value": encoded("v" * 100)}}
            for key in range(100)
        ]
        print(
            "etcd, watches:",
            ratio(
                processes,
                lambda: [ask("kv/txn", success=puts)["succeeded"] for _ in range(100)],
                watch,
            ),
        )
        leases = [ask("lease/grant", TTL=10)["ID"] for _ in range(LOCKS)]
        print(
            "etcd, locks:",
            entries_a_second(lambda: int(ask("maintenance/status")["raftIndex"]), renew),
        )


if __name__ == "__main__":
    for name in ("watches", "mirrors", "locks"):
        print(f"diskeyval, {name}:", measure_diskeyval(sys.argv[1], name))
    measure_etcd()
