"""Has the command of a release store data, and keeps that in `tests/fixtures/releases` of the
command. `nodes/released.rs` opens it.

    python3 write_fixtures.py VERSION COMMAND

It runs in namespaces of its own, which keep this machine's name out of the data, and free the
ports. The folder VERSION gets what the release can write:

    member/         the directory of the fixed member n1, with a snapshot, a log after it, and a
                    safety copy
    backup.dkv      a backup of it
    export.jsonl    an export of it
    member.json     its keys with values and revisions, as the release has answered `scan`
    replica/        the directory of the only voter of a cluster with discovery
    observer/       the directory of an observer of that cluster
    replica.json    the keys of that cluster
"""

import json
import os
import shutil
import socket
import subprocess
import sys
from pathlib import Path

from launcher import Launcher, Process, find_program, until

# Nearly the longest, since a restore counts the age of a backup.
TTL = "300000000"
REDIS_PORT = 6379
INSIDE = "IS_IN_NAMESPACES"
# A cluster with one voter has seven learners.
MEMBERS = 8


def redis(*requests: str) -> None:
    with (
        socket.create_connection(("127.0.0.1", REDIS_PORT)) as connection,
        connection.makefile() as replies,
    ):
        for request in requests:
            connection.sendall(f"{request}\r\n".encode())
            reply = replies.readline()
            assert reply[0] in "+:", f"{request[:40]}: {reply}"


