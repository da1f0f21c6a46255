"""Hedging: when one server is slow to answer a read, ask another one as well.

A paused server neither answers nor returns an error, so a third of the plain reads time out. A
hedged read does not wait for that: `ReadClient` also asks a second server after 50 ms, takes the
first response and cancels the rest. It implements gRPC's ``hedgingPolicy`` itself, because gRPC for
Python lacks it.
"""

from __future__ import annotations

import signal
import time

from splitbrain.grpc_demo.clients.balancing import RoundRobin
from splitbrain.grpc_demo.clients.read_client import ReadClient
from splitbrain.grpc_demo.clients.service_config import Hedging
from splitbrain.grpc_demo.examples import leader_and_follower, program
from splitbrain.grpc_demo.local import LocalCluster

READS = 30


async def read(reader: ReadClient) -> None:
    """Issue sequential reads and print the failure count and latencies."""
    times, failed = [], 0
    for _ in range(READS):
        began = time.perf_counter()
        failed += (await reader.get("x", timeout_s=0.5)).kind != "ok"
        times.append(time.perf_counter() - began)
    times.sort()
    print(
        f"  {READS} reads: {failed} failed; median {times[READS // 2] * 1e3:.0f} ms, "
        f"longest {times[-1] * 1e3:.0f} ms"
    )


async def show(cluster: LocalCluster) -> None:
    """Pause one node and compare reads with and without hedging."""
    _, stopped = await leader_and_follower(cluster)
    policy = Hedging.of()  # from the service config: three attempts, 50 ms apart
    once = Hedging(1, policy.delay_s, policy.not_fatal)
    async with (
        ReadClient(cluster.addresses, balancer=RoundRobin(), hedging=once) as plain,
        ReadClient(cluster.addresses, balancer=RoundRobin(), hedging=policy) as hedged,
    ):
        print("three nodes, all up")
        await read(plain)
        await read(hedged)
        cluster.signal(stopped, signal.SIGSTOP)
        print(f"{stopped} is paused; a third of the reads go there first")
        print("- one attempt each")
        await read(plain)
        print(f"- hedged: try another server after {policy.delay_s * 1000:.0f} ms")
        await read(hedged)
        cluster.signal(stopped, signal.SIGCONT)


main = program(show)

if __name__ == "__main__":
    main()
