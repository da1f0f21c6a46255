"""Adds elements to a set on the primary of its hash slot, and reads the set."""

import os

from redis import Redis
from redis.exceptions import MovedError

KEY = "b"  # its slot, 3300, is among those that `--cluster create` gives to the first node


def connect(server):
    redis = Redis(server, retry=None)
    try:
        redis.exists(KEY)
    except MovedError as moved:
        redis.close()
        return Redis(moved.host, retry=None)
    return redis


def add(primary, element):
    commands = primary.pipeline(transaction=False).sadd(KEY, element)
    if os.environ["WAIT"] == "1":
        commands.wait(1, 200)  # for one replica, up to 200 ms
    if commands.execute()[1:] == [0]:
        raise TimeoutError("no replica has the element")


def read(primary):
    return primary.smembers(KEY)