class Release:
    def __init__(self, version: str, command: str, launcher: Launcher) -> None:
        self.version, self.command, self.launcher = (
            tuple(map(int, version.split("."))),
            command,
            launcher,
        )
        self.kept = (
            Path(__file__).resolve().parents[3]
            / "diskeyval-mio/cli/tests/fixtures/releases"
            / version
        )
        self.nodes: dict[str, Process] = {}

    def run(self, *words: str) -> str:
        return self.launcher.run(self.command, *words)

    def ctl(self, data: str, *words: str) -> str:
        return self.run("ctl", "--data", data, *words)

    def answers(self, data: str, words: list[str], text: str) -> bool:
        return text in self.launcher.run(self.command, "ctl", "--data", data, *words, check=False)

    def start(self, data: str, node: str, port: int, *options: str) -> None:
        # A segment has room for the largest write, so small limits give small files.
        config = {
            "nodeId": node,
            "host": "127.0.0.1",
            "port": port,
            "limits": {"maxKey": 256, "maxValue": 4096},
        }
        Path(f"{data}.json").write_text(json.dumps(config))
        words = [
            "--log",
            "error",
            "node",
            "--config",
            f"{data}.json",
            "--data",
            data,
            "--compact-every",
            "65536",
            *options,
        ]
        # Earlier releases only warn of this variable.
        self.nodes[data] = self.launcher.start(
            self.command, *words, log=data, variables={"DISKEYVAL_BOOTSTRAP": "true"}
        )

    def stop(self, data: str) -> None:
        self.nodes[data].terminate()
        assert self.nodes[data].wait() == 0

    def write(self, data: str, half: str) -> None:
        """Stores one key of each kind."""
        binary = {"set": f"{half}/\\xff", "value": "\\x00\\xfe"}
        if self.version >= (0, 2, 0):
            binary = {"setHex": f"{half}/".encode().hex() + "ff", "hex": "00fe"}
        for words in (
            ["set", f"{half}/plain", "first"],
            ["set", f"{half}/plain", "second"],
            ["set", f"{half}/deleted", "value"],
            ["delete", f"{half}/deleted"],
            ["batch", json.dumps([binary, {"add": f"{half}/counter", "by": 42}])],
            ["setex", TTL, f"{half}/session", "alice"],
        ):
            self.ctl(data, *words)
        # A large hash has an index, and a small change of a large value is a patch in the log.
        fields = " ".join(f"f{number} {number}" for number in range(130))
        redis(
            f"HSET {half}/hash {fields}",
            f"HSET {half}/hash f7 700",
            f"SET {half}/text {'x' * 1100}",
            f"APPEND {half}/text end",
        )
        redis("SELECT 1", f"SET {half}/other 11")

    def fill(self, data: str, others: list[str]) -> None:
        until("the node takes a write", lambda: self.answers(data, ["set", "gone/a", "1"], "ok "))
        self.ctl(data, "set", "gone/b", "2")
        self.write(data, "early")
        if self.version >= (0, 1, 3):
            self.ctl(data, "delete", "--prefix", "gone/")
        else:
            self.ctl(data, "batch", json.dumps([{"delete": "gone/a"}, {"delete": "gone/b"}]))
        # The snapshot has a lease, and the log its end.
        if self.version >= (0, 2, 0):
            snapshots = 'for node; do "$0" ctl --data "$node" snapshot || exit; done'
            self.ctl(data, "lock", "job", "60", "sh", "-c", snapshots, self.command, data, *others)
        else:
            self.ctl(data, "lock", "job", "60")
            for node in data, *others:
                self.ctl(node, "snapshot")
            self.ctl(data, "unlock", "job")
        self.write(data, "late")
        (self.kept / f"{data}.json").write_text(
            json.dumps(json.loads(self.ctl(data, "scan", ""))["pairs"], indent=0) + "\n"
        )

    def keep(self, data: str) -> None:
        shutil.copytree(
            data, self.kept / data, ignore=shutil.ignore_patterns("lock", "*.flight", "*.sock")
        )

    def member(self) -> None:
        self.run("certs", "--dir", "certs", "n1")
        self.start("member", "n1", 8050, "--certs", "certs", "--redis", f"127.0.0.1:{REDIS_PORT}")
        self.fill("member", [])
        self.ctl("member", "backup", str(self.kept / "backup.dkv"))
        if self.version >= (0, 1, 3):
            (self.kept / "export.jsonl").write_text(self.ctl("member", "export", ""))
        self.stop("member")
        self.keep("member")

    def replicas(self) -> None:
        Path("secret").write_text(self.run("secret"))
        Path("secret").chmod(0o600)
        # Whoever opens the directories dials the addresses in them. Nothing listens on such low
        # ports.
        addresses = [f"127.0.0.1:{port}" for port in range(1, MEMBERS + 2)]
        # An address that does not answer would block the bootstrap, so the others are listed only
        # afterwards.
        for listed in addresses[:1], addresses:
            if "replica" in self.nodes:
                self.stop("replica")
            options = ["--discover", ",".join(listed), "--voters", "1", "--secret-file", "secret"]
            self.start("replica", "auto", 1, *options, "--redis", f"127.0.0.1:{REDIS_PORT}")
            until("the voter serves", lambda: self.answers("replica", ["status"], '"is":"member"'))
        has_observers = self.version >= (0, 1, 4)
        learners = [f"learner-{number}" for number in range(1, MEMBERS) if has_observers]
        for port, learner in enumerate(learners, 2):
            self.start(learner, "auto", port, *options)
        until(
            "the learners serve",
            lambda: all(
                self.answers(learner, ["status"], '"is":"learner"') for learner in learners
            ),
        )
        if has_observers:
            self.start("observer", "auto", MEMBERS + 1, *options)
            until(
                "there is an observer",
                lambda: self.answers("observer", ["status"], '"is":"observer"'),
            )
        self.fill("replica", ["observer"] if self.version >= (0, 1, 5) else [])
        if has_observers:
            until(
                "the observer has all keys",
                lambda: self.ctl("observer", "state") == self.ctl("replica", "state"),
            )
            assert self.answers("observer", ["status"], '"is":"observer"')
            self.stop("observer")
            self.keep("observer")
        for data in *learners, "replica":
            self.stop(data)
        self.keep("replica")


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    if os.environ.get(INSIDE) is None:
        unshare = ["unshare", "--map-root-user", "--net", "--uts", sys.executable, *sys.argv]
        os.execvpe("unshare", unshare, os.environ | {INSIDE: "1"})
    socket.sethostname("example")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with Launcher() as launcher:
        release = Release(sys.argv[1], find_program(sys.argv[2]), launcher)
        release.kept.mkdir()
        os.chdir(launcher.directory)
        release.member()
        if release.version >= (0, 1, 3):
            release.replicas()


if __name__ == "__main__":
    main()
