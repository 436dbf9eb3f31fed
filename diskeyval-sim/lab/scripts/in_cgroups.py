"""Runs three nodes in cgroups of 256 MiB, under a load that fragments their memory.

    python3 in_cgroups.py DISKEYVAL [SECONDS]

Values change their size, keys are deleted at random, large hashes are patched, nodes restart, and
every reading command of `ctl` runs in the cgroup of its node. It fails if a node ends, or if a
write is refused for memory below half of the quota.

It needs the right to create cgroups: below its own in version 1, or below the directory in
PARENT_CGROUP.
"""

import itertools
import json
import os
import random
import socket
import subprocess
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from launcher import Cluster
from with_little_cpu import parent_cgroup

MIB = 1 << 20
MEMORY = 256 * MIB
QUOTA = MEMORY // 4
SIZES = [
    1000,
    1500,
    2000,
    3000,
    4000,
    2500,
    6000,
    8000,
    100,
    500,
    700,
    12_000,
    30_000,
    100_000,
    300,
]
READS = [
    "state", 'keys ""', 'export ""', "backup -", "record -", "scan k", "count k", "get h0",
    "get --raw h1", "getlocal h2", "ttl h0", "changes h now 1", "largest", "slow", "locks",
    "health", "status", "members", "peers", "leader", "metrics", "help", "usage", "clients",
    "history h0",
]  # fmt: skip

over = threading.Event()
counts: Counter[str] = Counter()


class Node:
    def __init__(self, cluster: Cluster, number: int) -> None:
        self.cluster, self.number, self.name, self.redis = (
            cluster,
            number,
            f"r{number}",
            cluster.redis[number],
        )
        self.cgroup = parent_cgroup("memory") / f"diskeyval-{os.getpid()}-{number}"
        self.cgroup.mkdir()
        for name, value in (
            ("memory.max", MEMORY),
            ("memory.swap.max", 0),
            ("memory.limit_in_bytes", MEMORY),
            ("memory.swappiness", 0),
        ):
            if (self.cgroup / name).exists():
                (self.cgroup / name).write_text(str(value))
        self.program = [
            "sh",
            "-c",
            'echo $$ > "$0/cgroup.procs" && exec "$@"',
            str(self.cgroup),
            cluster.program,
        ]
        self.peaks: Counter[str] = Counter()
        self.start()

    def start(self) -> None:
        self.cluster.start_node(self.number, command=self.program)
        self.process = self.cluster.nodes[self.number]

    def ctl(self, command: str, output: int) -> subprocess.CompletedProcess[bytes]:
        words = [word.strip('"') for word in command.split()]
        control = self.cluster.directory / f"{self.number}.sock"
        return subprocess.run(
            [*self.program, "ctl", "--control", control, *words],
            stdout=output,
            stderr=subprocess.DEVNULL,
            check=False,
        )

    def measure(self) -> None:
        assert self.process.poll() is None, f"{self.name} has ended with {self.process.returncode}"
        resident = (
            Path(f"/proc/{self.process.pid}/status").read_text().split("VmHWM:")[1].split()[0]
        )
        self.peaks |= Counter(resident=int(resident) << 10)
        if (answer := self.ctl("status", subprocess.PIPE)).returncode == 0:
            status = json.loads(answer.stdout)
            self.peaks |= Counter(
                keys=status["stateBytes"], cgroup=status.get("memory", {}).get("cgroupBytes", 0)
            )

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()


