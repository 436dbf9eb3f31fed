"""Starts three nodes and runs each program of the folder `redis` against them:
`python3 redis_libraries.py PATH/TO/diskeyval [PROGRAM...]`.

It installs the libraries for Python and Node.js into `target/redis-libraries`. Those for PHP are
Debian's: `apt-get install php-cli php-redis php-laravel-framework`. Where npm is out of reach,
`WITHOUT_NPM=1` leaves out the programs for Node.js, and names them.

A program gets the three Redis ports as its arguments, and the three sentinel ports in
`SENTINEL_PORTS`. When it prints `kill PORT`, `freeze PORT` or `cut PORT`, that happens to the node.
When it prints `went-on LIBRARY`, the seconds since then are shown, and the node comes back. After
each of these lines, it reads a line.
"""

import os
import signal
import subprocess
import sys
import time
from pathlib import Path

from launcher import Cluster, Process, strike

PROGRAMS = Path(__file__).resolve().with_name("redis")
LIBRARIES = PROGRAMS.parents[3] / "target" / "redis-libraries"
PYTHON = ["redis", "django", "django-redis", "flask-limiter", "celery"]
NODE = [
    "redis",
    "ioredis",
    "redlock@5.0.0-beta.2",
    "rate-limiter-flexible",
    "rate-limit-redis",
    "express",
    "express-rate-limit",
    "socket.io",
    "socket.io-client",
    "@socket.io/redis-adapter",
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
        return [INTERPRETERS[Path(name).suffix], str(PROGRAMS / name)]
    subprocess.run(
        ["cargo", "build", "--quiet", "--target-dir", LIBRARIES / "rust"],
        cwd=PROGRAMS / name,
        check=True,
    )
    return [str(LIBRARIES / "rust" / "debug" / name)]


def disturb(cluster: Cluster, fault: str, port: int) -> None:
    """Makes the node the leader first, so that the others need an election."""
    node = cluster.redis.index(port)
    cluster.ctl(node, "transfer", f"r{node}", check=False)
    if fault == "kill":
        cluster.kill(node)
    elif fault == "freeze":
        strike(cluster.nodes[node], signal.SIGSTOP)
    else:
        cluster.cut(node)


def bring_up(cluster: Cluster, options: list[str]) -> None:
    """Ends all faults, starts the nodes that do not run, and waits until all serve."""
    cluster.mend()
    for node in sorted({0, 1, 2} - cluster.nodes.keys()):
        cluster.start_node(node, *options)
    cluster.wait_for_writes()


def secure(cluster: Cluster) -> list[str]:
    """Returns the options for a port with TLS and a user."""
    certificate = (
        "req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -addext subjectAltName=IP:127.0.0.1"
    )
    cluster.run(*f"openssl {certificate} -keyout port-key.pem -out port.pem".split())
    (cluster.directory / "users").write_text("web write=app: password=secret\n")
    return [
        "--redis-tls",
        "--redis-cert",
        "port.pem",
        "--redis-key",
        "port-key.pem",
        "--redis-users-file",
        "users",
    ]


def serve(cluster: Cluster, options: list[str], name: str, process: Process) -> float:
    """Does what the program asks for, until it ends. Returns its longest failover."""
    fault, since, longest = "", 0.0, 0.0
    assert process.stdin and process.stdout
    for line in map(bytes.decode, process.stdout):
        match line.split():
            case ["kill" | "freeze" | "cut" as fault, port]:
                disturb(cluster, fault, int(port))
                since = time.monotonic()
            case ["went-on", library]:
                seconds = time.monotonic() - since
                longest = max(longest, seconds)
                print(f"{name}: {library} goes on {seconds:.1f} s after a {fault}", flush=True)
                bring_up(cluster, options)
            case _:
                print(f"{name}: {line}", end="", flush=True)
                continue
        process.stdin.write(b"\n")
    return longest


def passes(command: str, name: str) -> bool:
    program = command_of(name)
    with Cluster(
        command, ports=["redis", "redis-sentinel"], is_fixed=True, is_proxied=True
    ) as cluster:
        options = secure(cluster) if name.startswith("tls.") else []
        bring_up(cluster, options)
        variables = {
            "NODE_PATH": str(LIBRARIES / "node_modules"),
            "SENTINEL_PORTS": " ".join(map(str, cluster.sentinels[:3])),
        }
        streams = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": None}
        process = cluster.start(
            "timeout", 120, *program, *cluster.redis[:3], log=name, variables=variables, **streams
        )
        longest = serve(cluster, options, name, process)
        return process.wait() == 0 and longest <= MAX_FAILOVER_SECONDS


def main() -> None:
    if not sys.argv[1:]:
        sys.exit(__doc__)
    programs = {path.name for path in PROGRAMS.iterdir() if path.suffix in INTERPRETERS}
    names = sys.argv[2:] or sorted([*programs, RUST])
    if os.environ.get("WITHOUT_NPM"):
        print("not run:", *(name for name in names if name.endswith(".js")))
        names = [name for name in names if not name.endswith(".js")]
    install(names)
    failed = [name for name in names if not passes(sys.argv[1], name)]
    print(f"{len(names) - len(failed)} passed, {len(failed)} failed", *failed)
    sys.exit(bool(failed))


if __name__ == "__main__":
    main()
