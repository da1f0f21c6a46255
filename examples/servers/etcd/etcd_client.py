"""The operations of a test of etcd, through its JSON gateway. For another server, rewrite them."""

import os
from base64 import b64decode, b64encode

import aiohttp


def connect(server):
    # Never retry a write: it could take effect twice. aiohttp does not retry a POST.
    return aiohttp.ClientSession(f"http://{server}:2379", raise_for_status=True)


async def put(session, key, value):
    await post(session, "put", key=encode(key), value=encode(value))


async def get(session, key):
    serializable = os.environ.get("SERIALIZABLE") == "1"
    reply = await post(session, "range", key=encode(key), serializable=serializable)
    return b64decode(reply["kvs"][0]["value"]) if "kvs" in reply else None


async def post(session, method, **body):
    async with session.post(f"/v3/kv/{method}", json=body) as response:
        return await response.json()


def encode(text):
    return b64encode(text.encode()).decode()
