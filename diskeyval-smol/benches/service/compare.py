"""Measures stores as a service uses them: three processes, each with a node and its callers. Linux
only.

    cargo build --release --features hiqlite,etcd
    python3 compare.py tokio blocking hiqlite etcd
    python3 compare.py tokio@path/to/an/older/service tokio --only 'far/' --at-least 0.9

Contenders take turns in each round. Figures are medians of the rounds; `ratio` is the median of the
ratios of the rate to that of the first contender, and `p99_ratio` that of the 99th percentiles.
Costs are for one operation, in all processes but the relay. The setting `far-slow-disk` needs a C
compiler.

    tokio         diskeyval-smol by Node::start, called from tokio tasks
    tokio-driver  the same, with its driver spawned on tokio
    blocking      diskeyval-mio, called from threads
    hiqlite, hiqlite-lazy, etcd   see their files in src/; `etcd` must be in the PATH
"""

import argparse
import json
import os
import re
import secrets
import select
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from pathlib import Path
from statistics import median
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[3] / "diskeyval-sim/lab/scripts"))
from launcher import Launcher, Process, find_program

Figures = dict[str, float]

# A case is SETTING/LOAD/CALLERS: one caller at a follower, one at the leader, or so many over all
# replicas. `far` is durable, with a delay between the nodes. `lease` and `far-lease` also allow
# lease reads. `far-slow-disk` also delays each sync. In `get-beside-writes`, each other replica has
# a caller that writes, and only reads count.
CASES = {
    "durable": "set/follower set/leader set/64 get/follower get/leader get/64 mixed/64 "
    "lock/follower lock/leader lock/64 hot-lock/6 hot-update/3 hot-update/64 hot-add/64 "
    "transaction/follower transaction/64",
    "memory": "set/follower set/leader set/64",
    "far": "set/follower set/leader get/follower get/leader get/64 mixed/64 lock/follower "
    "lock-drop/follower hot-lock/6 hot-update/64 transaction/follower",
    "far-slow-disk": "get-beside-writes/follower",
    "lease": "lease-get/leader",
    "far-lease": "lease-get/leader",
}
OPS = {"mixed": ["set"] + 9 * ["get"], "get-beside-writes": ["get"]}
NOT_IN_HIQLITE = {"get", "get-beside-writes", "lease-get", "mixed", "hot-update", "transaction"}
LACKS = {
    "hiqlite": NOT_IN_HIQLITE,
    "hiqlite-lazy": NOT_IN_HIQLITE,
    # Its syncs bypass the C library, so they cannot be delayed.
    "etcd": {"hot-add", "lease-get", "lock-drop", "get-beside-writes"},
}
NOT_IN_OLDER_PROGRAMS = {"lock-drop"}
# The columns, with their decimals. `disk_us` is a plain fdatasync just before: a throttled disk
# shows there.
COLUMNS = {
    "rate": 0,
    "ratio": 2,
    "lowest": 2,
    "highest": 2,
    "p50_us": 0,
    "p99_us": 0,
    "p99_ratio": 2,
    "cpu_us": 1,
    "switches": 2,
    "entries": 2,
    "fsyncs": 2,
    "syscalls": 0,
    "errors": 0,
    "disk_us": 0,
}
PATIENCE = 90


