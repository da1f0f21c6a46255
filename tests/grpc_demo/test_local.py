"""Clusters of processes on loopback: crashes, pauses and recovery, with real calls."""

from __future__ import annotations

import asyncio
import signal
import socket
import sys

import pytest

from splitbrain.grpc_demo.client import KvClient
from splitbrain.grpc_demo.local import LocalCluster, free_ports, reserve_ports
from splitbrain.grpc_demo.recording import replay
from splitbrain.protocols.client import ok
from splitbrain.protocols.machines.kv import Get, Put
from tests.grpc_demo.clusters import PATIENT, leader_of

pytestmark = pytest.mark.moderate


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux reserves ports")
def test_reserved_ports_can_be_bound_but_are_not_assigned() -> None:
    ports = set(reserve_ports(100))
    assert len(ports) == 100
    assert all(ports.isdisjoint(free_ports(100)) for _ in range(20))
    socket.create_server(("127.0.0.1", min(ports))).close()


@pytest.mark.slow
async def test_three_nodes_survive_the_crash_of_their_leader(cluster: LocalCluster) -> None:
    """Elect, put, SIGKILL the leader, go on, recover it, and nothing acknowledged is lost."""
    acknowledged: dict[str, str] = {}

    async def puts(client: KvClient, word: str, count: int) -> None:
        for number in range(count):
            key = f"{word}{number}"
            outcome = await client.call(Put(key, str(number)))
            assert outcome.kind != "fail"
            if outcome.kind == "ok":
                acknowledged[key] = str(number)

    async with KvClient(cluster.addresses, policy=PATIENT) as client:
        await puts(client, "before", 20)
        leader = client.servers.current
        writing = asyncio.create_task(puts(client, "during", 60))
        while len(acknowledged) < 30:
            await asyncio.sleep(0.001)
        await asyncio.to_thread(cluster.crash, leader)
        await writing
        await asyncio.to_thread(cluster.recover, leader)
        await puts(client, "after", 20)
        for node in cluster.nodes:  # twice each, so that every node was without one
            if node != leader:
                await asyncio.to_thread(cluster.crash, node)
                await asyncio.to_thread(cluster.recover, node)
        for key, value in acknowledged.items():
            assert await client.call(Get(key)) == ok(value)
    assert len(acknowledged) > 90
    for node in cluster.nodes:
        assert cluster.stop(node) == 0
        steps, wrong = replay(cluster.directory / f"{node}.steps.jsonl")
        assert wrong == []
        assert steps > 100


@pytest.mark.slow
@pytest.mark.long
async def test_a_paused_leader_is_replaced_and_follows_when_it_wakes(cluster: LocalCluster) -> None:
    leader = await leader_of(cluster)
    cluster.signal(leader, signal.SIGSTOP)
    others = {n: a for n, a in cluster.addresses.items() if n != leader}
    async with KvClient(others, policy=PATIENT) as client:
        assert (await client.call(Put("a", "while it slept"))).kind == "ok"
    cluster.signal(leader, signal.SIGCONT)
    async with KvClient({leader: cluster.addresses[leader]}, policy=PATIENT) as client:
        client.servers._addresses.update(others)
        assert await client.call(Get("a")) == ok("while it slept")
