"""Writes and reads znodes with kazoo. As a script, it creates them on the given server."""

import os
import sys

from kazoo.client import KazooClient


def connect(server):
    zk = KazooClient(server, connection_retry={"max_tries": 0})
    zk.start(timeout=1)
    return zk


def put(zk, key, value):
    zk.set(f"/{key}", value.encode())


def get(zk, key):
    if os.environ["SYNC"] == "1":
        zk.sync(f"/{key}")
    return zk.get(f"/{key}")[0] or None


if __name__ == "__main__":
    zk = connect(sys.argv[1])
    for key in ("k1", "k2"):
        zk.create(f"/{key}")
    zk.stop()
