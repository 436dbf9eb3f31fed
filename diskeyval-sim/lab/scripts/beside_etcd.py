"""Measures failover, and the cost of an idle cluster, beside etcd:
`python3 beside_etcd.py PATH/TO/diskeyval-lab`.

Both have three durable members and their default timeouts. Needs Linux, etcd, and the ports 23701
to 23703 of loopback. A lost machine is a leader that SIGSTOP has frozen: it is silent, and its
connections stay open.
"""

import json
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from statistics import median
from typing import Any

from launcher import Cluster, Launcher, Process, strike

MEMBERS = (1, 2, 3)
ROUNDS, IDLE_SECONDS = 9, 15


def ask_etcd(member: int, path: str, **request: str) -> Any:
    """Returns the answer of a member, or None if there is none within 50 ms."""
    connection = HTTPConnection("127.0.0.1", 23700 + member, timeout=0.05)
    try:
        connection.request("POST", f"/v3/{path}", json.dumps(request))
        response = connection.getresponse()
        return json.load(response) if response.status == 200 else None
    except (OSError, HTTPException):
        time.sleep(0.001)
        return None
    finally:
        connection.close()


def wait_for_a_write(members: list[int]) -> None:
    end = time.monotonic() + 30
    while not any(ask_etcd(member, "kv/put", key="aw==", value="dg==") for member in members):
        if time.monotonic() > end:
            sys.exit("etcd takes no write: is a port in use?")


@contextmanager
def etcd() -> Iterator[list[Process]]:
    with Launcher() as launcher:
        processes = launcher.start_etcd([23700 + member for member in MEMBERS])
        for member in MEMBERS:
            wait_for_a_write([member])
        yield processes


def failover_of_etcd(fault: signal.Signals) -> float:
    """Returns the milliseconds from a signal to the leader to the next answered write."""
    with etcd() as processes:
        while not (status := ask_etcd(1, "maintenance/status")):
            wait_for_a_write([1])
        is_leader = [
            (ask_etcd(member, "maintenance/status") or {}).get("header", {}).get("member_id")
            == status["leader"]
            for member in MEMBERS
        ]
        leader = is_leader.index(True)
        began = time.monotonic()
        strike(processes[leader], fault)
        wait_for_a_write([member for member in MEMBERS if member != MEMBERS[leader]])
        return (time.monotonic() - began) * 1000


@contextmanager
def diskeyval(program: str) -> Iterator[Cluster]:
    with Cluster(program, ports=[], is_fixed=True) as cluster:
        cluster.start_three()
        cluster.wait_for_writes()
        yield cluster


def lost_machine_of_diskeyval(program: str) -> float:
    """Returns the milliseconds from freezing the leader to the answer to a write at a follower."""
    with diskeyval(program) as cluster:
        leader = cluster.leader()
        began = time.monotonic()
        strike(cluster.nodes[leader], signal.SIGSTOP)
        cluster.ctl((leader + 1) % 3, "set", "k", "w")
        return (time.monotonic() - began) * 1000


def show_pauses(name: str, measure: Callable[[], float]) -> None:
    pauses = [measure() for _ in range(ROUNDS)]
    print(f"{name}: median {median(pauses):.0f} ms, worst {max(pauses):.0f} ms of {ROUNDS}")


def used(processes: list[Process]) -> tuple[float, int, float]:
    """Returns the processor seconds, the wake-ups and the resident MiB of these processes."""

    def field(status: Path, name: str) -> int:
        return int(status.read_text().split(f"\n{name}:")[1].split()[0])

    threads = [
        thread for process in processes for thread in Path(f"/proc/{process.pid}/task").iterdir()
    ]
    return (
        sum(int((thread / "schedstat").read_text().split()[0]) for thread in threads) / 1e9,
        sum(field(thread / "status", "voluntary_ctxt_switches") for thread in threads),
        sum(field(Path(f"/proc/{process.pid}/status"), "VmRSS") for process in processes) / 1024,
    )


def show_idle(name: str, processes: list[Process]) -> None:
    time.sleep(5)
    before = used(processes)
    time.sleep(IDLE_SECONDS)
    after = used(processes)
    seconds, wake_ups = ((after[at] - before[at]) / IDLE_SECONDS for at in (0, 1))
    print(
        f"{name}, idle: {seconds * 60:.2f} processor seconds a minute, "
        f"{wake_ups:.0f} wake-ups a second, {after[2]:.0f} MiB"
    )


def main(program: str) -> None:
    report = subprocess.run(
        [program, "failover", "--rounds", "20", "--json"],
        capture_output=True,
        text=True,
        check=True,
    )
    ours = json.loads(report.stdout.splitlines()[-1])
    print(
        f"diskeyval, crash: median {ours['median_ms']:.0f} ms, "
        f"worst {ours['worst_ms']:.0f} ms of 20"
    )
    show_pauses("etcd, crash", lambda: failover_of_etcd(signal.SIGKILL))
    show_pauses("diskeyval, lost machine", lambda: lost_machine_of_diskeyval(program))
    show_pauses("etcd, lost machine", lambda: failover_of_etcd(signal.SIGSTOP))
    with diskeyval(program) as cluster:
        show_idle("diskeyval", list(cluster.nodes.values()))
    with etcd() as processes:
        show_idle("etcd", processes)


if __name__ == "__main__":
    main(*sys.argv[1:])
