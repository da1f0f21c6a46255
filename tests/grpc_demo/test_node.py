"""The node executable: ready line, shutdown and exit codes."""

from __future__ import annotations

import asyncio
import json
import shutil
import subprocess
import sys
import time
from importlib.util import find_spec
from pathlib import Path

import pytest

from splitbrain.grpc_demo.client import KvClient
from splitbrain.grpc_demo.config import NodeConfig
from splitbrain.grpc_demo.disk.store import StoreError
from splitbrain.grpc_demo.local import LocalCluster
from splitbrain.grpc_demo.node import Node
from splitbrain.grpc_demo.protos.splitbrain.v1 import admin_pb2
from splitbrain.grpc_demo.protos.splitbrain.v1.admin_pb2_grpc import AdminStub
from splitbrain.protocols.client import ok
from splitbrain.protocols.machines.kv import Get, Put
from tests.grpc_demo.clusters import CALM, PATIENT, leader_of, refused, service
from tests.grpc_demo.conftest import three_nodes

pytestmark = pytest.mark.moderate


def command(*more: str) -> subprocess.CompletedProcess[str]:
    arguments = [sys.executable, "-m", "splitbrain.grpc_demo.node", *more]
    return subprocess.run(arguments, capture_output=True, text=True, timeout=60)


async def test_the_ready_line_names_the_address(shared: LocalCluster) -> None:
    while "\n" not in (shared.directory / "n1.log").read_text():
        await asyncio.sleep(0.01)
    first = (shared.directory / "n1.log").read_text().splitlines()[0]
    assert json.loads(first) == {
        "schema": "splitbrain.node/1",
        "node": "n1",
        "address": shared.addresses["n1"],
    }


@pytest.mark.slow
def test_port_conflict_and_damaged_store_exit_with_3(shared: LocalCluster, tmp_path: Path) -> None:
    base = ["--id", "n1", "--dir", str(tmp_path / "n1")]
    done = command(*base, "--listen", shared.addresses["n1"])
    assert done.returncode == 3
    (tmp_path / "n1" / "META").write_text("{}")
    done = command(*base, "--listen", "127.0.0.1:0")
    assert done.returncode == 3
    assert "META was written with a different configuration: format is None" in done.stderr


async def test_failed_node_rejects_status_requests(tmp_path: Path) -> None:
    """Otherwise a node that is shutting down after a failure would appear healthy."""
    node = Node(NodeConfig("n1", tmp_path / "n1", "127.0.0.1:0", {}))
    await node.start()
    async with service(node.address, AdminStub) as admin:
        await admin.Status(admin_pb2.StatusRequest(), timeout=10)
        node.host.fail(RuntimeError("a handler that never ended"))
        await refused(admin.Status(admin_pb2.StatusRequest(), timeout=10), "UNAVAILABLE")
    await node.stop()


async def test_status_has_a_role_and_a_term_that_are_properties(tmp_path: Path) -> None:
    """A scenario's ``crash: leader`` finds its target there."""
    process = "tests.views.rotating_leader:WithProperties"
    node = Node(NodeConfig("n1", tmp_path / "n1", "127.0.0.1:0", {}, process=process))
    await node.start()
    async with service(node.address, AdminStub) as admin:
        status = await admin.Status(admin_pb2.StatusRequest(), timeout=10)
    await node.stop()
    assert (status.state["role"], status.state["view"]) == ("leader", "0")


@pytest.mark.slow
async def test_sigterm_transfers_leadership_and_exits_with_0(cluster: LocalCluster) -> None:
    leader = await leader_of(cluster)
    assert await asyncio.to_thread(cluster.stop, leader) == 0
    async with KvClient(cluster.addresses, policy=PATIENT) as client:
        assert await client.call(Get("who")) == ok("leads")


@pytest.mark.skipif(not find_spec("uvloop"), reason="needs uvloop")
async def test_nodes_run_on_uvloop(tmp_path: Path) -> None:
    """Elections, replication and timers that move, on another event loop."""
    with LocalCluster(tmp_path, parameters=CALM, patience_s=60, more=("--uvloop",)) as cluster:
        async with KvClient(cluster.addresses, policy=PATIENT) as client:
            assert await client.call(Put("first", 0)) == ok(None)  # somebody leads
            puts = await asyncio.gather(*(client.call(Put(f"k{n}", n)) for n in range(200)))
            assert set(puts) == {ok(None)}
            cluster.crash(client.servers.current)
            assert await client.call(Get("k7")) == ok(7)


@pytest.mark.slow
async def test_node_with_lost_state_refuses_to_start(tmp_path: Path) -> None:
    """Otherwise it could vote before the peer that knows of the data loss rejects it."""
    first = Node(NodeConfig("n1", tmp_path / "n1", "127.0.0.1:0", {"n2": "127.0.0.1:1"}))
    await first.start()
    first.storages.register("n2", "the folder that it had", 9)
    second = Node(NodeConfig("n2", tmp_path / "n2", "127.0.0.1:0", {"n1": first.address}))
    try:
        with pytest.raises(StoreError, match="n1 reports: n2 has lost durable state"):
            await second.start()
        assert second.host.steps == 0
    finally:
        await asyncio.gather(first.stop(grace_s=0), second.stop(grace_s=0))
    assert (tmp_path / "n2" / "LOST").exists()


@pytest.mark.slow
@pytest.mark.timeout(400)
async def test_a_node_with_a_new_folder_stops(tmp_path: Path) -> None:
    with three_nodes(tmp_path) as cluster:
        await leader_of(cluster)
        cluster.crash("n2")
        shutil.rmtree(tmp_path / "n2")
        cluster.launch("n2")
        until = time.monotonic() + 60
        while not cluster.has_ended("n2"):
            assert time.monotonic() < until
            time.sleep(0.1)
        assert "n2 has lost durable state" in (tmp_path / "n2.log").read_text()
