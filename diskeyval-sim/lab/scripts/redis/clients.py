"""Uses two nodes of one cluster through redis-py: `pip install redis`, then `clients.py PORT PORT`.

Changes keys that begin with `py:`.
"""

import sys
from typing import Any

import redis

first, second = (int(port) for port in sys.argv[1:3])
for protocol in (2, 3):
    one = redis.Redis(port=first, protocol=protocol, decode_responses=True)
    two = redis.Redis(port=second, protocol=protocol, decode_responses=True)
    for key in one.scan_iter("py:*"):
        one.delete(key)

    assert one.set("py:a", "1", ex=100) and two.get("py:a") == "1"
    assert 98 <= two.ttl("py:a") <= 100
    assert one.incr("py:a", 4) == 5
    assert one.mget("py:a", "py:none") == ["5", None]
    assert one.set("py:bytes", bytes(range(128))) and two.strlen("py:bytes") == 128

    transaction = one.pipeline()
    assert transaction.set("py:b", "2").incr("py:b").get("py:b").execute() == [True, 3, "3"]
    pipeline = one.pipeline(transaction=False)
    for number in range(100):
        pipeline.set(f"py:{number}", number)
    assert all(pipeline.execute())
    assert sorted(one.scan_iter("py:*", count=7)) == sorted(two.keys("py:*"))

    def increment(pipe: Any) -> None:
        value = int(pipe.get("py:b"))
        pipe.multi()
        pipe.set("py:b", value + 1)

    assert one.transaction(increment, "py:b") == [True] and two.get("py:b") == "4"

    messages = one.pubsub()
    messages.psubscribe("__keyspace@0__:py:*")
    assert messages.get_message(timeout=5)["type"] == "psubscribe"
    two.set("py:told", "1")
    assert messages.get_message(timeout=5)["data"] == "set"
    messages.close()

    assert one.info()["redis_mode"] == "standalone"
    assert one.config_get("save") == {"save": ""}
    try:
        one.lpush("py:list", 1)
        sys.exit("there are no lists")
    except redis.ResponseError as error:
        assert "unknown command" in str(error)

print(f"redis-py {redis.__version__}: all is well")
