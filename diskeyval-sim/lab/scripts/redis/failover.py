"""redis-py goes on at another node when its own is killed, frozen or cut off."""

import sys
import time
from contextlib import suppress

from redis.exceptions import RedisError
from redis.sentinel import Sentinel

nodes = [("127.0.0.1", int(port)) for port in sys.argv[1:]]
store = Sentinel(nodes, socket_timeout=2).master_for("diskeyval")


def serving_port() -> int:
    while True:
        with suppress(RedisError):
            store.set("k", "v")
            return int(store.info("server")["tcp_port"])
        time.sleep(0.1)


for fault in "kill", "freeze", "cut":
    port = serving_port()
    input(f"{fault} {port}\n")
    assert serving_port() != port
    input("went-on redis-py\n")
