"""Example: deadlines and cancellation propagate from the caller to every node involved.

Give every call a ``timeout``; the server's default is 30 s. When a follower forwards a call to the
leader, it passes on the remaining deadline and any cancellation. Neither a deadline nor a
cancellation undoes a write: the example's put of x times out, and commits later. Its put of y is
cancelled, and may or may not commit. Clients must handle this indeterminate outcome
(``Outcome.kind == "info"``).
"""

from __future__ import annotations

import asyncio
import time
from typing import Any

import grpc.aio

from splitbrain.grpc_demo.examples import leader_and_follower, program
from splitbrain.grpc_demo.local import LocalCluster
from splitbrain.grpc_demo.protos.splitbrain.v1.admin_pb2 import SetDiskRequest, StatusRequest
from splitbrain.grpc_demo.protos.splitbrain.v1.admin_pb2_grpc import AdminStub
from splitbrain.grpc_demo.protos.splitbrain.v1.kv_pb2 import GetRequest, PutRequest, Value
from splitbrain.grpc_demo.protos.splitbrain.v1.kv_pb2_grpc import KVStub
from splitbrain.grpc_demo.services.kv import FORWARD


async def calls_in_flight(admin: Any) -> int:
    """Return the number of calls in flight at a node."""
    status = await admin.Status(StatusRequest(), timeout=5)
    return int(status.counters["calls_under_way"])


async def wait_for_calls(admin: Any, count: int) -> int:
    """Wait up to 10 s for ``count`` calls to be in flight at a node; return the actual number."""
    until = time.monotonic() + 10
    while (actual := await calls_in_flight(admin)) != count and time.monotonic() < until:
        await asyncio.sleep(0.01)
    return actual


def put(keys: Any, key: str, text: str, *, timeout: float) -> Any:
    """Start a put that a follower may forward to the leader, and return the call."""
    request = PutRequest(key=key, value=Value(text=text))
    return keys.Put(request, timeout=timeout, metadata=((FORWARD, "1"),))


async def show(cluster: LocalCluster) -> None:
    """Slow down the leader's disk, then let one call exceed its deadline and cancel another."""
    leader, follower = await leader_and_follower(cluster)
    async with cluster.channel(leader) as near, cluster.channel(follower) as far:
        admin: Any = AdminStub(near)
        keys: Any = KVStub(far)
        # Connect first, so that the deadline is not spent on connecting.
        for key in ("x", "y"):
            await put(keys, key, "old", timeout=10)
        print("x and y are 'old'")
        await admin.SetDisk(SetDiskRequest(sync_delay_us=1_200_000), timeout=5)

        # The follower forwards the call to the leader with the remaining deadline.
        began = time.perf_counter()
        call = put(keys, "x", "timed out", timeout=0.5)
        print(f"{leader}'s disk takes 1.2 s; calls waiting there: {await wait_for_calls(admin, 1)}")
        try:
            await call
        except grpc.aio.AioRpcError as error:
            elapsed_s = time.perf_counter() - began
            print(f"put x = 'timed out': {error.code().name} after {elapsed_s:.2f} s")
        print(f"calls waiting at {leader} now: {await wait_for_calls(admin, 0)}")

        call = put(keys, "y", "cancelled", timeout=30)
        await wait_for_calls(admin, 1)
        call.cancel()
        waiting = await wait_for_calls(admin, 0)
        print(f"put y = 'cancelled': cancelled: {call.cancelled()}; waiting at {leader}: {waiting}")

        # A deadline ends the waiting, not the work: the put of x was in the log by then.
        await admin.SetDisk(SetDiskRequest(), timeout=5)
        await asyncio.sleep(1)
        for key in ("x", "y"):
            answer = await keys.Get(GetRequest(key=key), timeout=10, metadata=((FORWARD, "1"),))
            print(f"a second later {key} is {answer.value.text!r}")


main = program(show)

if __name__ == "__main__":
    main()
