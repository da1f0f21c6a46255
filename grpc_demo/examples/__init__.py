"""Runnable examples of gRPC features on a three-node cluster.

Run one with, for example, ``python -m splitbrain.grpc_demo.examples.deadlines``. Each starts its
own cluster, prints its results and cleans up.
"""

from __future__ import annotations

import asyncio
import tempfile
from collections.abc import Callable, Coroutine
from pathlib import Path
from typing import Any

from splitbrain.grpc_demo.client import CallPolicy, KvClient, RetryBudget
from splitbrain.grpc_demo.local import LocalCluster
from splitbrain.protocols.machines.kv import Put

PARAMETERS = {"election_timeout": "2s..4s", "heartbeat": "100ms", "follower_reads": True}
"""The examples assume a stable leader, so a busy machine must not cause an election."""
PATIENT = CallPolicy(attempt_s=30, deadline_s=60)


def program(
    show: Callable[[LocalCluster], Coroutine[Any, Any, None]], *more: str
) -> Callable[[], int]:
    """Build an example's ``main`` function, which starts three nodes and calls ``show``.

    ``more`` holds extra command-line arguments for the nodes.
    """

    def main() -> int:
        with (
            tempfile.TemporaryDirectory(prefix="splitbrain-") as folder,
            LocalCluster(Path(folder), parameters=PARAMETERS, patience_s=60, more=more) as cluster,
        ):
            asyncio.run(leader_of(cluster))
            asyncio.run(show(cluster))
        return 0

    return main


async def leader_of(cluster: LocalCluster) -> str:
    """Find the leader by executing a write, and return its id."""
    async with KvClient(
        cluster.addresses, policy=PATIENT, budget=RetryBudget(max_tokens=2000)
    ) as client:
        outcome = await client.call(Put("x", "first"))
        if outcome.kind != "ok":
            raise RuntimeError(f"no leader was found: a test write ended with {outcome}")
        return client.servers.current


async def leader_and_follower(cluster: LocalCluster) -> tuple[str, str]:
    """Return the ids of the leader and of one follower."""
    leader = await leader_of(cluster)
    return leader, next(node for node in cluster.nodes if node != leader)
