"""An asyncio register that keeps its value only in memory."""

import asyncio
from contextlib import closing


async def serve(node):
    node.app = register = {"value": ""}

    async def handle(reader, writer):
        with closing(writer):
            if value := (await reader.readuntil()).decode().strip():
                register["value"] = value
            writer.write(f"{register['value']}\n".encode())

    await asyncio.start_server(handle, port=7000)


async def request(host, value=""):
    reader, writer = await asyncio.open_connection(host, 7000)
    with closing(writer):
        writer.write(f"{value}\n".encode())
        return (await reader.readuntil()).decode().strip() or None


async def client(node, server: str):
    await asyncio.sleep(0.1)
    await node.record("put", "x", "a", call=request(server, "a"), timeout=1)
    await asyncio.sleep(1)
    await node.record("get", "x", call=request(server), timeout=1)
