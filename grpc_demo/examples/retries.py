"""Example: a retry budget bounds the extra load on an unavailable cluster.

Retries amplify an outage: while the cluster has no quorum, 100 calls make about 800 attempts. A
`RetryBudget` that limits retries to 10 % of the calls reduces that to 110. A plain gRPC client gets
such a budget from ``retryThrottling`` in its service config; `clients.service_config.CONFIG` is a
complete one. An overloaded node tells clients how long to wait, in ``grpc-retry-pushback-ms``.

Retry a write only if it is idempotent or deduplicated. `KvClient` sends the session metadata that
kv.proto describes, so servers answer a duplicate with the cached response.
"""

from __future__ import annotations

import asyncio

from splitbrain.grpc_demo.client import CallPolicy, KvClient, RetryBudget
from splitbrain.grpc_demo.examples import PATIENT, leader_of, program
from splitbrain.grpc_demo.local import LocalCluster
from splitbrain.protocols.machines.kv import Put

CALLS = 100
HASTY = CallPolicy(attempt_s=0.3, deadline_s=1.0)


async def attempts(
    cluster: LocalCluster, leader: str, budget: RetryBudget, policy: CallPolicy = HASTY
) -> int:
    """Make `CALLS` concurrent writes and return the number of attempts, including retries."""
    async with KvClient(cluster.addresses, policy=policy, budget=budget) as client:
        client.servers.current = leader
        calls = [client.call(Put("x", number)) for number in range(CALLS)]
        kinds = {outcome.kind for outcome in await asyncio.gather(*calls)}
        print(f"  {CALLS} calls, {client.attempts} attempts, outcomes: {', '.join(sorted(kinds))}")
        return client.attempts


async def show(cluster: LocalCluster) -> None:
    """Print how often clients retry in a healthy cluster and in one that has lost its quorum.

    The cluster without a quorum is tested with a large and with a small retry budget.
    """
    leader = await leader_of(cluster)
    print("three nodes, all up")
    await attempts(cluster, leader, RetryBudget(), PATIENT)
    for node in cluster.nodes:
        if node != leader:
            cluster.crash(node)
    print("one of three nodes up: no quorum, so no call can succeed")
    print("- every call retries until its deadline")
    await attempts(cluster, leader, RetryBudget(ratio=1000, max_tokens=1000))
    print("- retry budget: 0.1 tokens per call, at most 10 tokens")
    persistent = CallPolicy(attempt_s=0.3, deadline_s=60)  # only the budget stops the retries
    await attempts(cluster, leader, RetryBudget(ratio=0.1, max_tokens=10), persistent)


main = program(show)

if __name__ == "__main__":
    main()
