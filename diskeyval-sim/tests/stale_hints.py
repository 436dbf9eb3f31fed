"""Checks what `sim mutants` does with a stale hint. Only the build of `cargo sim` has mutants, so
no Rust test can.

Usage: python3 stale_hints.py SIM
"""

import subprocess
import sys
import tempfile
from pathlib import Path

# Nearly every seed finds this mutant. A crash state has no change events, so that hint always
# misses.
MUTANT = "delete-emits-nothing"
STALE = f"{MUTANT} image:1\n"


def main(sim: str, hints: Path) -> None:
    def mutants(code: int, *options: str) -> str:
        command = [sim, "mutants", "--only", MUTANT, "--hints", str(hints), *options]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        assert done.returncode == code, done
        return done.stdout

    hints.write_text(STALE)
    assert f"surviving: {MUTANT}" in mutants(1, "--recorded", "--search-for", "0s")
    assert "stale hints: 1" in mutants(0, "--recorded", "--seeds", "0..1000")
    assert hints.read_text() == STALE

    assert "now the exact file:" in mutants(0, "--renew", "--seeds", "0..1000")
    schedule = hints.with_name(f"mutant-{MUTANT}.schedule")
    assert "exact" in schedule.read_text().splitlines()
    assert "stale" not in mutants(0, "--recorded", "--search-for", "0s")
    subprocess.run([sim, "replay", str(schedule)], stdout=subprocess.DEVNULL, check=True)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory(prefix="with a space ") as folder:
        main(sys.argv[1], Path(folder) / "hints.txt")
