"""Example: pipelining commands on a stream, and flow control with a slow reader.

On a stream, a client can send commands without waiting for the responses. They then share fsyncs,
which raises throughput. If the client reads its responses too slowly, flow control could block the
server's ``await context.write(…)`` indefinitely. A node therefore closes such a stream after 10 s,
with RESOURCE_EXHAUSTED.
"""

from __future__ import annotations

import asyncio
import time
from typing import Any

import grpc.aio

from splitbrain.grpc_demo.client import KvClient
from splitbrain.grpc_demo.clients.session_stream import SessionStream
from splitbrain.grpc_demo.examples import PATIENT, leader_of, program
from splitbrain.grpc_demo.local import LocalCluster
from splitbrain.grpc_demo.protos.splitbrain.v1.kv_pb2 import WatchRequest
from splitbrain.grpc_demo.protos.splitbrain.v1.kv_pb2_grpc import KVStub
from splitbrain.protocols.machines.kv import Put

PUTS = 200


async def rates(cluster: LocalCluster) -> None:
    """Compare the throughput of sequential unary puts and pipelined puts."""
    async with KvClient(cluster.addresses, policy=PATIENT) as client:
        await client.call(Put("x", 0))
        began = time.perf_counter()
        for number in range(PUTS):
            await client.call(Put("x", number))
        print(f"sequential calls:    {PUTS / (time.perf_counter() - began):6.0f} puts/s")
    async with SessionStream(cluster.addresses, policy=PATIENT) as stream:
        await stream.call(Put("x", 0))
        began = time.perf_counter()
        await asyncio.gather(*(stream.call(Put("x", number)) for number in range(PUTS)))
        print(f"on one stream:       {PUTS / (time.perf_counter() - began):6.0f} puts/s")


async def watch(cluster: LocalCluster) -> None:
    """Show that a stalled watcher causes backpressure and is disconnected after 10 s."""
    async with cluster.channel(await leader_of(cluster)) as channel:
        call: Any = KVStub(channel).Watch(WatchRequest(prefix="big/"), timeout=60)
        await call.initial_metadata()
        async with SessionStream(cluster.addresses, policy=PATIENT) as stream:
            puts = [stream.call(Put(f"big/{n}", "x" * 200_000)) for n in range(60)]
            await asyncio.gather(*puts)
        print("60 changes of 200 kB each; their reader sleeps for 12 s")
        await asyncio.sleep(12)
        got = 0
        try:
            while await call.read() is not grpc.aio.EOF:
                got += 1
        except grpc.aio.AioRpcError as error:
            print(
                f"the reader receives {got} changes, then: {error.code().name}, {error.details()}"
            )


async def show(cluster: LocalCluster) -> None:
    """Run the throughput comparison and the slow-reader demonstration."""
    await rates(cluster)
    await watch(cluster)


main = program(show)

if __name__ == "__main__":
    main()
