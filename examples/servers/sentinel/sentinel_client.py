"""Adds elements to a set on the primary that the Sentinels name, and reads the set."""

import os

from redis import Sentinel


def connect(sentinel: tuple[str, ...]):
    options = {"retry": None, "socket_timeout": 0.3}
    return Sentinel([(host, 26379) for host in sentinel], **options).master_for("main")


def add(primary, element):
    commands = primary.pipeline(transaction=False).sadd("set", element)
    if os.environ["WAIT"] == "1":
        commands.wait(1, 200)  # for one replica, up to 200 ms
    if commands.execute()[1:] == [0]:
        raise TimeoutError("no replica has the element")


def read(primary):
    return primary.smembers("set")
