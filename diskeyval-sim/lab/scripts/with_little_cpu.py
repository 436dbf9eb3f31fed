"""Runs the drawn events of `demo --discover`, and puts each replica into a cgroup with a tenth of a
core.

    python3 with_little_cpu.py DISKEYVAL_LAB --seed N --minutes N

The demo holds 30 MB, and fails if a write or the majority is lost. This script also fails if the
limit has throttled no replica.

It needs the right to create cgroups: below its own in version 1, or below the directory in
PARENT_CGROUP.
"""

import os
import sys
import time
from contextlib import suppress
from pathlib import Path

from launcher import Launcher, find_program

PERIOD_MICROS = 100_000
QUOTA_MICROS = PERIOD_MICROS // 10

# The weight is high, so that the quota is the limit, and not other work on the machine.
SETTINGS = {
    "cpu.max": f"{QUOTA_MICROS} {PERIOD_MICROS}",
    "cpu.weight": "2000",
    "cpu.cfs_period_us": str(PERIOD_MICROS),
    "cpu.cfs_quota_us": str(QUOTA_MICROS),
    "cpu.shares": "20000",
}

# A new replica runs without its limit for at most so many seconds.
LOOK_EVERY = 0.01


def parent_cgroup(controller: str = "cpu") -> Path:
    if given := os.environ.get("PARENT_CGROUP"):
        return Path(given)
    for line in Path("/proc/self/cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        if controller in controllers.split(","):
            return Path(f"/sys/fs/cgroup/{controller}{path}")
    sys.exit(f"name a cgroup whose children have the {controller} controller in PARENT_CGROUP")


def children(process: int) -> set[int]:
    """Returns the children of the main thread, which starts the replicas."""
    return {
        int(child) for child in Path(f"/proc/{process}/task/{process}/children").read_text().split()
    }


def limit(process: int, cgroup: Path) -> None:
    cgroup.mkdir()
    for name, value in SETTINGS.items():
        if (cgroup / name).exists():
            (cgroup / name).write_text(value)
    with suppress(ProcessLookupError):
        (cgroup / "cgroup.procs").write_text(str(process))


def remove(cgroup: Path) -> int:
    """Removes an empty cgroup, and returns in how many periods it was throttled."""
    counts = dict(line.split() for line in (cgroup / "cpu.stat").read_text().splitlines())
    cgroup.rmdir()
    return int(counts["nr_throttled"])


def main() -> None:
    parent = parent_cgroup()
    cgroups: dict[int, Path] = {}
    throttled: list[int] = []
    with Launcher() as launcher:
        demo = launcher.start(
            find_program(sys.argv[1]), "demo", "--discover", *sys.argv[2:], stdout=None, stderr=None
        )
        try:
            while demo.poll() is None:
                running = children(demo.pid)
                for process in running - cgroups.keys():
                    cgroups[process] = parent / f"diskeyval-{os.getpid()}-{process}"
                    limit(process, cgroups[process])
                throttled += [
                    remove(cgroups.pop(process))
                    for process in cgroups.keys() - running
                    if not Path(f"/proc/{process}").exists()
                ]
                time.sleep(LOOK_EVERY)
        finally:
            # It ends its replicas first.
            demo.terminate()
            demo.wait()
    throttled += map(remove, cgroups.values())
    print(
        f"{sum(map(bool, throttled))} processes were throttled, "
        f"in {sum(throttled)} periods together"
    )
    if demo.returncode != 0:
        sys.exit(f"the demo has ended with {demo.returncode}")
    if not any(throttled):
        sys.exit("the limit has throttled no replica, so the run shows nothing")


if __name__ == "__main__":
    main()
