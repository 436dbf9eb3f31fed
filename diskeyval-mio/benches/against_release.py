"""Runs `bench load` of two programs in alternation: `python3 against_release.py RELEASED NEW [ROUNDS]`.

Prints the median of the ratios of all rounds, and fails if one is below 0.95.
"""

import json
import subprocess
import sys
from statistics import median

LEAST = 0.95
WRITES = ["--ops", "put", "--in-flight"]
LEASE_READS = ["--ops", "lease", "--in-flight", "1", "--by", "waits"]

# Each case has its name, the options of the released program, and further ones of the new program.
CASES = [
    *((f"writes, {count} in flight", [*WRITES, str(count)], []) for count in (1, 64, 256)),
    ("writes, 1 in flight, inline callbacks", [*WRITES, "1"], ["--by", "inline"]),
    ("lease reads, one thread", LEASE_READS, []),
]


def rate(program: str, options: list[str]) -> float:
    words = [program, "bench", "load", "--json", "--rounds", "1", "--seconds", "0.5", *options]
    rows = map(json.loads, subprocess.run(words, capture_output=True, text=True, check=True).stdout.splitlines())
    return next(row["value"] for row in rows if row["metric"] == "ops")


def main(released: str, new: str, rounds: str = "21") -> None:
    ratios = []
    for name, options, further in CASES:
        pairs = []
        for number in range(int(rounds)):
            runs = [(released, options), (new, options + further)]
            # Neither program always runs first.
            step = 1 if number % 2 else -1
            pairs.append([rate(*run) for run in runs[::step]][::step])
        ratios.append(median(after / before for before, after in pairs))
        before, after = (median(rates) for rates in zip(*pairs, strict=True))
        print(f"{name:40}{before:10.0f}{after:10.0f}{ratios[-1]:8.2f}", flush=True)
    if min(ratios) < LEAST:
        sys.exit(f"the new program has less than {LEAST} of the rate of the released one")


if __name__ == "__main__":
    main(*sys.argv[1:])
