"""Shows the key exchange that a command negotiates, and that it forms a cluster with a command that
has only classical ones.

    python3 key_exchange.py POST_QUANTUM CLASSICAL

The proxies between the nodes see the group in each ServerHello, which is not encrypted.
"""

import sys

from launcher import Cluster, find_program

GROUPS = {0x001D: "X25519", 0x11EC: "X25519MLKEM768"}
KEY_SHARE = 51


def group_of(record: bytes) -> str:
    """Returns the group in the key share of a ServerHello (RFC 8446, 4.1.3)."""

    def number(at: int) -> int:
        return int.from_bytes(record[at : at + 2], "big")

    # Headers, version and random; session id; cipher suite, compression and length of the
    # extensions.
    at = 43 + 1 + record[43] + 5
    while number(at) != KEY_SHARE:
        at += 4 + number(at + 2)
        if at >= len(record):
            return "none"
    return GROUPS.get(number(at + 4), hex(number(at + 4)))


def negotiate(commands: list[str]) -> set[str]:
    """Runs a cluster with one node of each command, until each node has taken a write. Returns the
    groups of its connections.
    """
    with Cluster(commands[0], ports=[], is_fixed=True, is_proxied=True) as cluster:
        for node, command in enumerate(commands):
            cluster.start_node(node, command=[command])
        cluster.wait_for_writes()
        return {group_of(hello) for proxy in cluster.proxies.values() for hello in proxy.greetings}


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    new, old = map(find_program, sys.argv[1:])
    for commands, expected in (([new] * 3, "X25519MLKEM768"), ([new, old, old], "X25519")):
        groups = negotiate(commands)
        print(f"{commands.count(new)} of 3 nodes are post-quantum: {', '.join(sorted(groups))}")
        if groups != {expected}:
            sys.exit(f"every connection should use {expected}")


if __name__ == "__main__":
    main()
