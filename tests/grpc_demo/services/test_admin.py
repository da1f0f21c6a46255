"""The Admin service: network faults, membership, leadership, snapshots and draining."""

from __future__ import annotations

import asyncio

import grpc
import grpc.aio
import pytest

from splitbrain.grpc_demo.client import KvClient
from splitbrain.grpc_demo.local import LocalCluster
from splitbrain.grpc_demo.messages.fault_rules import request_of
from splitbrain.grpc_demo.protos.splitbrain.v1 import admin_pb2, kv_pb2
from splitbrain.grpc_demo.protos.splitbrain.v1.admin_pb2_grpc import AdminStub
from splitbrain.grpc_demo.wire.fault_rules import WireRule
from splitbrain.protocols.client import ok
from splitbrain.protocols.machines.kv import Get, Put
from tests.grpc_demo.clusters import PATIENT, leader_of, refused, service

pytestmark = pytest.mark.slow


async def test_partitioned_leader_is_replaced_and_its_calls_time_out(
    shared: LocalCluster,
) -> None:
    leader = await leader_of(shared)
    address = shared.addresses[leader]
    async with service(address) as keys, service(address, AdminStub) as admin:
        await admin.SetRules(request_of([WireRule(cut=True)]), timeout=10)
        try:
            with pytest.raises(grpc.aio.AioRpcError) as caught:
                put = kv_pb2.PutRequest(key="a", value=kv_pb2.Value(text="x"))
                await keys.Put(put, timeout=0.3)
            assert caught.value.code().name in ("DEADLINE_EXCEEDED", "ABORTED")
            others = {n: a for n, a in shared.addresses.items() if n != leader}
            async with KvClient(others, policy=PATIENT) as client:
                assert (await client.call(Put("a", "majority"))).kind == "ok"
        finally:
            await admin.SetRules(request_of([]), timeout=10)
        cut = (await admin.Status(admin_pb2.StatusRequest(), timeout=10)).counters["wire_cut"]
        assert cut > 0
        # Later tests share this cluster, and expect all nodes to know the leader.
        status = admin_pb2.StatusRequest()
        while (await admin.Status(status, timeout=10)).state["leader"] not in others:
            await asyncio.sleep(0.01)


@pytest.mark.realtime
async def test_membership_transfer_snapshot_and_drain(cluster: LocalCluster) -> None:
    leader = await leader_of(cluster)
    to = next(n for n in cluster.nodes if n != leader)
    async with service(cluster.addresses[leader], AdminStub) as admin:
        taken = await admin.Snapshot(admin_pb2.SnapshotRequest(), timeout=10)
        assert taken.last_index >= 2
        request = admin_pb2.TransferLeadershipRequest(to=to)
        await admin.TransferLeadership(request, timeout=10)
    assert await leader_of(cluster) == to  # a membership change needs a commit in the new term
    third = next(n for n in cluster.nodes if n not in (leader, to))
    address = cluster.addresses[to]
    async with service(address) as keys, service(address, AdminStub) as admin:
        await admin.RemoveServer(admin_pb2.RemoveServerRequest(node=third), timeout=10)
        state = (await admin.Status(admin_pb2.StatusRequest(), timeout=10)).state
        assert state["role"] == "leader"
        assert third not in state["others"]
        await admin.AddServer(admin_pb2.AddServerRequest(node=third), timeout=20)
        await admin.Drain(admin_pb2.DrainRequest(), timeout=10)
        await refused(keys.Get(kv_pb2.GetRequest(key="who"), timeout=10), "UNAVAILABLE")
    async with KvClient(cluster.addresses, policy=PATIENT) as client:
        assert await client.call(Get("who")) == ok("leads")
        assert client.servers.current != to
