"""Measures the memory of a small busy store, beside Valkey and etcd:
`python3 small_store.py PATH/TO/diskeyval`.

Each store is one durable process, in which 10,000 keys are overwritten. Keys have 16 bytes and
values 100. Figures are anonymous resident memory. Needs what `bytes_a_key.py` needs.
"""

import json
import re
import sys
import time
from collections.abc import Callable, Iterable
from http.client import HTTPConnection
from pathlib import Path

from bytes_a_key import PORT, commands, set_by_redis, set_in_etcd, start
from launcher import Launcher, Process

KEYS, ROUNDS = 10_000, 60
# Like our history by default, etcd then keeps the last 50,000 writes. A revision has 128 of them.
KEPT_REVISIONS = 390


def compact_etcd() -> None:
    connection = HTTPConnection("127.0.0.1", PORT)
    connection.request("POST", "/v3/kv/range", json.dumps({"key": "aw=="}))
    revision = int(json.load(connection.getresponse())["header"]["revision"])
    if revision > KEPT_REVISIONS:
        connection.request(
            "POST", "/v3/kv/compaction", json.dumps({"revision": revision - KEPT_REVISIONS})
        )
        connection.getresponse().read()


def anonymous_mib(process: Process) -> int:
    status = dict(
        re.findall(
            r"(\w+):\s+(\d+)", Path(f"/proc/{process.pid}/status").read_text(encoding="ascii")
        )
    )
    return round(int(status["RssAnon"]) / 1024)


def measure(
    words: str, write: Callable[[Iterable[bytes], bool], None], compact: Callable[[], None]
) -> str:
    with Launcher() as launcher:
        process = start(launcher, words, write)
        empty, samples = anonymous_mib(process), []
        for _ in range(ROUNDS):
            write((b"key:%012d" % number for number in range(KEYS)), False)
            samples.append(anonymous_mib(process))
            compact()
        time.sleep(8)
        return (
            f"{empty} MiB empty, {max(samples)} at the peak, "
            f"{anonymous_mib(process)} after the load"
        )


def main() -> None:
    ours, valkey, etcd = commands(sys.argv[1])
    print("diskeyval", measure(ours, set_by_redis, lambda: None), flush=True)
    print(
        "Valkey   ", measure(f"{valkey} --appendonly yes", set_by_redis, lambda: None), flush=True
    )
    print("etcd     ", measure(etcd, set_in_etcd, compact_etcd), flush=True)


if __name__ == "__main__":
    main()
