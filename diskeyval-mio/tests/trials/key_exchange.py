"""Shows the key exchange that a command negotiates, and that it forms a cluster with a command that has only classical ones.

    python3 key_exchange.py POST_QUANTUM CLASSICAL

A proxy between the nodes reads the group from each ServerHello, which is not encrypted. Both paths are absolute.
"""

import contextlib
import select
import socket
import subprocess
import sys
import tempfile
import threading
import time

GROUPS = {0x001D: "X25519", 0x11EC: "X25519MLKEM768"}
KEY_SHARE = 51


def group_of(record: bytes) -> str:
    """Returns the group in the key share of a ServerHello (RFC 8446, 4.1.3)."""

    def number(at: int) -> int:
        return int.from_bytes(record[at : at + 2], "big")

    # Headers, version and random; session id; cipher suite, compression and length of the extensions.
    at = 43 + 1 + record[43] + 5
    while number(at) != KEY_SHARE:
        at += 4 + number(at + 2)
        if at >= len(record):
            return "none"
    return GROUPS.get(number(at + 4), hex(number(at + 4)))


def relay(caller: socket.socket, port: int, groups: set[str]) -> None:
    with contextlib.suppress(OSError), caller, socket.create_connection(("127.0.0.1", port)) as node:
        has_hello = False
        while True:
            for source in select.select([caller, node], [], [])[0]:
                data = source.recv(65536)
                if not data:
                    return
                if source is node and not has_hello:
                    has_hello = True
                    groups.add(group_of(data))
                (caller if source is node else node).sendall(data)


def start_proxy(port: int, groups: set[str]) -> int:
    listener = socket.create_server(("127.0.0.1", 0))

    def accept() -> None:
        while True:
            threading.Thread(target=relay, args=(listener.accept()[0], port, groups), daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()
    return int(listener.getsockname()[1])


def negotiate(commands: list[str]) -> set[str]:
    """Runs a cluster with one node of each command, until each node has taken a write. Returns the groups of its connections."""
    groups: set[str] = set()
    ports: dict[int, int] = {}
    with tempfile.TemporaryDirectory() as place, contextlib.ExitStack() as stack:
        subprocess.run([commands[0], "secret", f"{place}/secret"], check=True, capture_output=True)
        with contextlib.ExitStack() as listeners:
            for node in range(len(commands)):
                ports[node] = listeners.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
            proxies = [f"127.0.0.1:{start_proxy(port, groups)}" for port in ports.values()]
        peers = ",".join(f"n{node}={proxy}" for node, proxy in enumerate(proxies))
        for node, command in enumerate(commands):
            options = f"--id n{node} --listen 127.0.0.1:{ports[node]} --advertise {proxies[node]} --peer {peers} --secret-file secret --data {node}"
            words = [command, "--log", "off", "node", *options.split()]
            # The old release would refuse the flag, and only warns of the variable.
            variables = {"DISKEYVAL_BOOTSTRAP": "true"}
            process = subprocess.Popen(words, cwd=place, env=variables, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
            stack.callback(process.wait)
            stack.callback(process.kill)
        end = time.monotonic() + 60
        for node, command in enumerate(commands):
            while subprocess.run([command, "ctl", "--data", f"{place}/{node}", "set", "k", "v"], capture_output=True, check=False).returncode:
                if time.monotonic() > end:
                    sys.exit(f"the node of {command} does not serve")
                time.sleep(0.2)
    return groups


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    new, old = sys.argv[1:]
    for commands, expected in (([new] * 3, "X25519MLKEM768"), ([new, old, old], "X25519")):
        groups = negotiate(commands)
        print(f"{commands.count(new)} of 3 nodes are post-quantum: {', '.join(sorted(groups))}")
        if groups != {expected}:
            sys.exit(f"every connection should use {expected}")


if __name__ == "__main__":
    main()
