"""A service that guards a read-modify-write with redis-py's lock, which is a lease."""

import os
import time
from contextlib import suppress

from redis import Redis
from redis.exceptions import LockNotOwnedError

import splitbrain as sb

FENCING = os.environ["FENCING"] == "1"
SET_IF_NEWEST_TOKEN = """
if redis.call('GET', 'token') ~= ARGV[1] then return false end
return redis.call('SET', 'counter', ARGV[2])
"""


def connect(server):
    return Redis(server, retry=None)


def add(redis, amount):
    lock = redis.lock("lock", timeout=0.3, sleep=0.05)
    lock.acquire()
    try:
        # Take the token before reading: whoever writes after that read has a newer one.
        token = redis.incr("token") if FENCING else None
        value = read(redis) + amount
        time.sleep(0.1)  # the work, which is far shorter than the lease
        if not FENCING:
            redis.set("counter", value)
        elif not redis.eval(SET_IF_NEWEST_TOKEN, 0, token, value):
            return sb.fail("fenced off")
    finally:
        with suppress(LockNotOwnedError):  # too late: the write has been made
            lock.release()


def read(redis):
    return int(redis.get("counter") or 0)
