"""Key change notifications."""

from __future__ import annotations

from types import SimpleNamespace as Stub
from typing import Any

import pytest

from splitbrain.grpc_demo.client import KvClient
from splitbrain.grpc_demo.local import LocalCluster
from splitbrain.grpc_demo.protos.splitbrain.v1 import kv_pb2
from splitbrain.grpc_demo.services.watch import INDEX, Watches
from splitbrain.protocols.api import Log, Map
from splitbrain.protocols.clients.messages import Request
from splitbrain.protocols.machines.kv import Delete, Put
from tests.grpc_demo.clusters import PATIENT, leader_of, service

pytestmark = pytest.mark.moderate


@pytest.mark.slow
async def test_watch_reports_durable_changes(shared: LocalCluster) -> None:
    leader = await leader_of(shared)
    async with service(shared.addresses[leader]) as stub:
        call = stub.Watch(kv_pb2.WatchRequest(prefix="w/"), timeout=60)
        await call.initial_metadata()
        async with KvClient(shared.addresses, policy=PATIENT) as client:
            for command in (Put("w/a", "1"), Put("other", "2"), Put("w/b", 3), Delete("w/a")):
                assert (await client.call(command)).kind == "ok"
        events = [await call.read() for _ in range(3)]
        call.cancel()
        changes = [(event.key, event.HasField("value")) for event in events]
        assert changes == [("w/a", True), ("w/b", True), ("w/a", False)]


@pytest.mark.slow
async def test_watch_resumes_on_every_node(shared: LocalCluster) -> None:
    async with service(shared.addresses[await leader_of(shared)]) as stub:
        call = stub.Watch(kv_pb2.WatchRequest(prefix="r/"), timeout=60)
        start = int((await call.initial_metadata())[INDEX])
        async with KvClient(shared.addresses, policy=PATIENT) as client:
            for key in ("r/seen", "r/missed"):
                assert (await client.call(Put(key, 1))).kind == "ok"
        seen = await call.read()
        call.cancel()
    for address in shared.addresses.values():
        async with service(address) as stub:
            for index, key in ((start, "r/seen"), (seen.resume_index, "r/missed")):
                call = stub.Watch(kv_pb2.WatchRequest(prefix="r/", after_index=index), timeout=60)
                assert (await call.read()).key == key
                call.cancel()


def test_resuming_within_a_batch_reports_a_reverted_change_unless_compacted() -> None:
    commands = Put("a", 1), Delete("a"), Put("b", 2)
    entries = [Stub(command=Request("c", 1, 1, command, 0)) for command in commands]
    process = Stub(log=Log(entries), last_applied=3, machine=Stub(items=Map({"b": 2})))
    host: Any = Stub(process=process, after_steps=[], call_when_durable=lambda call: call())
    watches = Watches(host)
    host.after_steps[0]()
    queue = watches.add("", after=1).queue
    assert [queue.get_nowait() for _ in range(queue.qsize())] == [("a", None, 1), ("b", 2, 3)]
    process.log = Log(entries[2:], first=3)
    with pytest.raises(LookupError, match="compacted beyond index 1"):
        watches.add("", after=1)
