"""redis-py with TLS and a user."""

import sys

import redis

client = redis.from_url(f"rediss://web:secret@127.0.0.1:{sys.argv[1]}", ssl_ca_certs="port.pem")
assert client.set("app:k", "v" * 500_000) and client.get("app:k") == b"v" * 500_000
try:
    client.get("other")
    sys.exit("it may not read that")
except redis.exceptions.NoPermissionError:
    print("redis-py works")
