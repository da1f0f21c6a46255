"""Hypothesis strategies for property-based testing: fault plans, workloads and scenarios.

    from hypothesis import given
    from splitbrain.sim.testing import fault_plans, scenarios
    from splitbrain.testing.assertions import check

    @given(scenarios("raft", nodes=3, checks=["replicated-log"], duration="10s"))
    def test_raft_is_safe(scenario):
        check(scenario)

The strategies generate explicit faults and operations instead of a seed, so Hypothesis can shrink a
failure to a short, readable plan. Requires the ``hypothesis`` package.
"""

from __future__ import annotations

from splitbrain.sim.testing.fault_strategies import FAULT_WORDS, fault_plans
from splitbrain.sim.testing.stateful import ClusterMachine, step_invariant
from splitbrain.sim.testing.strategies import networks, scenarios, workloads

__all__ = [
    "FAULT_WORDS",
    "ClusterMachine",
    "fault_plans",
    "networks",
    "scenarios",
    "step_invariant",
    "workloads",
]
