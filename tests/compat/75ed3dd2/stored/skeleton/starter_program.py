"""A durable register over TCP, in plain asyncio. Replace it with calls to your own service."""

import asyncio
import itertools
import logging
import os
import random
from contextlib import closing
from pathlib import Path

PORT = 7000
FILE = Path("/data/value")  # each node has its own simulated file system
log = logging.getLogger(__name__)


def store(value, fsync):
    """Replace the file atomically."""
    with open(FILE.with_suffix(".new"), "w") as file:
        file.write(value)
        file.flush()
        if fsync:
            os.fsync(file.fileno())
    os.replace(file.name, FILE)
    directory = os.open(FILE.parent, os.O_RDONLY)
    os.fsync(directory)
    os.close(directory)


async def serve(node, fsync: bool = True):
    """Start a server, at every boot. Arguments after `node` are the scenario's parameters."""
    register = {"value": FILE.read_text() if FILE.exists() else ""}
    node.app = register  # invariants can read this as state["n1"].app
    log.info("recovered %r", register["value"])

    async def handle(reader, writer):
        with closing(writer):
            command, _, value = (await reader.readuntil()).decode().strip().partition(" ")
            if command == "put":
                store(value, fsync)
                register["value"] = value
            writer.write(f"ok {register['value']}\n".encode())

    await asyncio.start_server(handle, port=PORT)


async def request(host, line):
    """Send one command, and return the register's value."""
    reader, writer = await asyncio.open_connection(host, PORT)
    with closing(writer):
        writer.write(f"{line}\n".encode())
        return (await reader.readuntil()).decode().removeprefix("ok").strip() or None


async def client(node, server: str):
    """Call the server, and record each operation for the linearizability checker."""
    for number in itertools.count():
        await asyncio.sleep(random.uniform(0.05, 0.3))
        if random.random() < 0.5:
            await node.record("get", "x", call=request(server, "get"), timeout=0.3)
        else:
            value = f"{node.name}.{number}"
            await node.record("put", "x", value, call=request(server, f"put {value}"), timeout=0.3)
