"""Runs parts of the checks side by side, with the images that build_images.py has left in
DIRECTORY.

    python3 run_parts.py DIRECTORY [PART...]

Without PART it runs all. CONTAINER_JOBS says how many run at once (default: 5). Each writes to
DIRECTORY/logs/PART.log.
"""

import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from sandbox import say

# The longest parts come first, and the two kinds alternate, since a Kubernetes cluster takes more
# processor time.
SCRIPTS = {
    "statefulset": "in_kubernetes.py",
    "restarts": "in_compose.py",
    "deployment": "in_kubernetes.py",
    "faults": "in_compose.py",
    "backups": "in_kubernetes.py",
    "mixed": "in_compose.py",
    "machines": "in_kubernetes.py",
    "upgrades": "in_compose.py",
    "scaling": "in_kubernetes.py",
    "data": "in_compose.py",
    "loss": "in_compose.py",
    "swarm": "in_compose.py",
    "image": "in_compose.py",
}


def passes(directory: Path, part: str) -> bool:
    log = directory / f"logs/{part}.log"
    command = [sys.executable, str(Path(__file__).with_name(SCRIPTS[part])), str(directory), part]
    with log.open("w") as output:
        code = subprocess.run(command, stdout=output, stderr=output, check=False).returncode
    say(f"{part} has {'failed' if code else 'passed'}:\n{log.read_text()}")
    return code == 0


def main() -> None:
    parts = list(dict.fromkeys(sys.argv[2:] or SCRIPTS))
    if len(sys.argv) < 2 or not set(parts) <= set(SCRIPTS):
        sys.exit(f"{__doc__}The parts are {', '.join(SCRIPTS)}.")
    with ThreadPoolExecutor(int(os.environ.get("CONTAINER_JOBS", "5"))) as pool:
        results = list(pool.map(partial(passes, Path(sys.argv[1])), parts))
    if failed := [part for part, passed in zip(parts, results, strict=True) if not passed]:
        sys.exit(
            "some parts have failed; to repeat them: "
            f"python3 {sys.argv[0]} {sys.argv[1]} {' '.join(failed)}"
        )


if __name__ == "__main__":
    main()
