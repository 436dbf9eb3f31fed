"""Starts three nodes and runs each program of this folder against them: `python3 run.py PATH/TO/diskeyval [PROGRAM...]`.

It installs the libraries for Python and Node.js into `target/redis-libraries`. Those for PHP are Debian's:
`apt-get install php-cli php-redis php-laravel-framework`.

A program gets the three Redis ports as its arguments. When it prints `kill PORT`, that node is killed, and the one that was killed
before is started again. Then it can read a line.
"""

import os
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
LIBRARIES = HERE.parents[2] / "target" / "redis-libraries"
PYTHON = ["redis", "django", "django-redis", "flask-limiter", "celery"]
NODE = [
    "redis", "ioredis", "redlock@5.0.0-beta.2", "rate-limiter-flexible", "rate-limit-redis", "express", "express-rate-limit",
    "socket.io", "socket.io-client", "@socket.io/redis-adapter",
]
INTERPRETERS = {".py": str(LIBRARIES / "bin" / "python"), ".js": "node", ".php": "php"}


def install() -> None:
    if not (LIBRARIES / "node_modules").exists():
        subprocess.run([sys.executable, "-m", "venv", LIBRARIES], check=True)
        subprocess.run([LIBRARIES / "bin" / "pip", "install", "--quiet", *PYTHON], check=True)
        subprocess.run(["npm", "install", "--silent", "--prefix", LIBRARIES, *NODE], check=True)


class Cluster:
    def __init__(self, command: str, folder: str, options: list[str]) -> None:
        listeners = [socket.create_server(("127.0.0.1", 0)) for _ in range(6)]
        ports: list[int] = [listener.getsockname()[1] for listener in listeners]
        for listener in listeners:
            listener.close()
        self.command, self.folder, self.options = command, folder, options
        self.peers, self.ports = ports[:3], ports[3:]
        subprocess.run([command, "certs", "--dir", folder, "n0", "n1", "n2"], check=True, capture_output=True)
        self.nodes = [self.start(which) for which in range(3)]

    def start(self, which: int) -> subprocess.Popen[bytes]:
        peers = [f"n{other}=127.0.0.1:{port}" for other, port in enumerate(self.peers) if other != which]
        arguments = [
            "node", "--log", "error", "--id", f"n{which}", "--certs", ".", "--data", f"n{which}",
            "--listen", f"127.0.0.1:{self.peers[which]}", "--peer", *peers, "--redis", f"127.0.0.1:{self.ports[which]}",
            "--redis-sentinels", ",".join(f"127.0.0.1:{port}" for port in self.ports), *self.options,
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

    def kill(self, port: int) -> None:
        self.nodes = [node if node.poll() is None else self.start(which) for which, node in enumerate(self.nodes)]
        self.wait()
        node = self.nodes[self.ports.index(port)]
        node.kill()
        node.wait()


def secure(folder: str) -> list[str]:
    """Returns the options for a port with TLS and a user."""
    certificate = "req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -addext subjectAltName=IP:127.0.0.1"
    subprocess.run(f"openssl {certificate} -keyout port-key.pem -out port.pem".split(), cwd=folder, check=True, capture_output=True)
    Path(folder, "users").write_text("web write=app: password=secret\n")
    return ["--redis-tls", "--redis-cert", "port.pem", "--redis-key", "port-key.pem", "--redis-users-file", "users"]


def passes(command: str, program: Path) -> bool:
    with tempfile.TemporaryDirectory() as folder:
        cluster = Cluster(command, folder, secure(folder) if program.stem == "tls" else [])
        try:
            cluster.wait()
            with subprocess.Popen(
                ["timeout", "120", INTERPRETERS[program.suffix], program, *map(str, cluster.ports)],
                cwd=folder, env={**os.environ, "NODE_PATH": str(LIBRARIES / "node_modules")},
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
            ) as process:
                for line in process.stdout or []:
                    if line.startswith("kill "):
                        cluster.kill(int(line.split()[1]))
                        print(file=process.stdin, flush=True)
                    else:
                        print(f"{program.name}: {line}", end="", flush=True)
            return process.returncode == 0
        finally:
            for node in cluster.nodes:
                node.kill()
                node.wait()


def main() -> None:
    command = shutil.which(sys.argv[1]) if sys.argv[1:] else None
    if command is None:
        sys.exit(__doc__)
    install()
    names = sys.argv[2:] or sorted(path.name for path in HERE.iterdir() if path.suffix in INTERPRETERS and path.name != "run.py")
    failed = [name for name in names if not passes(os.path.abspath(command), HERE / name)]
    print(f"{len(names) - len(failed)} passed, {len(failed)} failed", *failed)
    sys.exit(bool(failed))


if __name__ == "__main__":
    main()
