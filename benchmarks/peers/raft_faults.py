"""A fault plan and workload for five Raft servers that every simulator runs, and our Raft's side.

The links lose nothing, because simloop applies loss and duplication only to datagrams.
"""

from __future__ import annotations

from functools import cache
from random import Random
from typing import Any, NamedTuple

import splitbrain as sb

SERVERS = tuple(f"n{i}" for i in range(1, 6))
LATENCY_MS = (10, 50)
WRITES_MS = range(1000, 10_600, 800)
DURATION_MS = 14_000


class Fault(NamedTuple):
    """A crash of ``nodes``, or a partition between them and the other servers with the client."""

    kind: str
    nodes: list[str]
    start_ms: int
    end_ms: int

    def groups(self, client: str) -> list[list[str]]:
        return [self.nodes, [name for name in (*SERVERS, client) if name not in self.nodes]]


def fault_plan(seed: int) -> list[Fault]:
    """Draw three minority partitions with a brief crash between each two. None overlap."""
    rng = Random(seed)
    plan = []
    for start in (1500, 4500, 7500):
        minority = rng.sample(SERVERS, rng.randint(1, 2))
        plan.append(Fault("partition", minority, start, start + rng.randint(1000, 2500)))
        plan.append(Fault("crash", [rng.choice(SERVERS)], start + 2600, start + 2700))
    return plan[:-1]


def environment(seed: int, client: str) -> dict[str, Any]:
    """Express the links, faults and duration as scenario keys."""
    faults = [
        {
            "at": f"{fault.start_ms}ms",
            "until": f"{fault.end_ms}ms",
            fault.kind: fault.nodes if fault.kind == "crash" else fault.groups(client),
        }
        for fault in fault_plan(seed)
    ]
    link = {"latency": "{}ms..{}ms".format(*LATENCY_MS)}
    return {"link": link, "faults": faults, "duration": f"{DURATION_MS}ms"}


@cache  # a campaign also parses its scenario only once
def _scenario(seed: int) -> sb.Scenario:
    timing = {"election_timeout": "450ms..900ms", "heartbeat": "150ms"}
    extensions = dict.fromkeys(("pre_vote", "check_quorum", "sticky_leader"), False)
    calls = [{"at": f"{at}ms", "client": "c1", "put": ["k1", str(at)]} for at in WRITES_MS]
    return sb.load(
        {
            "protocol": "raft",
            "nodes": len(SERVERS),
            "parameters": timing | extensions,  # as in simloop's Raft
            "traffic": {"clients": 1, "calls": calls},
            "checks": ["replicated-log", {"converged": {"field": "machine"}}],
            **environment(seed, "c1"),
        }
    )


def library_raft(seed: int, *, trace: bool = True) -> dict[str, int]:
    """Run and check the library's Raft, and count its work."""
    run = sb.run(_scenario(seed), seed, trace=trace)
    assert run.passed, run.verdict.why
    assert bool(run.digest) == trace
    writes = sum(call.outcome == sb.ok(None) for call in run.history)
    return {"messages": run.cluster.delivered_count, "writes": writes}
