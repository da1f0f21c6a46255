"""Disk fault injection on a running node."""

from __future__ import annotations

import asyncio

import pytest

from splitbrain.grpc_demo.client import KvClient
from splitbrain.grpc_demo.local import LocalCluster
from splitbrain.grpc_demo.protos.splitbrain.v1 import admin_pb2
from splitbrain.grpc_demo.protos.splitbrain.v1.admin_pb2_grpc import AdminStub
from splitbrain.protocols.client import ok
from splitbrain.protocols.machines.kv import Get, Put
from tests.grpc_demo.clusters import PATIENT, leader_of, service

pytestmark = pytest.mark.slow


async def test_full_disk_stops_the_node_and_keeps_acknowledged_writes(
    cluster: LocalCluster,
) -> None:
    leader = await leader_of(cluster)
    async with service(cluster.addresses[leader], AdminStub) as admin:
        await admin.SetDisk(admin_pb2.SetDiskRequest(full=True), timeout=10)
    async with KvClient(cluster.addresses, policy=PATIENT) as client:
        assert (await client.call(Put("a", "elsewhere"))).kind == "ok"
        child = cluster.running.pop(leader)
        assert await asyncio.to_thread(child.wait, 20) == 3
        await asyncio.to_thread(cluster.recover, leader)
        assert await client.call(Get("a")) == ok("elsewhere")
