"""The nodes' states before their first step, to which a trace's deltas apply."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any

from splitbrain.protocols.canonical import to_json_data
from splitbrain.protocols.step import (
    durable_state,
    field_names,
    flatten_snapshot,
    recovered,
    snapshot,
)
from splitbrain.sim.cluster.twins import SUFFIX
from splitbrain.sim.faults.plan import serialize_plan

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult


def initial_states(run: RunResult) -> dict[str, Any]:
    """Return each node's initial state as ``{"fields": {name: value}, "durable": [names]}``.

    This includes clients and twins. It is the input of `splitbrain.sim.trace.replay.StateReplay`.
    """
    processes = {name: recovered(node.process, {}) for name, node in run.cluster.nodes.items()}
    # A restart can change a node's parameters, so the scenario's own nodes are made anew.
    make = run.scenario.maker()
    processes.update((name, make(name)) for name in run.scenario.nodes)
    return process_states(processes, serialize_plan(run.plan))


def process_states(
    processes: Mapping[str, Any], plan: Iterable[Mapping[str, Any]]
) -> dict[str, Any]:
    """Return the states of processes that have not started, and of their twins in ``plan``."""
    found = {name: _state(process) for name, process in processes.items()}
    for fault in plan:
        twinned = fault.get("twin", ())
        for name in (twinned,) if isinstance(twinned, str) else twinned:
            found[name + SUFFIX] = found[name]
    return found


def _state(process: Any) -> dict[str, Any]:
    values = flatten_snapshot(process, snapshot(process))
    fields = dict(zip(field_names(process), map(to_json_data, values), strict=True))
    return {"fields": fields, "durable": list(durable_state(process))}
