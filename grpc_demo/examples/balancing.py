"""Load balancing: three policies, and what each does when one of the nodes is slow.

With ``follower_reads``, every node serves linearizable reads. With ``round_robin``, the slow node
gets a third of the reads, and every reader ends up waiting for it. Least-request balancing prefers
the node with the fewest calls in flight, and sends the slow one only about a tenth. The nodes share
your CPU, so compare their shares of the reads rather than their rates.
"""

from __future__ import annotations

import asyncio
import time
from typing import Any

from splitbrain.grpc_demo.clients.balancing import Balancer, LeastRequest, PickFirst, RoundRobin
from splitbrain.grpc_demo.clients.read_client import ReadClient
from splitbrain.grpc_demo.clients.service_config import Hedging
from splitbrain.grpc_demo.examples import leader_and_follower, program
from splitbrain.grpc_demo.local import LocalCluster
from splitbrain.grpc_demo.protos.splitbrain.v1.admin_pb2 import Rule, SetRulesRequest
from splitbrain.grpc_demo.protos.splitbrain.v1.admin_pb2_grpc import AdminStub

READERS, SECONDS = 12, 2.0


async def read(cluster: LocalCluster, balancer: Balancer) -> None:
    """Run concurrent readers with ``balancer`` and print throughput and reads per node."""
    until = time.perf_counter() + SECONDS
    once = Hedging(1, 1, frozenset())
    async with ReadClient(cluster.addresses, balancer=balancer, hedging=once) as reader:

        async def ask() -> None:
            while time.perf_counter() < until:
                await reader.get("x")

        await asyncio.gather(*(ask() for _ in range(READERS)))
        rate = reader.answered.total() / SECONDS
        shares = ", ".join(f"{node} {count}" for node, count in sorted(reader.answered.items()))
    print(f"  {type(balancer).__name__:<13}{rate:5.0f} reads/s   {shares}")


async def show(cluster: LocalCluster) -> None:
    """Compare the load-balancing policies with equally fast nodes, then with one slow node."""
    print("three equally fast nodes")
    for balancer in (PickFirst(), RoundRobin(), LeastRequest()):
        await read(cluster, balancer)
    _, slow = await leader_and_follower(cluster)
    async with cluster.channel(slow) as channel:  # delay its outgoing messages by 50 ms
        rule = Rule(delay_us_min=50_000, delay_us_max=50_000)
        admin: Any = AdminStub(channel)
        await admin.SetRules(SetRulesRequest(rules=[rule]), timeout=5)
        print(f"{slow} takes 50 ms longer to get a read index from the leader")
        for balancer in (RoundRobin(), LeastRequest()):
            await read(cluster, balancer)


main = program(show)

if __name__ == "__main__":
    main()
