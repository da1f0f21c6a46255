"""Growth: the five core protocols under partitions, with ten times the nodes or the partitions.

The runs are recorded and checked. A cost per event that rises reveals work that is not linear.
"""

from __future__ import annotations

import time
from functools import partial
from typing import Any

import splitbrain as sb
from benchmarks import Measurement, interleaved

PROTOCOLS = ("heartbeat", "phi-accrual", "gossip", "raft", "two-phase-commit")
MAX_COST_RATIO = 2
_PARTITIONS = 2


def _scenario(protocol: str, node_factor: int, fault_factor: int) -> sb.Scenario:
    """Scale a protocol's demo. Its partitions fill half of the first half of the run."""
    demo = sb.load(f"demo-{protocol}")
    nodes, partitions = len(demo.nodes) * node_factor, _PARTITIONS * fault_factor
    period_us = demo.duration_us // 2 // partitions
    faults = [
        {"at": f"{at_us}us", "for": f"{period_us // 2}us", "partition": {"minority": "n1"}}
        for at_us in range(period_us // 2, partitions * period_us, period_us)
    ]
    raw: dict[str, Any] = {**demo.raw, "nodes": nodes, "faults": faults}
    if protocol == "two-phase-commit":  # only the nodes that store a written key take part
        writes = {f"n{number}/x": 1 for number in range(2, nodes + 1)}
        raw["workload"] = [{**call, "with": {"write": writes}} for call in raw["workload"]]
    return sb.load(raw)


def _cost_us(scenario: sb.Scenario) -> float:
    """Return the CPU time per event of the trace."""
    began = time.process_time()
    result = sb.run(scenario, 1)
    spent_s = time.process_time() - began
    assert result.cluster.recorder is not None
    return 1e6 * spent_s / result.cluster.recorder.next_id


def _measure(protocol: str, factor: int, repeats: int) -> list[Measurement]:
    factors = {"demo": (1, 1), "nodes": (factor, 1), "partitions": (1, factor)}
    scenarios = {name: _scenario(protocol, *both) for name, both in factors.items()}
    _cost_us(scenarios["demo"])  # warm-up
    jobs = {name: partial(_cost_us, scenario) for name, scenario in scenarios.items()}
    costs = interleaved(jobs, repeats)
    return [
        Measurement(
            f"{protocol}, {factor} times the {what}",
            costs[what],
            "µs/event",
            ratio=costs[what] / costs["demo"],
            to="the demo's size",
            target=f"≤ {MAX_COST_RATIO}",
            ok=costs[what] <= MAX_COST_RATIO * costs["demo"],
        )
        for what in ("nodes", "partitions")
    ]


def run(smoke: bool) -> list[Measurement]:
    """Measure how the cost per event changes with the number of nodes and of partitions."""
    if smoke:
        return _measure("two-phase-commit", 2, 1)
    return [row for protocol in PROTOCOLS for row in _measure(protocol, 10, 3)]
