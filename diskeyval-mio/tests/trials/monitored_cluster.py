"""A cluster of real processes for trials, and its metrics."""

import contextlib
import http.client
import json
import socket
import subprocess
import time
from collections.abc import Callable
from pathlib import Path


def free_ports(count: int) -> list[int]:
    with contextlib.ExitStack() as stack:
        listeners = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        return [listener.getsockname()[1] for listener in listeners]


def until(what: str, holds: Callable[[], object]) -> None:
    end = time.monotonic() + 120
    while not holds():
        if time.monotonic() > end:
            raise TimeoutError(f"not reached: {what}")
        time.sleep(0.1)


def fetch(port: int, path: str) -> str:
    """Returns the body of a page, or nothing if the port does not answer."""
    try:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=15)) as connection:
            connection.request("GET", path)
            return connection.getresponse().read().decode()
    except (OSError, http.client.HTTPException):
        return ""


class Cluster:
    """Up to four replicas, `r0` to `r3`, each with a directory, a monitor and a Redis port."""

    def __init__(self, stack: contextlib.ExitStack, directory: Path, program: str, options: list[str]) -> None:
        self.stack, self.directory, self.program, self.options = stack, directory, program, options
        ports = free_ports(12)
        self.peers, self.monitors, self.redis = ports[:4], ports[4:8], ports[8:]
        self.nodes: dict[int, subprocess.Popen[bytes]] = {}
        self.listed = 3
        directory.mkdir()
        self.run("secret", "secret")

    def run(self, *arguments: str, lines: str = "", check: bool = True) -> str:
        command = [self.program, *arguments]
        done = subprocess.run(command, cwd=self.directory, input=lines, text=True, capture_output=True, check=False)
        if check and done.returncode:
            raise RuntimeError(f"{arguments}: {done.stdout}{done.stderr}")
        return done.stdout

    def ctl(self, node: int, *arguments: str, lines: str = "", check: bool = True) -> str:
        return self.run("ctl", "--control", f"{node}.sock", *arguments, lines=lines, check=check)

    def client(self, node: int, secret: str = "secret") -> list[str]:
        """Returns the arguments of a remote client."""
        return ["client", "--connect", f"127.0.0.1:{self.peers[node]}", "--secret-file", secret, "--name", "web"]

    def spawn(self, log: str, *command: str) -> subprocess.Popen[bytes]:
        with (self.directory / f"{log}.log").open("ab") as file:
            process = subprocess.Popen(command, cwd=self.directory, stdin=subprocess.DEVNULL, stdout=file, stderr=file)
        self.stack.enter_context(process)
        self.stack.callback(process.kill)
        return process

    def start(self, node: int, *more: str, command: list[str] | None = None) -> None:
        # A bootstrap waits for every listed replica, so the fourth is listed only once it has started.
        self.listed = max(self.listed, node + 1)
        names = ",".join(f"127.0.0.1:{port}" for port in self.peers[: self.listed])
        arguments = (
            f"node --id r{node} --discover {names} --secret-file secret --founding-grace-ms 200 --allow-client web"
            f" --data data-{node} --control {node}.sock --listen 127.0.0.1:{self.peers[node]}"
            f" --monitor 127.0.0.1:{self.monitors[node]} --redis 127.0.0.1:{self.redis[node]}"
        )
        command = command or [self.program]
        self.nodes[node] = self.spawn(f"node-{node}", *command, *arguments.split(), *self.options, *more)

    def kill(self, *nodes: int) -> None:
        for node in nodes:
            self.nodes[node].kill()
        for node in nodes:
            self.nodes.pop(node).wait()

    def stop(self, node: int) -> None:
        self.nodes[node].terminate()
        if code := self.nodes.pop(node).wait():
            raise RuntimeError(f"r{node} has exited with {code}")

    def is_healthy(self, node: int) -> bool:
        return self.ctl(node, "health", check=False).startswith("healthy")

    def settle(self) -> None:
        try:
            until("all nodes are healthy", lambda: all(map(self.is_healthy, self.nodes)))
        except TimeoutError as error:
            raise TimeoutError([self.ctl(node, "health", check=False) for node in self.nodes]) from error

    def value(self, node: int, series: str) -> float | None:
        lines = fetch(self.monitors[node], "/metrics").splitlines()
        return next((float(line.split()[-1]) for line in lines if line.startswith(f"diskeyval_{series} ")), None)

    def wait_for(self, node: int, series: str, expected: float) -> None:
        until(f"{series} is {expected} at r{node}", lambda: self.value(node, series) == expected)

    def leader(self) -> int:
        leaders: list[int] = []

        def is_found() -> bool:
            leaders[:] = [node for node in self.nodes if self.value(node, "leader") == 1]
            return len(leaders) == 1

        until("there is one leader", is_found)
        return leaders[0]

    def set_secrets(self, lines: list[str]) -> None:
        """Replaces the file of the secret, and waits until the nodes use it."""
        new = self.directory / "next"
        new.touch(0o600)
        new.write_text("".join(lines))
        new.replace(self.directory / "secret")
        for node in self.nodes:
            self.ctl(node, "reload")

        def is_known(node: int) -> bool:
            members = json.loads(self.ctl(node, "status"))["members"]
            secrets = {tuple(member.get("secrets", ())) for member in members if member["part"] != "stranger"}
            return len(secrets) == 1

        until("all nodes have the same secrets", lambda: all(map(is_known, self.nodes)))