class Cluster:
    """The processes of one contender. They end with the stack."""

    def __init__(
        self, contender: str, setting: str, port: int, options: argparse.Namespace, stack: ExitStack
    ) -> None:
        self.name = contender
        self.launcher = stack.enter_context(Launcher(os.path.abspath(options.data)))
        self.kind, _, program = contender.partition("@")
        self.lacks = LACKS.get(self.kind, NOT_IN_OLDER_PROGRAMS if program else set())
        self.dir = self.launcher.directory
        self.variables = {}
        if setting.endswith("slow-disk"):
            self.variables["LD_PRELOAD"] = build_slow_sync(self.dir, options.sync_ms)
        is_far, durable = setting.startswith("far"), setting != "memory"
        host = "127.0.0.2" if is_far else "127.0.0.1"
        setup = {
            "port": port,
            "host": host,
            "durable": durable,
            "lease_reads": setting.endswith("lease"),
            "delay_ms": options.delay_ms,
            "secret": secrets.token_hex(32),
        }

        def service(kind: str, nth: int) -> Process:
            own = dict(setup, kind=kind, replica=nth, dir=f"{self.dir}/{nth}")
            return self.start([find_program(program or options.program), json.dumps(own)])

        if is_far:
            service("relay", 0)
        self.servers = [
            self.start_etcd(nth, host, port, durable) for nth in range(3) if self.kind == "etcd"
        ]
        self.replicas = [service(self.kind, nth) for nth in range(3)]

    def start(self, words: list[str]) -> Process:
        # The answers have megabytes, so they need a buffer.
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": None, "bufsize": -1}
        return self.launcher.start(*words, log="other", variables=self.variables, **pipes)

    def start_etcd(self, nth: int, host: str, port: int, durable: bool) -> Process:
        flags = {
            "name": f"n{nth}",
            "data-dir": f"{self.dir}/{nth}",
            "initial-cluster": ",".join(
                f"n{peer}=https://{host}:{port + peer}" for peer in range(3)
            ),
            "initial-advertise-peer-urls": f"https://{host}:{port + nth}",
            "listen-peer-urls": f"https://127.0.0.1:{port + nth}",
            "listen-client-urls": f"http://127.0.0.1:{port + 3 + nth}",
            "advertise-client-urls": f"http://127.0.0.1:{port + 3 + nth}",
            "peer-auto-tls": True,
            "unsafe-no-fsync": not durable,
            "logger": "zap",
            "log-level": "fatal",
        }
        return self.start(["etcd", *(f"--{flag}={value}" for flag, value in flags.items())])

    def ask(self, orders: list[Any]) -> list[Any]:
        for replica, order in zip(self.replicas, orders, strict=True):
            assert replica.stdin
            replica.stdin.write(json.dumps(order).encode() + b"\n")
            replica.stdin.flush()
        outputs = [replica.stdout for replica in self.replicas if replica.stdout]
        lines = [
            output.readline() if select.select([output], [], [], PATIENCE)[0] else b""
            for output in outputs
        ]
        if not all(lines):
            sys.exit(f"{self.name} does not answer {orders[0]}")
        return [json.loads(line) for line in lines]

    def statuses(self) -> tuple[int, list[Any]]:
        """Returns the leader, and the status of each replica."""
        for _ in range(10 * PATIENCE):
            statuses = self.ask(3 * ["status"])
            leaders = [nth for nth in range(3) if statuses[nth]["leads"]]
            if len(leaders) == 1:
                return leaders[0], statuses
            time.sleep(0.1)
        sys.exit(f"{self.name} has no leader")

    def threads(self) -> dict[Path, list[int]]:
        """Returns for each thread the nanoseconds that it has run and waited, and how often it was
        scheduled.
        """
        found = {}
        for process in self.replicas + self.servers:
            for task in Path(f"/proc/{process.pid}/task").iterdir():
                with suppress(FileNotFoundError, ProcessLookupError):
                    found[task] = [int(word) for word in (task / "schedstat").read_text().split()]
        return found

    def system_calls(self, load: str, where: str) -> float:
        """Counts in a run of its own, since strace slows the processes."""
        processes, summary = self.replicas + self.servers, self.dir / "strace"
        words = ["strace", "-fc", f"-o{summary}", *(f"-p{process.pid}" for process in processes)]
        with self.launcher.start(*words, stderr=subprocess.PIPE) as strace:
            try:
                for _, line in zip(processes, strace.stderr or (), strict=False):
                    if b"attached" not in line:
                        sys.exit(line.decode())
                operations = self.measure(load, where, 2)["operations"]
            finally:
                strace.send_signal(signal.SIGINT)
                strace.communicate()
        return int(summary.read_text().splitlines()[-1].split()[3]) / operations

    def measure(self, load: str, where: str, seconds: float) -> Figures:
        leader, before = self.statuses()
        if where.isdigit():
            callers = [list(range(nth, int(where), 3)) for nth in range(3)]
        else:
            # Always the last follower, so that the ratio depends less on who was elected. Of two
            # equally quick followers, a leader batches the appends of the last, unless that one has
            # the caller.
            calling = leader if where == "leader" else max({0, 1, 2} - {leader})
            callers = [[0] if nth == calling else [] for nth in range(3)]
        runs = [
            {"ops": OPS.get(load, [load]), "callers": own, "seconds": seconds} for own in callers
        ]
        measured = [nth for nth in range(3) if callers[nth]]
        if load == "get-beside-writes":
            for nth in {0, 1, 2} - set(measured):
                runs[nth].update(ops=["set"], callers=[1 + nth])
        disk_us, earlier = probe(self.dir), self.threads()
        durations = self.ask([{"run": run} for run in runs])
        took = max(durations[nth] for nth in measured)
        later, (_, after) = self.threads(), self.statuses()
        results = self.ask(3 * ["results"])
        micros = sorted(
            micro for nth in measured for caller in results[nth] for micro in caller["micros"]
        )
        errors = [error for replica in results for caller in replica for error in caller["errors"]]
        if errors:
            print(
                f"{self.name} {load}/{where}: {len(errors)} errors, such as: {errors[0]}",
                file=sys.stderr,
            )
        if not micros:
            sys.exit(f"{self.name} {load}/{where}: no operation has succeeded")
        used = [
            sum(now[at] - earlier.get(task, [0, 0, 0])[at] for task, now in later.items())
            for at in range(3)
        ]
        costs = {
            "cpu_us": used[0] / 1000,
            "switches": used[2],
            "entries": after[leader]["entries"] - before[leader]["entries"],
        }
        if after[leader]["fsyncs"] is not None:
            costs["fsyncs"] = sum(
                new["fsyncs"] - old["fsyncs"] for old, new in zip(before, after, strict=True)
            )
        count = len(micros)
        times = {
            "p50_us": micros[count // 2],
            "p99_us": micros[count * 99 // 100],
            "disk_us": disk_us,
        }
        each = {name: cost / count for name, cost in costs.items()}
        return dict(rate=count / took, operations=count, errors=len(errors), **times, **each)


def build_slow_sync(directory: Path, sync_ms: float) -> str:
    """Returns the path of a library that delays each sync."""
    source, library = Path(__file__).parent / "slow_sync.c", (directory / "slow_sync.so").resolve()
    subprocess.run(
        ["cc", "-shared", "-fPIC", f"-DSYNC_MICROS={sync_ms * 1000:.0f}", "-o", library, source],
        check=True,
    )
    return str(library)


def probe(directory: Path) -> float:
    """Returns the microseconds of a small write with fdatasync."""
    times = []
    with tempfile.TemporaryFile(dir=directory) as file:
        for _ in range(5):
            began = time.perf_counter()
            os.pwrite(file.fileno(), bytes(4096), 0)
            os.fdatasync(file)
            times.append(time.perf_counter() - began)
    return median(times) * 1e6


def compare(
    clusters: list[Cluster], case: str, options: argparse.Namespace
) -> Iterator[tuple[str, Figures]]:
    _, load, where = case.split("/")
    able = [cluster for cluster in clusters if load not in cluster.lacks]
    rounds: dict[Cluster, list[Figures]] = {cluster: [] for cluster in able}
    for number in range(options.rounds):
        for cluster in able[:: -1 if number % 2 else 1]:
            rounds[cluster].append(cluster.measure(load, where, options.seconds))
    for cluster, own in rounds.items():
        pairs = list(zip(own, rounds[able[0]], strict=True))
        ratios = [one["rate"] / first["rate"] for one, first in pairs]
        figures = {name: median(one[name] for one in own) for name in own[0]}
        figures["p99_ratio"] = median(
            one["p99_us"] / max(first["p99_us"], 1) for one, first in pairs
        )
        figures["errors"] = sum(one["errors"] for one in own)
        if options.system_calls:
            figures["syscalls"] = cluster.system_calls(load, where)
        yield (
            cluster.name,
            dict(figures, ratio=median(ratios), lowest=min(ratios), highest=max(ratios)),
        )


def show(case: str, contender: str, figures: Figures, as_json: bool) -> None:
    if as_json:
        rounded = {name: round(value, 3) for name, value in figures.items()}
        print(json.dumps(dict(case=case, contender=contender, **rounded)), flush=True)
    else:
        cells = (
            f"{figures[name]:.{places}f}" if name in figures else "-"
            for name, places in COLUMNS.items()
        )
        print(f"{case:41}{''.join(f'{cell:>10}' for cell in cells)}  {contender}", flush=True)


def cases_of(setting: str, pattern: str) -> list[str]:
    return [
        case for name in CASES[setting].split() if re.search(pattern, case := f"{setting}/{name}")
    ]


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("contenders", nargs="+", metavar="CONTENDER[@PROGRAM]")
    parser.add_argument("--program", default=str(Path(__file__).parent / "target/release/service"))
    parser.add_argument("--only", default="", help="a regular expression for the names of cases")
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--seconds", type=float, default=0.25, help="of one contender in one round")
    parser.add_argument(
        "--delay-ms", type=float, default=1, help="in each direction, in the setting `far`"
    )
    parser.add_argument(
        "--sync-ms", type=float, default=20, help="added to each sync, in `far-slow-disk`"
    )
    parser.add_argument("--data", default=".", help="a directory on the disk to measure")
    parser.add_argument(
        "--port", type=int, default=28000, help="the first of six ports for each contender"
    )
    parser.add_argument("--json", action="store_true", help="print a line of JSON for each row")
    parser.add_argument("--system-calls", action="store_true", help="count them, too; needs strace")
    parser.add_argument(
        "--at-least", type=float, help="fail if the last contender has a lower ratio, or an error"
    )
    options = parser.parse_args()
    if not any(cases_of(setting, options.only) for setting in CASES):
        parser.error(f"no case matches {options.only}; a name is like durable/set/follower")
    failed = []
    if not options.json:
        print(f"{'case':41}{''.join(f'{name:>10}' for name in COLUMNS)}  contender")
    for setting in CASES:
        cases = cases_of(setting, options.only)
        if not cases:
            continue
        with ExitStack() as stack:
            numbered = enumerate(options.contenders)
            clusters = [
                Cluster(name, setting, options.port + 6 * nth, options, stack)
                for nth, name in numbered
            ]
            for cluster in clusters:
                cluster.measure("set", "64", 0.5)  # Writes the keys, and warms up.
            for case in cases:
                for contender, figures in compare(clusters, case, options):
                    show(case, contender, figures, options.json)
                    is_guarded = (
                        options.at_least is not None and contender == options.contenders[-1]
                    )
                    if is_guarded and (figures["ratio"] < options.at_least or figures["errors"]):
                        failed.append(case)
    if failed:
        sys.exit(
            f"{options.contenders[-1]} has errors, or a ratio below {options.at_least}, "
            f"in {', '.join(failed)}"
        )


if __name__ == "__main__":
    main()
