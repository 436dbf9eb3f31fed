"""Measures failover, and the cost of an idle cluster, beside etcd: `python3 beside_etcd.py PATH/TO/diskeyval`.

Both have three durable members and their default timeouts. Needs Linux, etcd, and the ports 23701 to 23903 of loopback.
"""

import json
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from statistics import median
from typing import Any

MEMBERS = (1, 2, 3)
ETCD_ROUNDS, IDLE_SECONDS = 5, 15


@contextmanager
def running(commands: list[list[str]], place: str) -> Iterator[list[subprocess.Popen[bytes]]]:
    nothing = subprocess.DEVNULL
    with ExitStack() as stack:
        processes = []
        for words in commands:
            process = subprocess.Popen(words, cwd=place, stdin=nothing, stdout=nothing, stderr=nothing)
            processes.append(stack.enter_context(process))
            stack.callback(process.kill)
        yield processes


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
def etcd() -> Iterator[list[subprocess.Popen[bytes]]]:
    cluster = ",".join(f"n{member}=http://127.0.0.1:{23800 + member}" for member in MEMBERS)
    commands = [
        f"""etcd --name n{member} --initial-cluster {cluster}
        --listen-peer-urls http://127.0.0.1:{23800 + member} --initial-advertise-peer-urls http://127.0.0.1:{23800 + member}
        --listen-client-urls http://127.0.0.1:{23700 + member} --advertise-client-urls http://127.0.0.1:{23700 + member}""".split()
        for member in MEMBERS
    ]
    with tempfile.TemporaryDirectory() as place, running(commands, place) as processes:
        for member in MEMBERS:
            wait_for_a_write([member])
        yield processes


def failover_of_etcd() -> float:
    """Returns the milliseconds from `kill -9` of the leader to the next answered write."""
    with etcd() as processes:
        while not (status := ask_etcd(1, "maintenance/status")):
            wait_for_a_write([1])
        is_leader = [
            (ask_etcd(member, "maintenance/status") or {}).get("header", {}).get("member_id") == status["leader"]
            for member in MEMBERS
        ]
        leader = is_leader.index(True)
        killed = time.monotonic()
        processes[leader].kill()
        processes[leader].wait()
        wait_for_a_write([member for member in MEMBERS if member != MEMBERS[leader]])
        return (time.monotonic() - killed) * 1000


def used(processes: list[subprocess.Popen[bytes]]) -> tuple[float, int, float]:
    """Returns the processor seconds, the wake-ups and the resident MiB of these processes."""

    def field(status: Path, name: str) -> int:
        return int(status.read_text().split(f"\n{name}:")[1].split()[0])

    threads = [thread for process in processes for thread in Path(f"/proc/{process.pid}/task").iterdir()]
    return (
        sum(int((thread / "schedstat").read_text().split()[0]) for thread in threads) / 1e9,
        sum(field(thread / "status", "voluntary_ctxt_switches") for thread in threads),
        sum(field(Path(f"/proc/{process.pid}/status"), "VmRSS") for process in processes) / 1024,
    )


def show_idle(name: str, processes: list[subprocess.Popen[bytes]]) -> None:
    time.sleep(5)
    before = used(processes)
    time.sleep(IDLE_SECONDS)
    after = used(processes)
    seconds, wake_ups = ((after[at] - before[at]) / IDLE_SECONDS for at in (0, 1))
    print(f"{name}, idle: {seconds * 60:.2f} processor seconds a minute, {wake_ups:.0f} wake-ups a second, {after[2]:.0f} MiB")


def main(command: str) -> None:
    program = str(Path(command).resolve())
    report = subprocess.run([program, "failover", "--rounds", "20", "--json"], capture_output=True, text=True, check=True)
    ours = json.loads(report.stdout.splitlines()[-1])
    print(f"diskeyval, failover: median {ours['median_ms']:.0f} ms, worst {ours['worst_ms']:.0f} ms of 20")
    pauses = [failover_of_etcd() for _ in range(ETCD_ROUNDS)]
    print(f"etcd, failover: median {median(pauses):.0f} ms, worst {max(pauses):.0f} ms of {ETCD_ROUNDS}")

    addresses = {member: f"127.0.0.1:{23900 + member}" for member in MEMBERS}
    commands = [
        [program, "node", "--id", f"n{member}", "--listen", addresses[member], "--certs", ".", "--data", f"n{member}", "--peer"]
        + [f"n{other}={addresses[other]}" for other in MEMBERS if other != member]
        for member in MEMBERS
    ]
    with tempfile.TemporaryDirectory() as place:
        subprocess.run([program, "certs", "--dir", place, "n1", "n2", "n3"], capture_output=True, check=True)
        with running(commands, place) as processes:
            show_idle("diskeyval", processes)
            subprocess.run([program, "ctl", "--data", "n1", "set", "k", "v"], cwd=place, capture_output=True, check=True)
    with etcd() as processes:
        show_idle("etcd", processes)


if __name__ == "__main__":
    main(*sys.argv[1:])
