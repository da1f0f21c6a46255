"""Describes the faults that a supposition has made to last.

`splitbrain.scenarios.verdict.suppositions` marks them in the plan. So a replay, a shrunk scenario
and an example that was pasted into a test can all say so.
"""

from __future__ import annotations

from collections.abc import Iterable

from splitbrain._runtime.text import join_with_and
from splitbrain.scenarios.runs.fault_entries import name_fault
from splitbrain.sim.faults.describe import describe
from splitbrain.sim.faults.faults import Fault


def _made_to_last(plan: Iterable[Fault]) -> list[Fault]:
    return [fault for fault in plan if fault.supposed and fault.until_us is None]


def describe_supposition(plan: Iterable[Fault]) -> str:
    """Return the sentences with which a supposition's report begins; "" for any other run."""
    if not (faults := _made_to_last(plan)):
        return ""
    which = "this fault was" if len(faults) == 1 else "these faults were"
    return (
        "This is a rerun with permanent faults. In the original run, clients were still waiting "
        f"while a fault that later ended was in force. So {which} made to last, and any later ones "
        f"were left out: {'; '.join(map(describe, faults))}."
    )


def supposing_clause(plan: Iterable[Fault]) -> str:
    """Return the words with which a supposition's violation begins; "" for any other run."""
    names = [name_fault(fault) for fault in _made_to_last(plan)]
    return f"supposing that {join_with_and(names)} had lasted: " if names else ""
