"""Starts the processes of all trials and benchmarks: any program, clusters of the command, and
etcd.
"""

import contextlib
import http.client
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, Self, TypeVar

T = TypeVar("T")
Process = subprocess.Popen[bytes]


def free_ports(count: int) -> list[int]:
    with contextlib.ExitStack() as stack:
        listeners = [
            stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)
        ]
        return [listener.getsockname()[1] for listener in listeners]


def until(what: str, find: Callable[[], T | None], seconds: float = 120) -> T:
    """Returns the first result that is true. An error of a socket counts as "not yet"."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        with contextlib.suppress(ConnectionError):
            if found := find():
                return found
        time.sleep(0.1)
    raise TimeoutError(f"not reached: {what}")


def fetch(port: int, path: str) -> str:
    """Returns the body of a page, or nothing if the port does not answer."""
    try:
        with contextlib.closing(
            http.client.HTTPConnection("127.0.0.1", port, timeout=15)
        ) as connection:
            connection.request("GET", path)
            return connection.getresponse().read().decode()
    except (OSError, http.client.HTTPException):
        return ""


def find_program(name: str) -> str:
    """Returns the full path of a program, since processes start in another directory."""
    return os.path.abspath(shutil.which(name) or sys.exit(f"{name} is no program"))


def environment(variables: dict[str, str] | None = None) -> dict[str, str]:
    """Returns the variables of a process. Those of the user must not lead it to a real cluster or
    directory.
    """
    return {
        name: value for name, value in os.environ.items() if not name.startswith("DISKEYVAL_")
    } | (variables or {})


def launch(
    words: Sequence[object], log: Path, variables: dict[str, str] | None = None, **options: Any
) -> Process:
    """Starts a program. Unless `options` has other streams, it has no input, and its output goes to
    the log.
    """
    with log.open("ab") as file:
        defaults: dict[str, Any] = {
            "stdin": subprocess.DEVNULL,
            "stdout": file,
            "stderr": file,
            "bufsize": 0,
        }
        return subprocess.Popen(
            [str(word) for word in words], env=environment(variables), **(defaults | options)
        )


def strike(process: Process, fault: signal.Signals) -> None:
    """Sends SIGKILL or SIGSTOP, and waits for its effect."""
    process.send_signal(fault)
    os.waitid(os.P_PID, process.pid, os.WEXITED | os.WSTOPPED | os.WNOWAIT)


class Launcher(contextlib.ExitStack):
    """A temporary directory, and the processes that run in it. They are killed at the end of the
    `with` block.
    """

    def __init__(self, parent: str | None = None) -> None:
        super().__init__()
        self.directory = Path(self.enter_context(tempfile.TemporaryDirectory(dir=parent)))
        self.push(self.show_logs)

    def __enter__(self) -> Self:
        return self

    def show_logs(self, kind: type[BaseException] | None, *_: object) -> None:
        """Prints the end of each log after a failure, before the directory is removed."""
        for log in sorted(self.directory.glob("*.log")) if kind else []:
            for line in log.read_text(errors="replace").splitlines()[-10:]:
                print(f"{log.stem}: {line}", file=sys.stderr)

    def start(
        self,
        *words: object,
        log: str = "other",
        variables: dict[str, str] | None = None,
        **streams: Any,
    ) -> Process:
        """Launches a program in the directory, with the log LOG.log."""
        process = launch(
            words, self.directory / f"{log}.log", variables, cwd=self.directory, **streams
        )
        self.enter_context(process)
        self.callback(process.kill)
        return process

    def run(self, *words: object, lines: str = "", check: bool = True) -> str:
        """Runs a program to its end with this input, and returns its output."""
        command = [str(word) for word in words]
        done = subprocess.run(
            command,
            cwd=self.directory,
            env=environment(),
            input=lines,
            text=True,
            capture_output=True,
            check=False,
        )
        if check and done.returncode:
            raise RuntimeError(f"{command}: {done.stdout}{done.stderr}")
        return done.stdout

    def start_etcd(self, ports: Sequence[int]) -> list[Process]:
        """Starts a cluster of etcd, with one member for each of these ports for clients."""
        peers = [f"http://127.0.0.1:{port}" for port in free_ports(len(ports))]
        members = ",".join(f"n{member}={peer}" for member, peer in enumerate(peers))
        processes = []
        for member, (port, peer) in enumerate(zip(ports, peers, strict=True)):
            options = f"--name n{member} --initial-cluster {members}"
            options += f" --listen-peer-urls {peer} --initial-advertise-peer-urls {peer}"
            options += f" --listen-client-urls http://127.0.0.1:{port}"
            options += f" --advertise-client-urls http://127.0.0.1:{port}"
            processes.append(self.start("etcd", *options.split(), log="etcd"))
        return processes


class Proxy:
    """Passes connections on to a port."""

    def __init__(self, target: int) -> None:
        self.target = target
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port: int = self.listener.getsockname()[1]
        # The first bytes that the target has sent on each connection.
        self.greetings: list[bytes] = []
        self.is_open = threading.Event()
        self.is_open.set()
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        while True:
            near, _ = self.listener.accept()
            try:
                far = socket.create_connection(("127.0.0.1", self.target))
            except OSError:
                near.close()
                continue
            for source, sink in (near, far), (far, near):
                source.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                threading.Thread(
                    target=self.copy, args=(source, sink, source is far), daemon=True
                ).start()

    def copy(self, source: socket.socket, sink: socket.socket, is_greeting: bool) -> None:
        """While the proxy is not open, nothing passes, not even the end of the connection."""
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                if is_greeting:
                    self.greetings.append(data)
                    is_greeting = False
                self.is_open.wait()
                sink.sendall(data)
        self.is_open.wait()
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)


class Cluster(Launcher):
    """Up to four nodes of the command, `r0` to `r3`. Each has a directory, unless the options have
    `--temporary`.

    They are replicas that discover each other, and wait for `init`. With `is_fixed`, they are
    three fixed members that bootstrap by themselves, and `is_proxied` puts a proxy between any two.
    Each node opens the `ports`.
    """

    def __init__(
        self,
        program: str,
        *options: object,
        ports: Sequence[str] = ("monitor", "redis"),
        is_fixed: bool = False,
        is_proxied: bool = False,
        parent: str | None = None,
    ) -> None:
        super().__init__(parent)
        self.program, self.options, self.ports, self.is_fixed = (
            find_program(program),
            options,
            ports,
            is_fixed,
        )
        free = free_ports(16)
        self.peers, self.monitors, self.redis, self.sentinels = (
            free[:4],
            free[4:8],
            free[8:12],
            free[12:],
        )
        self.nodes: dict[int, Process] = {}
        self.listed = 3
        self.proxies = {
            (one, other): Proxy(self.peers[other])
            for one in range(3)
            for other in range(3)
            if is_proxied
        }
        # A node also dials the address that another one advertises, which must not be a way around
        # the proxies.
        for (one, other), proxy in self.proxies.items():
            if one == other:
                proxy.is_open.clear()
        self.run(self.program, "secret", "secret")

    def ctl(self, node: int, *arguments: object, lines: str = "", check: bool = True) -> str:
        return self.run(
            self.program, "ctl", "--control", f"{node}.sock", *arguments, lines=lines, check=check
        )

    def client(self, node: int, secret: str = "secret") -> list[str]:
        """Returns the command of a remote client."""
        return [
            self.program,
            "client",
            "--connect",
            f"127.0.0.1:{self.peers[node]}",
            "--secret-file",
            secret,
            "--name",
            "web",
        ]

    def address(self, one: int, other: int) -> str:
        """Returns where one node dials another."""
        return f"127.0.0.1:{self.proxies[one, other].port if self.proxies else self.peers[other]}"

    def start_node(self, node: int, *more: str, command: Sequence[str] | None = None) -> None:
        """Starts a node. `command` takes the place of the program."""
        words = f"node --id r{node} --secret-file secret --allow-client web"
        words += f" --control {node}.sock --listen 127.0.0.1:{self.peers[node]}"
        if "--temporary" not in self.options:
            words += f" --data data-{node}"
        for port in self.ports:
            numbers = {
                "monitor": self.monitors,
                "redis": self.redis,
                "redis-sentinel": self.sentinels,
            }[port]
            words += f" --{port} 127.0.0.1:{numbers[node]}"
        if "redis-sentinel" in self.ports:
            words += " --redis-sentinels " + ",".join(
                f"127.0.0.1:{port}" for port in self.redis[:3]
            )
        if self.proxies:
            words += f" --advertise {self.address(node, node)}"
        variables = {}
        if self.is_fixed:
            words += " --peer " + ",".join(
                f"r{other}={self.address(node, other)}" for other in range(3) if other != node
            )
            # The last release would refuse the flag, and only warns of the variable.
            variables["DISKEYVAL_BOOTSTRAP"] = "true"
        else:
            # A bootstrap waits for every listed replica, so the fourth is listed only once it has
            # started.
            self.listed = max(self.listed, node + 1)
            words += " --founding-grace-ms 200 --discover " + ",".join(
                self.address(node, other) for other in range(self.listed)
            )
        program = command or [self.program]
        self.nodes[node] = self.start(
            *program, *words.split(), *self.options, *more, log=f"node-{node}", variables=variables
        )

    def start_three(self) -> None:
        """Starts a new cluster, and waits until it is healthy."""
        for node in range(3):
            self.start_node(node)
        if not self.is_fixed:
            self.ctl(0, "init")
        self.settle()

    def cut(self, node: int) -> None:
        """Lets nothing pass between a node and the others."""
        for pair, proxy in self.proxies.items():
            if node in pair:
                proxy.is_open.clear()

    def mend(self) -> None:
        """Ends all cuts, and lets all frozen nodes continue."""
        for (one, other), proxy in self.proxies.items():
            if one != other:
                proxy.is_open.set()
        for process in self.nodes.values():
            process.send_signal(signal.SIGCONT)

    def wait_for_writes(self) -> None:
        """Waits until each node takes a write."""
        until(
            "all nodes serve",
            lambda: all(
                self.ctl(node, "add", "ready", 1, check=False).startswith("ok ")
                for node in self.nodes
            ),
        )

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
            raise TimeoutError(
                [self.ctl(node, "health", check=False) for node in self.nodes]
            ) from error

    def value(self, node: int, series: str) -> float | None:
        lines = fetch(self.monitors[node], "/metrics").splitlines()
        return next(
            (float(line.split()[-1]) for line in lines if line.startswith(f"diskeyval_{series} ")),
            None,
        )

    def wait_for(self, node: int, series: str, expected: float) -> None:
        until(f"{series} is {expected} at r{node}", lambda: self.value(node, series) == expected)

    def leader(self) -> int:
        def only_leader() -> list[int] | None:
            statuses = {node: self.ctl(node, "status", check=False) for node in self.nodes}
            leaders = [node for node, status in statuses.items() if f'"leader":"r{node}"' in status]
            return leaders if len(leaders) == 1 else None

        return until("there is one leader", only_leader)[0]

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
            secrets = {
                tuple(member.get("secrets", ()))
                for member in members
                if member["part"] != "stranger"
            }
            return len(secrets) == 1

        until("all nodes have the same secrets", lambda: all(map(is_known, self.nodes)))