class Redis:
    """Repeats each command, at any node, until it is carried out or refused for memory."""

    def __init__(self, nodes: list[Node]) -> None:
        self.nodes, self.file = nodes, socket.socket().makefile("rwb")

    def ask(self, *words: bytes) -> bytes:
        request = b"*%d\r\n" % len(words) + b"".join(
            b"$%d\r\n%s\r\n" % (len(word), word) for word in words
        )
        for attempt in range(600):
            try:
                if attempt:
                    time.sleep(0.1)
                    self.file = socket.create_connection(
                        ("127.0.0.1", random.choice(self.nodes).redis), 30
                    ).makefile("rwb")
                self.file.write(request)
                self.file.flush()
                reply = self.file.readline()
            except OSError:
                continue
            if reply.startswith(b"-OOM"):
                assert int(reply.split(b"keys (")[1].split()[0]) >= QUOTA // 2, reply
                counts["refusals for memory"] += 1
            if reply.startswith((b"+", b":", b"-OOM")):
                return reply
        raise TimeoutError(words[0])


def change_sizes(nodes: list[Node]) -> None:
    redis = Redis(nodes)
    kept: dict[bytes, int] = {}
    for turn, size in enumerate(itertools.cycle(SIZES)):
        if over.is_set():
            return
        keys = [
            b"k%d/%d" % (turn, number)
            for number in range((QUOTA * 3 // 4 - sum(kept.values())) // (size + 210))
        ]
        step = min(1000, 500_000 // size)
        for at in range(0, len(keys), step):
            redis.ask(
                b"MSET", *[word for key in keys[at : at + step] for word in (key, b"x" * size)]
            )
        gone = [key for key in keys if random.random() < 0.9] + [
            key for key in kept if random.random() < 0.1
        ]
        kept.update((key, size + 210) for key in keys)
        for at in range(0, len(gone), 1000):
            redis.ask(b"DEL", *gone[at : at + 1000])
        for key in gone:
            del kept[key]
        counts["rounds"] += 1


def patch(nodes: list[Node]) -> None:
    redis, names = Redis(nodes), [b"h0", b"h1", b"h2"]
    for name, part in itertools.product(names, range(30)):
        redis.ask(
            b"HSET",
            name,
            *[word for field in range(300) for word in (b"user%d-%d" % (part, field), b"v" * 90)],
        )
    while not over.is_set():
        redis.ask(b"HINCRBY", random.choice(names), b"count", b"1")
        counts["patches"] += 1


def read(nodes: list[Node]) -> None:
    unanswered = set(READS)
    for command in itertools.takewhile(lambda _: not over.wait(0.1), itertools.cycle(READS)):
        code = random.choice(nodes).ctl(command, subprocess.DEVNULL).returncode
        assert code >= 0, f"`ctl {command}` was killed"
        if code == 0:
            unanswered.discard(command)
            counts["commands"] += 1
    assert not unanswered, unanswered


def restart(nodes: list[Node]) -> None:
    for second in itertools.takewhile(lambda _: not over.wait(1), itertools.count(1)):
        for node in nodes:
            node.measure()
        if second % 45 == 0:
            # The first node ages for the whole run.
            node = nodes[1 + counts["restarts"] % 2]
            node.kill()
            over.wait(random.choice([0, 5]))
            node.start()
            counts["restarts"] += 1


def main() -> None:
    tasks: list[Callable[[list[Node]], None]] = [restart, change_sizes, patch, read]
    options = ["--election-timeout-ms", 1000, "--proposal-timeout-ms", 5000, "--log", "error"]
    with Cluster(
        sys.argv[1], *options, ports=["redis"], is_fixed=True, parent="/var/tmp"
    ) as cluster:
        nodes = [Node(cluster, number) for number in range(3)]
        try:
            with ThreadPoolExecutor(len(tasks)) as pool:
                running = [pool.submit(task, nodes) for task in tasks]
                for task in running:
                    task.add_done_callback(lambda _: over.set())
                over.wait(int(sys.argv[2]) if sys.argv[2:] else 600)
                over.set()
            for task in running:
                task.result()
        finally:
            for node in nodes:
                node.kill()
                node.cgroup.rmdir()
                print(
                    f"{node.name}: at most",
                    ", ".join(f"{size // MIB} MiB {name}" for name, size in node.peaks.items()),
                )
            print(dict(counts))


if __name__ == "__main__":
    main()
