"""redis-py goes on when its node is killed."""

import sys

from redis.backoff import ConstantBackoff
from redis.retry import Retry
from redis.sentinel import Sentinel

sentinel = Sentinel([("127.0.0.1", int(port)) for port in sys.argv[1:]], socket_timeout=5)
client = sentinel.master_for("diskeyval", retry=Retry(ConstantBackoff(0.2), 50))
for kills in range(1, 5):
    input(f"kill {client.info()['tcp_port']}\n")
    assert client.incr("kills") == kills
print("redis-py goes on")
