"""The minimum of activity that every check of a history requires: a result that tests the state.

A successful operation counts if the model rejects its result in the initial state, or in a state
that updates acknowledged by then produce. So a read of a written key counts, as does an update that
returns the previous value. A write that always returns the same does not, nor does a read of a key
whose writes all failed: a store that discards everything would answer both correctly. The test asks
only the model's ``step``, so it works for users' models too.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any

from splitbrain.sim.check.consistency_models import MODELS
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.linearizable.model import Call, Model
from splitbrain.sim.check.linearizable.search_input import Task
from splitbrain.sim.check.result import Obligation, Result, Unknown
from splitbrain.sim.history.operations import Operation

COMPLETED = Obligation(
    "completed-operations",
    "successful operations",
    if_none="no operation completed successfully: there is nothing to check",
)
OBSERVED = Obligation(
    "observed-state",
    "results that test the state",
    if_none="no successful operation read an object after a successful write to it, so a lost "
    "write would go unnoticed",
)
_EARLIER_STATES = 8  # how many earlier states of an object a result is tested against


def measure_activity(
    tasks: Sequence[Task], model: Model, history: Iterable[Operation], unit: Obligation = COMPLETED
) -> Evidence:
    """Count the successful ``tasks`` of a history as ``unit``, and those that test the state."""
    completed = sorted((task for task in tasks if task.end is not None), key=lambda t: t.end or 0)
    observed, has_changed = _count_observations(completed, model)
    if not (observed or has_changed) and all(
        o.kind == "ok" or o.op in model.reads for o in history
    ):
        # No update was even attempted, so only the initial state can be tested. An operation
        # counts if the model rejects None as its result, which shows that the result matters.
        observed = sum(_step(model, model.initial, t.call, None)[0] is False for t in completed)
    evidence = Evidence()
    evidence.count(unit, len(completed))
    evidence.count(OBSERVED, observed)
    return evidence


def copy_activity(result: Result) -> Evidence:
    """Start the evidence of another check of the same history with the activity in ``result``."""
    evidence = Evidence()
    for obligation, instances in result.evaluated:
        if obligation.required and obligation.id not in MODELS:  # not a model's own premise
            evidence.count(obligation, instances)
    return evidence


def is_consistent(result: Result | None) -> bool:
    """Return whether a history was shown to satisfy a model, even if no result tested the state."""
    return result is not None and (
        result.verdict == "ok" or result.obligation == OBSERVED or lacks_premise(result)
    )


def lacks_premise(result: Result) -> bool:
    """Return whether a history had enough activity, but no instance of the model's own rule."""
    return isinstance(result, Unknown) and result.vacuous and result.rule in MODELS


def _count_observations(completed: Sequence[Task], model: Model) -> tuple[int, bool]:
    """Count the results that some state rules out, and say whether any state changed."""
    initial = model.initial
    observed = 0
    reached: dict[Any, list[Any]] = {}  # each object's latest states, except the initial one
    # The updates that returned something: (call, result, its object's list in `reached`).
    updates: list[tuple[Call, Any, list[Any]]] = []
    for _, call, result, *_ in completed:
        # Test the result in the initial state, then in its object's latest state, then in `others`.
        legal, after = _step(model, initial, call, result)
        states = reached.setdefault(model.object_accessed_by(call), []) if legal else []
        if states:
            legal, after = _step(model, states[-1], call, result)
        if not legal:
            observed += 1
            continue
        if after != initial and after not in states[-1:]:
            states[:] = [*states[-_EARLIER_STATES:], after]
            # Would the result differ the second time, as an increment's does?
            others = [] if result is None else [after]
            if others and not observed:
                updates.append((call, result, states))
        else:  # an update may have restored this result, which is worth a search until one counts
            others = [] if observed else states[:-1]
        if any(not _step(model, state, call, result)[0] for state in others):
            observed += 1
    # An update's result may be ruled out only by later updates, as a fencing token is.
    if not observed:
        for call, result, states in updates:
            legal, _ = _step(model, states[-1], call, result)
            if not legal:
                observed += 1
    return observed, any(reached.values())


def _step(model: Model, state: Any, call: Call, result: Any) -> tuple[bool | None, Any]:
    """Call ``model.step``. Whether the result is legal is None if the model raises an exception."""
    try:
        legal, after = model.step(state, call, result)
    except Exception:  # a user's model need not expect a state that no linearization reaches
        return None, state
    return bool(legal), after
