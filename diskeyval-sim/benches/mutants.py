#!/usr/bin/env python3
"""Compares the processor time in which two builds of `sim` find the same mutants.

    mkdir /tmp/old && git archive OLD_COMMIT | tar -x -C /tmp/old
    (cd /tmp/old && cargo sim mutants --only help) && cargo sim mutants --only help
    python3 diskeyval-sim/benches/mutants.py /tmp/old target/sim/sim

For each mutant that the old program finds by its first seeds, both search from seed 0 on, one after the other, on one thread.
"""

import argparse
import resource
import subprocess
import sys
from pathlib import Path

SEEDS = 20_000


def search(program: Path, mutant: str, most_seconds: int) -> tuple[float, bool]:
    """Returns the processor time of a search, and whether it has found the mutant."""

    def used() -> float:
        usage = resource.getrusage(resource.RUSAGE_CHILDREN)
        return usage.ru_utime + usage.ru_stime

    def limit() -> None:
        resource.setrlimit(resource.RLIMIT_CPU, (most_seconds, most_seconds))

    before = used()
    command = [str(program), "mutants", "--only", mutant, "--seeds", str(SEEDS), "--jobs", "1"]
    done = subprocess.run(command, stdout=subprocess.DEVNULL, preexec_fn=limit, check=False)
    return used() - before, done.returncode == 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("old", type=Path, help="the sources of the old program, with its build")
    parser.add_argument("new", type=Path, help="the new program, built with the feature `mutants`")
    parser.add_argument("--old-seconds", type=int, default=3600, help="end a search of the old program after so long")
    parser.add_argument("--new-seconds", type=int, default=3600, help="the same for the new one, which has failed then")
    args = parser.parse_args()

    recorded = (args.old / "diskeyval-sim/src/bin/sim/mutants/recorded.txt").read_text()
    rows = [line.split() for line in recorded.splitlines()]
    mutants = [row[0] for row in rows if row[1].isdigit() and int(row[1]) < SEEDS]
    old_total, new_total, ended, missed = 0.0, 0.0, 0, []
    for mutant in mutants:
        old, old_found = search(args.old / "target/mutants/release/sim", mutant, args.old_seconds)
        new, new_found = search(args.new, mutant, args.new_seconds)
        print(f"{mutant:36} {old:8.2f} s{'' if old_found else '+':1} {new:8.2f} s{'' if new_found else ' NOT FOUND'}", flush=True)
        old_total, new_total, ended = old_total + old, new_total + new, ended + (not old_found)
        if not new_found:
            missed.append(mutant)
    bound = f" at most, since {ended} searches of the old program were ended" if ended else ""
    print(f"{len(mutants)} mutants: old {old_total:.0f} s, new {new_total:.0f} s, ratio {new_total / old_total:.2f}{bound}")
    if missed:
        print("not found:", *missed)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
