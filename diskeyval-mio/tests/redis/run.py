"""Starts three nodes and runs each program of this folder against them: `python3 run.py PATH/TO/diskeyval [PROGRAM...]`.

It installs the libraries for Python and Node.js into `target/redis-libraries`. Those for PHP are Debian's:
`apt-get install php-cli php-redis php-laravel-framework`. Where npm is out of reach, `WITHOUT_NPM=1` leaves out the programs
for Node.js, and names them.

A program gets the three Redis ports as its arguments, and the three sentinel ports in `SENTINEL_PORTS`. When it prints `kill PORT`,
`freeze PORT` or `cut PORT`, that happens to the node. When it prints `went-on LIBRARY`, the seconds since then are shown, and the
node comes back. After each of these lines, it reads a line.
"""

import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from proxies import Proxy

HERE = Path(__file__).resolve().parent
LIBRARIES = HERE.parents[2] / "target" / "redis-libraries"
PYTHON = ["redis", "django", "django-redis", "flask-limiter", "celery"]
NODE = [
    "redis", "ioredis", "redlock@5.0.0-beta.2", "rate-limiter-flexible", "rate-limit-redis", "express", "express-rate-limit",
    "socket.io", "socket.io-client", "@socket.io/redis-adapter",
]
INTERPRETERS = {".py": str(LIBRARIES / "bin" / "python"), ".js": "node", ".php": "php"}
RUST = "failover-rs"
MAX_FAILOVER_SECONDS = 15


def install(names: list[str]) -> None:
    suffixes = {Path(name).suffix for name in names}
    if ".py" in suffixes:
        subprocess.run([sys.executable, "-m", "venv", LIBRARIES], check=True)
        subprocess.run([LIBRARIES / "bin" / "pip", "install", "--quiet", *PYTHON], check=True)
    if ".js" in suffixes and not (LIBRARIES / "node_modules").exists():
        subprocess.run(["npm", "install", "--silent", "--prefix", LIBRARIES, *NODE], check=True)


def command_of(name: str) -> list[str]:
    if name != RUST:
        return [INTERPRETERS[Path(name).suffix], str(HERE / name)]
    subprocess.run(["cargo", "build", "--quiet", "--target-dir", LIBRARIES / "rust"], cwd=HERE / name, check=True)
    return [str(LIBRARIES / "rust" / "debug" / name)]


class Cluster:
    def __init__(self, command: str, folder: str, options: list[str]) -> None:
        listeners = [socket.create_server(("127.0.0.1", 0)) for _ in range(9)]
        ports: list[int] = [listener.getsockname()[1] for listener in listeners]
        self.peers, self.ports, self.sentinels = ports[:3], ports[3:6], ports[6:]
        self.proxies = {(one, other): Proxy(self.peers[other]) for one in range(3) for other in range(3) if one != other}
        self.closed = [Proxy(port) for port in self.peers]
        for proxy in self.closed:
            proxy.is_open.clear()
        for listener in listeners:
            listener.close()
        self.command, self.folder, self.options = command, folder, options
        subprocess.run([command, "certs", "--dir", folder, "n0", "n1", "n2"], check=True, capture_output=True)
        self.nodes = [self.start(which) for which in range(3)]

    def start(self, which: int) -> subprocess.Popen[bytes]:
        peers = [f"n{other}=127.0.0.1:{proxy.port}" for (one, other), proxy in self.proxies.items() if one == which]
        arguments = [
            "node", "--bootstrap", "--log", "error", "--id", f"n{which}", "--certs", ".", "--data", f"n{which}",
            "--listen", f"127.0.0.1:{self.peers[which]}", "--peer", *peers,
            # A node also dials the address that another one advertises, which must not be a way around the proxies.
            "--advertise", f"127.0.0.1:{self.closed[which].port}",
            "--redis", f"127.0.0.1:{self.ports[which]}",
            "--redis-sentinels", ",".join(f"127.0.0.1:{port}" for port in self.ports),
            "--redis-sentinel", f"127.0.0.1:{self.sentinels[which]}", *self.options,
        ]
        with open(Path(self.folder, "log"), "ab") as log:
            return subprocess.Popen([self.command, *arguments], cwd=self.folder, stdin=subprocess.DEVNULL, stderr=log)

    def wait(self) -> None:
        """Waits until all nodes serve."""
        deadline = time.monotonic() + 60
        for which in range(3):
            write = [self.command, "ctl", "--data", f"n{which}", "add", "ready", "1"]
            while subprocess.run(write, cwd=self.folder, capture_output=True, check=False).returncode != 0:
                if time.monotonic() > deadline:
                    sys.exit(f"n{which} does not serve:\n{Path(self.folder, 'log').read_text()}")

    def disturb(self, fault: str, port: int) -> None:
        """Makes the node the leader first, so that the others need an election."""
        which = self.ports.index(port)
        subprocess.run([self.command, "ctl", "--data", f"n{which}", "transfer", f"n{which}"], cwd=self.folder, capture_output=True, check=False)
        if fault == "kill":
            self.nodes[which].kill()
            self.nodes[which].wait()
        elif fault == "freeze":
            self.nodes[which].send_signal(signal.SIGSTOP)
        else:
            for pair, proxy in self.proxies.items():
                if which in pair:
                    proxy.is_open.clear()

    def heal(self) -> None:
        for proxy in self.proxies.values():
            proxy.is_open.set()
        for node in self.nodes:
            node.send_signal(signal.SIGCONT)
        self.nodes = [node if node.poll() is None else self.start(which) for which, node in enumerate(self.nodes)]
        self.wait()


