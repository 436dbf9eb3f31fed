"""Runs the drawn events of `demo --discover` for hours, and checks that two replicas that run
throughout stop growing.

    soak.py run LAB DIR [--seed N] [--minutes M]    writes demo.log, samples.csv and exit-code to
                                                    DIR, and checks them
    soak.py check DIR                               checks them again

LAB is the program `diskeyval-lab`. The demo checks that nothing is lost. docs/internals/testing.md
describes the method.
"""

import argparse
import contextlib
import csv
import json
import os
import re
import statistics
import subprocess
import sys
import time
from pathlib import Path

from launcher import Launcher, find_program

SAMPLE_SECONDS = 2

# While this is the demo's last line, the replicas are in the state in which they are measured.
AT_REST = "the replicas are at rest"

# Each quarter of a run needs so many samples: three rests.
LEAST_SAMPLES = 10

# Each measure with its unit, the size of that, and the growth in units that counts as noise.
MEASURES = {
    "memory": ("MB", 1e6, 2),
    "descriptors": ("", 1, 4),
    "threads": ("", 1, 1),
    # One segment of the log, and some flight recordings.
    "directory": ("MB", 1e6, 20),
    "files": ("", 1, 2),
}


def measure(pid: str) -> list[int]:
    """Returns the MEASURES of a process."""
    process = Path("/proc", pid)
    status = dict(re.findall(r"(\w+):\s+(\d+)", (process / "status").read_text()))
    sizes = []
    for file in (process / "cwd").resolve(strict=True).rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            sizes.append(file.stat().st_blocks * 512)
    # Pages of the program itself come and go with the page cache.
    memory = (int(status["RssAnon"]) + int(status["VmSwap"])) * 1024
    return [memory, len(os.listdir(process / "fd")), int(status["Threads"]), sum(sizes), len(sizes)]


def fill_table_of_deletions(diskeyval: str, pid: str) -> None:
    """A cluster remembers its latest 65,536 deletions. That table would otherwise grow for two
    hours, like a leak.
    """
    batch = [
        operation
        for nth in range(256)
        for operation in ({"set": f"gone/{nth}", "value": ""}, {"delete": f"gone/{nth}"})
    ]
    lines = f"batch {json.dumps(batch, separators=(',', ':'))}\n" * 256
    command = [diskeyval, "ctl", "--control", f"/proc/{pid}/cwd/data/control.sock"]
    subprocess.run(command, input=lines, text=True, stdout=subprocess.DEVNULL, check=True)


def run(diskeyval: str, results: Path, seed: int, minutes: int) -> None:
    results.mkdir(parents=True, exist_ok=True)
    (results / "exit-code").unlink(missing_ok=True)
    command = [
        find_program(diskeyval),
        "demo",
        "--discover",
        "--soak",
        "--seed",
        str(seed),
        "--minutes",
        str(minutes),
    ]
    log = results / "demo.log"
    print(*command, ">", log, flush=True)
    with (
        Launcher() as launcher,
        log.open("w") as output,
        (results / "samples.csv").open("w", buffering=1) as samples,
    ):
        print("seconds", "replica", *MEASURES, sep=",", file=samples)
        # By default, the allocator returns free pages only when it frees further ones, which a
        # replica at rest may never do.
        demo = launcher.start(
            *command, variables={"MIMALLOC_PURGE_DELAY": "0"}, stdout=output, stderr=output
        )
        began = time.monotonic()
        try:
            is_filled = False
            while demo.poll() is None:
                said = log.read_text()
                replicas = re.findall(r"process (\d+) runs throughout, with a (\w+) ", said)
                is_at_rest = said.rstrip().endswith(AT_REST)
                if is_at_rest and not is_filled:
                    fill_table_of_deletions(diskeyval, replicas[0][0])
                    is_filled = True
                    continue
                for pid, replica in replicas if is_at_rest else []:
                    # The replicas end before the demo. If one ends too early, the demo fails.
                    with contextlib.suppress(OSError, KeyError):
                        print(
                            round(time.monotonic() - began),
                            replica,
                            *measure(pid),
                            sep=",",
                            file=samples,
                        )
                time.sleep(SAMPLE_SECONDS)
        finally:
            demo.terminate()
            (results / "exit-code").write_text(str(demo.wait()))


def check(results: Path) -> list[str]:
    """Prints the figures of a run, and returns what is wrong."""
    print(*(results / "demo.log").read_text().splitlines()[-12:], sep="\n")
    failures = []
    if not (results / "exit-code").exists():
        failures.append("the demo has not ended")
    elif (results / "exit-code").read_text() != "0":
        failures.append(f"the demo has failed; see {results / 'demo.log'}")
    rows = list(csv.DictReader((results / "samples.csv").read_text().splitlines()))
    seconds = max((int(row["seconds"]) for row in rows), default=0) + 1
    print(f"\nFirst decile / median / maximum in each quarter of {seconds / 60:.0f} minutes:")
    for replica in ["lasting", "temporary"]:
        own = [row for row in rows if row["replica"] == replica]
        quarters = [
            [row for row in own if int(row["seconds"]) * 4 // seconds == nth] for nth in range(4)
        ]
        if min(map(len, quarters)) < LEAST_SAMPLES:
            failures.append(f"there are too few samples of the {replica} replica")
            continue
        for name, (unit, size, noise) in MEASURES.items():
            values = [[int(row[name]) / size for row in quarter] for quarter in quarters]
            # The allocator returns memory with a varying delay. A leak raises the level that a
            # measure falls to.
            lows = [statistics.quantiles(one, n=10)[0] for one in values]
            cells = [
                f"{low:.1f} / {statistics.median(one):.0f} / {max(one):.0f}"
                for low, one in zip(lows, values)
            ]
            print(f"{replica:10}{name + ' ' + unit:13}", *(f"{cell:>18}" for cell in cells))
            if lows[3] > lows[1] + noise:
                failures.append(
                    f"{name} of the {replica} replica: "
                    f"grown from {lows[1]:.1f} to {lows[3]:.1f} {unit}"
                )
    return failures


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    commands = parser.add_subparsers(dest="command", required=True)
    runs = commands.add_parser("run")
    runs.add_argument("diskeyval")
    runs.add_argument("results", type=Path)
    runs.add_argument("--seed", type=int, default=0)
    runs.add_argument("--minutes", type=int, default=120)
    commands.add_parser("check").add_argument("results", type=Path)
    args = parser.parse_args()
    if args.command == "run":
        run(args.diskeyval, args.results, args.seed, args.minutes)
    if failures := check(args.results):
        sys.exit("\n".join(f"FAILED: {why}" for why in failures))
    print("Nothing is lost, and nothing grows.")


if __name__ == "__main__":
    main()
