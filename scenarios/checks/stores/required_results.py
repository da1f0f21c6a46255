"""Rejects a result of None where a bundled state machine returns a value.

The built-in models accept None from an append, for example, because many recorded histories have
no results for updates. `KeyValueStore` returns the new string, though. If a server applies an
``Append`` to that machine and its client gets None, the result was lost on the way.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from splitbrain.protocols.machines import MACHINES, counter, kv, lock
from splitbrain.sim.check.linearizable import MODELS, Call, Model

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult

_UPDATES_WITH_RESULTS: dict[str, tuple[type, ...]] = {
    "kv": (kv.Append, kv.Delete, kv.Cas),
    "lock": (lock.Release,),
    "counter": (counter.Add,),
}
"""By model, the machine's commands that return a value, but for which the model accepts None."""


def model_for_run(run: RunResult, model: Model) -> Model:
    """Return ``model``, made strict if the run's servers keep the bundled machine of its name."""
    commands = _UPDATES_WITH_RESULTS.get(model.name)
    if commands is None or model is not MODELS[model.name]:
        return model
    has_blank_result = any(
        isinstance(record.call, commands)
        and record.outcome is not None
        and record.outcome.kind == "ok"
        and record.outcome.value is None
        for record in run.history
    )
    if not has_blank_result:  # keep the built-in model, for which there are faster checkers
        return model
    nodes = run.cluster.nodes.values()
    states = (getattr(node.process, field) for node in nodes for field in node.spec.fields)
    if any(isinstance(value, MACHINES[model.name]) for value in states):
        return requiring_results(model)
    return model


def requiring_results(model: Model) -> Model:
    """Return a built-in model that accepts None only where its bundled machine returns None."""
    updates = {command.__name__.lower() for command in _UPDATES_WITH_RESULTS.get(model.name, ())}
    expected_result = model.answer
    if not updates or expected_result is None:
        return model

    def step(state: Any, call: Call, result: Any) -> tuple[bool, Any]:
        is_legal, after = model.step(state, call, result)
        if result is None and call.op in updates:  # as from an append to a number
            return is_legal and expected_result(state, call) is None, after
        return is_legal, after

    return replace(model, step=step)
