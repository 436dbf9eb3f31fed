"""Runs a check in namespaces of its own: it has no route out, and no process, mount or firewall
rule outlives it.
"""

import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar

sys.path.append(str(Path(__file__).resolve().parents[1] / "scripts"))
from launcher import Process, launch

T = TypeVar("T")

REPOSITORY = Path(__file__).resolve().parents[3]
PAGE = (REPOSITORY / "docs/src/deployment.md").read_text()
# The commit of the last release.
(RELEASED,) = re.findall(
    r"^last_release=(\w+)$", (REPOSITORY / ".ci/release").read_text(), re.MULTILINE
)
BEGAN = time.monotonic()
INSIDE = "SANDBOX_DIRECTORY"

servers: dict[str, Process] = {}


class Failed(Exception):
    """A command has failed, or a server has answered with an error."""


def say(text: str) -> None:
    print(f"[{time.monotonic() - BEGAN:4.0f} s] {text}", flush=True)


def sh(script: str, stdin: str = "", seconds: float = 300) -> str:
    """Runs a script up to its first error, and returns its output."""
    command = ["bash", "-e", "-o", "pipefail", "-c", script]
    done = subprocess.run(
        command, input=stdin, capture_output=True, text=True, timeout=seconds, check=False
    )
    if done.returncode:
        raise Failed(
            f"`{script}` has ended with "
            f"{done.returncode}:\n{done.stdout[-3000:]}{done.stderr[-3000:]}"
        )
    return done.stdout.strip()


def fails(script: str) -> str:
    """Runs a script that has to fail, and returns its complaint."""
    try:
        sh(script)
    except Failed as error:
        return str(error)
    raise AssertionError(f"`{script}` has succeeded")


def until(what: str, condition: Callable[[], T], seconds: float = 180) -> T:
    """Returns the first result of `condition` that is true. An error counts as "not yet"."""
    deadline = time.monotonic() + seconds
    last: object = None
    while time.monotonic() < deadline:
        for name, server in servers.items():
            assert server.poll() is None, f"{name} has ended"
        try:
            if result := condition():
                return result
            last = result
        except (Failed, OSError) as error:
            last = error
        time.sleep(1)
    raise AssertionError(f"not within {seconds} s: {what}; the last result is {last}")


def manual(text: str, page: str = PAGE) -> str:
    """Returns the one block of commands in the manual that contains `text`."""
    blocks = [block for block in re.findall(r"```sh\n(.*?)```", page, re.DOTALL) if text in block]
    assert len(blocks) == 1, f"{len(blocks)} blocks of the manual contain `{text}`"
    return blocks[0]


def task(name: str, alternative: int = 0) -> str:
    """Returns the command that a table of the manual gives for a task."""
    (cell,) = re.findall(rf"^\| {name} \| (.*?) \|", PAGE, re.MULTILINE)
    return re.findall("`(.*?)`", cell)[alternative]


def released_file(path: str) -> str:
    return sh(f"git -c safe.directory='*' -C {REPOSITORY} show {RELEASED}:{path}")


def released_manual(text: str) -> str:
    """Returns the block with which a user has installed the last release."""
    return manual(text, released_file("docs/src/deployment.md"))


def program(name: str) -> Path:
    return Path(
        shutil.which(name) or sys.exit(f"{name} is missing: see README.md beside this script")
    )


def scratch() -> Path:
    return Path(os.environ[INSIDE])


def start(name: str, command: str) -> None:
    """Starts a server, which ends with the sandbox."""
    servers[name] = launch(["bash", "-ec", command], scratch() / f"logs/{name}.log")


def hierarchies() -> list[Path]:
    mounts = [line.split() for line in Path("/proc/mounts").read_text().splitlines()]
    return [Path(mount[1]) for mount in mounts if mount[2] in ("cgroup", "cgroup2")]


def cgroup(name: str) -> str:
    """Creates a cgroup in each hierarchy, and returns its path. The sandbox removes it."""
    for hierarchy in hierarchies():
        parent = hierarchy / scratch().name
        (parent / name).mkdir(parents=True)
        # `nice` has no effect between cgroups. All containers together get the weight of four
        # processes.
        if (shares := parent / "cpu.shares").exists():
            shares.write_text(str(round(4096 / 1.25 ** os.nice(0))))
    return f"/{scratch().name}/{name}"


def is_inside() -> bool:
    return INSIDE in os.environ


def enter(logs: Path) -> None:
    """Starts this script again in the sandbox, and returns only there."""
    if is_inside():
        os.chdir(scratch())
        sh("""
            ip link set lo up
            echo 'nameserver 127.0.0.1' > resolv.conf
            mount --bind resolv.conf /etc/resolv.conf
            mount -t tmpfs run /run
            # Container engines keep files here, whatever their options say.
            for directory in /var/lib /var/log /opt/containerd /etc/docker /etc/cni; do
                [ ! -d $directory ] || mount -t tmpfs private $directory
            done
        """)
        shutil.copytree(REPOSITORY / "docs", "docs")
        return
    if os.geteuid():
        sys.exit("this check creates namespaces and cgroups: run it as root")
    shutil.rmtree(logs, ignore_errors=True)
    logs.mkdir(parents=True)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with tempfile.TemporaryDirectory(prefix="diskeyval-") as directory:
        Path(directory, "logs").symlink_to(logs)
        # No variable or file of the user may name a real engine or cluster.
        environment = {
            name: os.environ[name] for name in ("PATH", "CARGO_BUILD_JOBS") if name in os.environ
        }
        environment |= {INSIDE: directory, "HOME": directory}
        unshare = ["unshare", "--net", "--uts", "--pid", "--mount-proc", "--kill-child"]
        # The shell is process 1, and reaps orphans.
        command = [*unshare, "bash", "-c", '"$@"; exit', "init", sys.executable, *sys.argv]
        try:
            code = subprocess.run(command, env=environment, check=False).returncode
        finally:
            until("the cgroups are empty", lambda: remove_cgroups(Path(directory).name))
    sys.exit(f"the check has failed; the logs are in {logs}" if code else 0)


def remove_cgroups(name: str) -> bool:
    for hierarchy in hierarchies():
        for directory, _, _ in os.walk(hierarchy / name, topdown=False):
            os.rmdir(directory)
    return True


def start_docker() -> None:
    """Starts a Docker engine. Its published ports are on the loopback of the sandbox."""
    plugins = scratch() / ".docker/cli-plugins"
    plugins.mkdir(parents=True)
    (plugins / "docker-compose").symlink_to(program("docker-compose"))
    start(
        "dockerd",
        f"""exec {program("dockerd")} --data-root {scratch()}/docker --dns 127.0.0.1 \
        --exec-opt native.cgroupdriver=cgroupfs --cgroup-parent {cgroup("docker")}""",
    )
    until("Docker answers", lambda: sh("docker info"))
