"""A client that reads and writes a few keys through etcd's JSON gateway.

To test another server, rewrite `put` and `get`.
"""

import asyncio
import itertools
import random
from base64 import b64decode, b64encode

import aiohttp

import splitbrain as sb


async def client(node, server: tuple[str, ...], serializable: bool = False):
    """Record operations for the checker. The scenario supplies all arguments."""
    async with aiohttp.ClientSession(raise_for_status=True) as session:
        for number in itertools.count():
            await asyncio.sleep(random.uniform(0, 0.2))
            host, key = random.choice(server), random.choice("xy")
            if random.random() < 0.5:
                value = f"{node.name}.{number}"  # unique, so that a read identifies its write
                call = put(session, host, key, value)
                await node.record("put", key, value, call=call, timeout=0.5)
            else:
                call = get(session, host, key, serializable)
                await node.record("get", key, call=call, timeout=0.5)


async def put(session, host, key, value):
    # A timeout or an error is recorded as indeterminate, because the write may still take effect.
    # Never retry a write: it could take effect twice. aiohttp does not retry a POST.
    try:
        await post(session, host, "put", key=encode(key), value=encode(value))
    except aiohttp.ClientConnectorError:
        return sb.fail("no connection")  # nothing was sent, so it certainly had no effect


async def get(session, host, key, serializable):
    reply = await post(session, host, "range", key=encode(key), serializable=serializable)
    return b64decode(reply["kvs"][0]["value"]).decode() if "kvs" in reply else None


async def post(session, host, method, **body):
    async with session.post(f"http://{host}:2379/v3/kv/{method}", json=body) as response:
        return await response.json()


def encode(text):
    return b64encode(text.encode()).decode()
