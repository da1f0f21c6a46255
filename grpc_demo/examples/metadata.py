"""Example: a client interceptor adds trace metadata, and server interceptors log it.

The client's interceptor adds the header ``traceparent`` to each call, and the server's interceptors
log it and pass it on. To write your own server interceptor, subclass
`interceptors.base.Interceptor` and wrap ``await behaviour(request, context)`` in its ``around``
method.
"""

from __future__ import annotations

import json
from random import Random
from typing import Any

import grpc.aio

from splitbrain.grpc_demo.channels import CHANNEL_OPTIONS
from splitbrain.grpc_demo.client import TRACEPARENT, new_traceparent
from splitbrain.grpc_demo.examples import leader_and_follower, program
from splitbrain.grpc_demo.local import LocalCluster
from splitbrain.grpc_demo.protos.splitbrain.v1.kv_pb2 import PutRequest, Value
from splitbrain.grpc_demo.protos.splitbrain.v1.kv_pb2_grpc import KVStub
from splitbrain.grpc_demo.services.kv import FORWARD


class TracingInterceptor(grpc.aio.UnaryUnaryClientInterceptor):
    """A client interceptor that adds a trace id and requests forwarding to the leader."""

    async def intercept_unary_unary(self, continuation: Any, details: Any, request: Any) -> Any:
        """Add the trace and forwarding metadata, then continue the call."""
        metadata = details.metadata or grpc.aio.Metadata()
        metadata.add(TRACEPARENT, new_traceparent(Random(1)))
        metadata.add(FORWARD, "1")
        return await continuation(details._replace(metadata=metadata), request)


async def show(cluster: LocalCluster) -> None:
    """Send a put to a follower and print its entries in both nodes' access logs."""
    leader, follower = await leader_and_follower(cluster)
    address = cluster.addresses[follower]
    async with grpc.aio.insecure_channel(
        address, options=CHANNEL_OPTIONS, interceptors=(TracingInterceptor(),)
    ) as channel:
        keys: Any = KVStub(channel)
        await keys.Put(PutRequest(key="x", value=Value(number=1)), timeout=10)
    print(f"access log entries for a put sent to {follower} and forwarded to {leader}:")
    for node in (follower, leader):
        lines = (cluster.directory / f"{node}.log").read_text().splitlines()
        last = [json.loads(line) for line in lines if '"trace":"00-' in line][-1]
        print(f"  {node}  {last['method']}  {last['code']}  {last['trace']}")


main = program(show, "--access-log", "/dev/stderr")  # into the output of each node

if __name__ == "__main__":
    main()
