"""A key-value store in memory, with its clients: the program of the scenario tests."""

import asyncio
import json
import logging
import random
import uuid
from contextlib import closing
from datetime import UTC, datetime

import splitbrain as sb

DATA: dict[str, object] = {}


async def serve(node, port: int = 7000):
    async def handle(reader, writer):
        with closing(writer):
            key, value = json.loads(await reader.readuntil())
            logging.getLogger("store").info("%s at %s", uuid.uuid4(), datetime.now(UTC))
            if value is not None:
                await asyncio.to_thread(DATA.update, {key: value})
            writer.write(json.dumps(DATA.get(key) if value is None else None).encode() + b"\n")

    await asyncio.start_server(handle, node.name, port)
    node.app = DATA


async def request(server, key, value=None, port=7000):
    reader, writer = await asyncio.open_connection(server, port)
    with closing(writer):
        writer.write(json.dumps([key, value]).encode() + b"\n")
        return json.loads(await reader.readuntil())


async def client(node, server: str, port: int = 7000):
    while True:
        await asyncio.sleep(0.05)
        op, value = random.choice([("get", None), ("put", uuid.uuid4().hex[:6])])
        await node.record(op, "x", value, call=request(server, "x", value, port), timeout=0.5)


class Counter(sb.Program):
    """Only n1 accepts commands."""

    applied: int = sb.volatile(0)

    async def main(self, node):
        node.app = []

    async def call(self, node, command):
        if node.name != "n1":
            return sb.fail(sb.NOT_LEADER)
        node.app.append(command)

    def probe(self, app):
        self.applied = len(app)


def stays_empty(state):
    return not state["n1"].app


def applies_once(state):
    commands = state["n1"].app or []
    return len(set(commands)) == len(commands)


SCENARIO = {
    "protocol": {"server": serve, "client": client},
    "nodes": {"server": 1, "client": 2},
    "parameters": {"port": 81},
    "link": {"latency": "1ms..10ms", "loss": "2%"},
    "checks": ["linearizable"],
    "duration": "2s",
}
CRASH = [{"at": "1s", "for": "50ms", "crash": "n1"}]


def digest(seed):
    return sb.run(SCENARIO, seed, faults=CRASH).digest
