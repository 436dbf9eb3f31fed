"""Locks, caches, limiters and results of Python libraries, through two nodes."""

import sys
from concurrent.futures import ThreadPoolExecutor

import redis
from celery import Celery
from celery.contrib.testing.worker import start_worker
from django.conf import settings
from django.core.cache import caches
from flask import Flask
from flask_limiter import Limiter

URLS = [f"redis://127.0.0.1:{port}" for port in sys.argv[1:]]


def redis_py_lock() -> None:
    def count(url: str) -> None:
        client = redis.from_url(url)
        for _ in range(20):
            with client.lock("job", timeout=30, sleep=0.005) as lock:
                client.set("count", int(client.get("count") or 0) + 1)
                assert lock.extend(5) and lock.reacquire() and lock.owned()

    with ThreadPoolExecutor() as pool:
        list(pool.map(count, URLS))
    assert redis.from_url(URLS[0]).get("count") == b"60"


def django_redis() -> None:
    places = {"default": f"{URLS[0]}/1", "same": f"{URLS[1]}/1", "other": f"{URLS[1]}/0"}
    settings.configure(
        CACHES={
            name: {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": url}
            for name, url in places.items()
        }
    )
    cache, same, other = (caches[name] for name in places)
    cache.set("k", 1)
    other.set("k", 7)
    assert same.incr("k") == 2
    with cache.lock("job"):
        assert not same.lock("job").acquire(blocking=False)
    assert same.lock("job").acquire(blocking=False)
    cache.clear()
    assert (same.get("k"), other.get("k")) == (None, 7)


def flask_limiter() -> None:
    for strategy in ("fixed-window", "sliding-window-counter"):
        codes: list[int] = []
        for url in URLS:
            app = Flask(__name__)
            Limiter(
                lambda: "user",
                app=app,
                default_limits=["4/hour"],
                storage_uri=url,
                strategy=strategy,
                key_prefix=strategy,
            )
            app.add_url_rule("/", "index", lambda: "hello")
            codes += [app.test_client().get("/").status_code for _ in range(2)]
        assert codes == [200] * 4 + [429] * 2, codes


def celery_results() -> None:
    app = Celery(broker="memory://", backend=URLS[0])

    @app.task
    def add(one: int, other: int) -> int:
        return one + other

    with start_worker(app, perform_ping_check=False):
        result = Celery(backend=URLS[1]).AsyncResult(add.apply_async((2, 3), countdown=0.5).id)
        assert result.get(timeout=30) == 5


def redisson_lock_commands() -> None:
    """Redisson counts how often its owner holds a lock in a hash, and publishes the release."""
    one, two = (redis.from_url(url) for url in URLS[:2])
    take = one.register_script("""
        local lock, owner = KEYS[1], ARGV[1]
        if redis.call('exists', lock) > redis.call('hexists', lock, owner) then
            return redis.call('pttl', lock)
        end
        redis.call('hincrby', lock, owner, 1)
        redis.call('pexpire', lock, 30000)""")
    release = one.register_script("""
        local left = redis.call('hincrby', KEYS[1], ARGV[1], -1)
        if left == 0 then redis.call('del', KEYS[1]) redis.call('PUBLISH', KEYS[2], 0) end
        redis.call('set', KEYS[3], left, 'px', 10000)
        return tonumber(redis.call('get', KEYS[3]))""")
    assert take(["java"], ["a"]) is None and take(["java"], ["a"]) is None
    assert take(["java"], ["b"], client=two) > 0
    waiter = two.pubsub()
    waiter.subscribe("released")
    assert waiter.get_message(timeout=30)["type"] == "subscribe"
    assert [release(["java", "released", "latch"], ["a"]) for _ in range(2)] == [1, 0]
    assert waiter.get_message(timeout=30)["data"] == b"0"
    assert take(["java"], ["b"], client=two) is None


for case in (redis_py_lock, django_redis, flask_limiter, celery_results, redisson_lock_commands):
    case()
    print(case.__name__, "works", file=sys.__stdout__)
