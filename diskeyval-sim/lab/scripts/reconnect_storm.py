"""A storm of reconnects ends by itself, although each client has a call that waits.

    python3 reconnect_storm.py DISKEYVAL [--pause SECONDS]

Three voters with a tenth of a core each serve 700 remote clients. Both followers pause, and each
client writes meanwhile. The leader cannot tell that from a cut, and sends its clients to the
others. All writes must succeed within 20 s, after at most three elections, and most handshakes must
be finished.

It needs the right to create cgroups, like `with_little_cpu.py`.
"""

import argparse
import contextlib
import os
import resource
import selectors
import signal
import statistics
import subprocess
import sys
import time
from pathlib import Path

from launcher import Cluster, Process
from with_little_cpu import limit, parent_cgroup, remove

CLIENTS = 700
WITHIN_SECONDS = 20
MAX_ELECTIONS = 3


def write(client: Process) -> None:
    assert client.stdin
    client.stdin.write(f"set key-{client.pid} value\n".encode())


def has_succeeded(client: Process) -> bool:
    assert client.stdout
    return client.stdout.readline().startswith(b"ok")


def connect(cluster: Cluster, node: int) -> Process:
    """Starts a client, and opens its session by a write."""
    client = cluster.start(
        *cluster.client(node), "--timeout-ms", 60_000, stdin=subprocess.PIPE, stdout=subprocess.PIPE
    )
    write(client)
    if not has_succeeded(client):
        sys.exit("a write has failed before the storm")
    return client


def counts(cluster: Cluster) -> list[int]:
    """Returns the term, and how many handshakes all nodes have begun and cut."""

    def values(series: str) -> list[float]:
        found = [cluster.value(node, series) for node in cluster.nodes]
        if None in found:
            sys.exit(f"a node does not report {series}")
        return [value or 0 for value in found]

    return [
        int(max(values("term"))),
        int(sum(values("connections_accepted_total"))),
        int(sum(values("handshakes_cut_total"))),
    ]


def storm(cluster: Cluster, clients: list[Process], pause: float) -> list[float]:
    """Returns the seconds until each success."""
    leader = cluster.leader()
    followers = [process for node, process in cluster.nodes.items() if node != leader]
    waiting = selectors.DefaultSelector()
    for follower in followers:
        follower.send_signal(signal.SIGSTOP)
    began = time.monotonic()
    for client in clients:
        assert client.stdout
        waiting.register(client.stdout, selectors.EVENT_READ, client)
        write(client)
    time.sleep(max(0, began + pause - time.monotonic()))
    cluster.mend()
    times = []
    while waiting.get_map() and time.monotonic() < began + WITHIN_SECONDS:
        for ready, _ in waiting.select(0.1):
            waiting.unregister(ready.fileobj)
            if has_succeeded(ready.data):
                times.append(time.monotonic() - began)
    return times


def run(cluster: Cluster, cgroups: list[Path], pause: float) -> None:
    cluster.start_three()
    clients = [connect(cluster, nth % 3) for nth in range(CLIENTS)]
    for process in cluster.nodes.values():
        cgroups.append(parent_cgroup() / f"diskeyval-{os.getpid()}-{process.pid}")
        limit(process.pid, cgroups[-1])

    before = counts(cluster)
    times = storm(cluster, clients, pause)
    if len(times) < CLIENTS:
        sys.exit(f"only {len(times)} of {CLIENTS} writes have succeeded within {WITHIN_SECONDS} s")
    elections, begun, cut = (after - earlier for after, earlier in zip(counts(cluster), before))
    print(
        f"half of the writes took {statistics.median(times):.1f} s, and all {max(times):.1f} s;"
        f" elections: {elections}; handshakes: {begun}, of which {cut} were cut"
    )
    if elections > MAX_ELECTIONS or 2 * cut > begun:
        sys.exit("the storm has fed itself")


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("diskeyval")
    parser.add_argument("--pause", type=float, default=1.5)
    args = parser.parse_args()
    _, max_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (max_files, max_files))
    with contextlib.ExitStack() as stack:
        cgroups: list[Path] = []
        # The nodes end first.
        stack.callback(lambda: list(map(remove, cgroups)))
        run(stack.enter_context(Cluster(args.diskeyval)), cgroups, args.pause)


if __name__ == "__main__":
    main()