def secure(folder: str) -> list[str]:
    """Returns the options for a port with TLS and a user."""
    certificate = "req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -addext subjectAltName=IP:127.0.0.1"
    subprocess.run(f"openssl {certificate} -keyout port-key.pem -out port.pem".split(), cwd=folder, check=True, capture_output=True)
    Path(folder, "users").write_text("web write=app: password=secret\n")
    return ["--redis-tls", "--redis-cert", "port.pem", "--redis-key", "port-key.pem", "--redis-users-file", "users"]


def serve(cluster: Cluster, name: str, process: subprocess.Popen[str]) -> float:
    """Does what the program asks for, until it ends. Returns its longest failover."""
    fault, since, longest = "", 0.0, 0.0
    for line in process.stdout or []:
        match line.split():
            case ["kill" | "freeze" | "cut" as fault, port]:
                cluster.disturb(fault, int(port))
                since = time.monotonic()
            case ["went-on", library]:
                seconds = time.monotonic() - since
                longest = max(longest, seconds)
                print(f"{name}: {library} goes on {seconds:.1f} s after a {fault}", flush=True)
                cluster.heal()
            case _:
                print(f"{name}: {line}", end="", flush=True)
                continue
        print(file=process.stdin, flush=True)
    return longest


def passes(command: str, name: str) -> bool:
    program = command_of(name)
    with tempfile.TemporaryDirectory() as folder:
        cluster = Cluster(command, folder, secure(folder) if name.startswith("tls.") else [])
        variables = {"NODE_PATH": str(LIBRARIES / "node_modules"), "SENTINEL_PORTS": " ".join(map(str, cluster.sentinels))}
        try:
            cluster.wait()
            with subprocess.Popen(
                ["timeout", "120", *program, *map(str, cluster.ports)],
                cwd=folder, env={**os.environ, **variables}, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
            ) as process:
                longest = serve(cluster, name, process)
            return process.returncode == 0 and longest <= MAX_FAILOVER_SECONDS
        finally:
            for node in cluster.nodes:
                node.kill()
                node.wait()


def main() -> None:
    command = shutil.which(sys.argv[1]) if sys.argv[1:] else None
    if command is None:
        sys.exit(__doc__)
    programs = {path.name for path in HERE.iterdir() if path.suffix in INTERPRETERS} - {"run.py", "proxies.py"}
    names = sys.argv[2:] or sorted([*programs, RUST])
    if os.environ.get("WITHOUT_NPM"):
        print("not run:", *(name for name in names if name.endswith(".js")))
        names = [name for name in names if not name.endswith(".js")]
    install(names)
    failed = [name for name in names if not passes(os.path.abspath(command), name)]
    print(f"{len(names) - len(failed)} passed, {len(failed)} failed", *failed)
    sys.exit(bool(failed))


if __name__ == "__main__":
    main()
