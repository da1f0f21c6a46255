"""Example: health checks and draining let a node shut down without failing any call.

On SIGTERM a node reports NOT_SERVING, rejects new calls as safe to retry, transfers leadership and
finishes in-flight calls. A client with ``healthCheckConfig`` and retries sees no failure.
"""

from __future__ import annotations

import asyncio
import signal
from typing import Any

import grpc.aio
from grpc_health.v1 import health_pb2, health_pb2_grpc

from splitbrain.grpc_demo.channels import CHANNEL_OPTIONS
from splitbrain.grpc_demo.clients.service_config import all_of, options
from splitbrain.grpc_demo.examples import leader_of, program
from splitbrain.grpc_demo.local import LocalCluster
from splitbrain.grpc_demo.protos.splitbrain.v1.kv_pb2 import PutRequest, Value
from splitbrain.grpc_demo.protos.splitbrain.v1.kv_pb2_grpc import KVStub
from splitbrain.grpc_demo.services.kv import FORWARD


async def put_until(stop: asyncio.Event, cluster: LocalCluster) -> int:
    """Write through the healthy nodes round-robin until ``stop``; return the number of writes.

    Calls carry session sequence numbers, so gRPC can retry them safely.

    Raises:
        AioRpcError: If a call fails.
    """
    count = 0
    session = {"client": "example", "session": "1", "acked": "0"}
    target, more = all_of(cluster.addresses), (*CHANNEL_OPTIONS, *options())
    async with grpc.aio.insecure_channel(target, options=more) as channel:
        keys: Any = KVStub(channel)
        while not stop.is_set():
            request = PutRequest(key="x", value=Value(number=count))
            count += 1
            numbered = {**session, "sequence": str(count)}
            sent = [(f"splitbrain-{name}", value) for name, value in numbered.items()]
            await keys.Put(request, timeout=20, metadata=(*sent, (FORWARD, "1")))
    return count


async def show(cluster: LocalCluster) -> None:
    """Stop the leader gracefully while a client writes continuously."""
    leader, stop = await leader_of(cluster), asyncio.Event()
    putting = asyncio.create_task(put_until(stop, cluster))
    async with cluster.channel(leader) as channel:
        health: Any = health_pb2_grpc.HealthStub(channel)
        watch = health.Watch(health_pb2.HealthCheckRequest(service="splitbrain.v1.KV"), timeout=60)
        names = health_pb2.HealthCheckResponse.ServingStatus
        print(f"{leader} leads and is {names.Name((await watch.read()).status)}")
        await asyncio.sleep(1)
        cluster.signal(leader, signal.SIGTERM)
        print(f"SIGTERM: {names.Name((await watch.read()).status)}")
    code = await asyncio.to_thread(cluster.running.pop(leader).wait, 30)
    print(f"{leader} exited with status {code}; {await leader_of(cluster)} leads")
    await asyncio.sleep(1)
    stop.set()
    print(f"{await putting} sequential puts ran during the shutdown; none failed")


main = program(show)

if __name__ == "__main__":
    main()
