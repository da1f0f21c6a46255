"""Run simloop's asyncio Raft under the common fault plan, on simloop and on splitbrain.

``examples/raft`` of a simloop checkout and its ``tests`` folder must be on ``sys.path``.
"""

from __future__ import annotations

import asyncio
from collections import deque
from functools import cache
from random import Random
from typing import Any, ClassVar

import simloop
from checks import check_invariants
from raft import wire
from raft.node import PORT, RaftNode
from raft.storage import MemoryStorage

import splitbrain as sb
from benchmarks.peers.raft_faults import (
    DURATION_MS,
    LATENCY_MS,
    SERVERS,
    WRITES_MS,
    environment,
    fault_plan,
)

CLIENT = "n6"


class RaftCluster:
    """The servers and the client, independent of the simulator."""

    current: ClassVar[RaftCluster]  # a scenario cannot hold a closure

    def __init__(self, seed: int) -> None:
        self.rng = Random(seed)
        self.disks = {name: MemoryStorage() for name in SERVERS}
        self.nodes: dict[str, RaftNode] = {}
        self.events: list[Any] = []
        self.messages = 0

    async def serve(self, name: str) -> None:
        peers = [other for other in SERVERS if other != name]
        self.nodes[name] = RaftNode(name, peers, self.disks[name], rng=self.rng, events=self.events)
        await self.nodes[name].run()

    async def write(self) -> None:
        """Submit each write to the servers in turn until one has applied it."""
        loop, servers = asyncio.get_running_loop(), deque(SERVERS)
        start = loop.time()
        for at in WRITES_MS:
            await asyncio.sleep(start + at / 1000 - loop.time())
            while not await self._commit(servers[0], str(at)):
                servers.rotate(-1)

    async def _commit(self, server: str, command: str) -> bool:
        reply = await wire.call(server, PORT, {"op": "propose", "command": command}, timeout_s=0.5)
        if reply and reply.get("ok"):  # this Raft replies before it commits
            for _ in range(5):
                await asyncio.sleep(0.1)
                if any(entry.command == command for entry in self.nodes[server].applied):
                    return True
        return False

    def check(self) -> dict[str, int]:
        """Check Raft's safety properties and convergence, and count the work."""
        check_invariants({name: node.log for name, node in self.nodes.items()}, self.events)
        applied, *others = (self.nodes[name].applied for name in SERVERS)
        assert all(other == applied for other in others)
        return {"messages": self.messages, "writes": len({entry.command for entry in applied})}


def _count_messages() -> None:
    """Count the requests and replies that the current cluster receives, as opposed to segments."""
    read = wire.read_message

    async def counted(reader: asyncio.StreamReader) -> Any:
        message = await read(reader)
        RaftCluster.current.messages += 1
        return message

    wire.read_message = counted


_count_messages()  # only once: after each change to a module, splitbrain searches the heap


def on_simloop(seed: int, *, trace: bool = True) -> dict[str, int]:
    """Run one seed. Without ``trace``, skip the hash, as simloop's search does if a seed passes."""
    cluster = RaftCluster.current = RaftCluster(seed)

    async def main() -> None:
        loop: Any = asyncio.get_running_loop()
        net = loop.net
        net.set_defaults(latency=tuple(ms / 1000 for ms in LATENCY_MS))
        for name in SERVERS:
            net.host(name).create_task(cluster.serve(name))
        net.host(CLIENT).create_task(cluster.write())
        for fault in fault_plan(seed):
            await asyncio.sleep(fault.start_ms / 1000 - loop.time())
            if fault.kind == "partition":
                net.partition(*fault.groups(CLIENT))
                await asyncio.sleep(fault.end_ms / 1000 - loop.time())
                net.heal()
            else:
                [name] = fault.nodes
                net.crash(name)
                await asyncio.sleep(fault.end_ms / 1000 - loop.time())
                net.restart(name)
                net.host(name).create_task(cluster.serve(name))
        await asyncio.sleep(DURATION_MS / 1000 - loop.time())
        if trace:
            assert loop.trace_hash()

    failure = simloop.explore(main, [seed])
    assert failure is None, failure
    return cluster.check()


async def boot(node: sb.NodeHandle) -> None:
    cluster = RaftCluster.current
    await (cluster.write() if node.name == CLIENT else cluster.serve(node.name))


@cache
def _load(seed: int) -> sb.Scenario:
    """Load a seed's scenario during the warm-up, since simloop has nothing to parse."""
    parameters = {"crash": "power", "share": ["benchmarks", "raft"]}  # as simloop behaves
    program = {"protocol": boot, "nodes": len(SERVERS) + 1, "parameters": parameters}
    return sb.load(program | environment(seed, CLIENT))


def on_splitbrain(seed: int, *, trace: bool = True) -> dict[str, int]:
    cluster = RaftCluster.current = RaftCluster(seed)
    run = sb.run(_load(seed), seed, trace=trace)
    assert bool(run.digest) == trace
    assert not run.unused
    return cluster.check()
