"""Selects a history's workload checker and applies it to each key."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from math import inf
from typing import Any

from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.linearizable import MODELS, Model, select_model
from splitbrain.sim.check.linearizable.activity import COMPLETED, OBSERVED
from splitbrain.sim.check.linearizable.input_ambiguity import (
    downgrade_if_ambiguous,
    downgrade_if_padding_matters,
)
from splitbrain.sim.check.linearizable.strict_booleans import to_strict_booleans
from splitbrain.sim.check.result import Obligation, Result
from splitbrain.sim.check.workloads.counters_and_banks import check_bank, check_counter
from splitbrain.sim.check.workloads.registry import WORKLOADS
from splitbrain.sim.check.workloads.reporting import (
    Finding,
    end_time_or_start,
    invalid_operation_error,
)
from splitbrain.sim.check.workloads.sets_and_queues import check_queue, check_set, check_unique_ids
from splitbrain.sim.history.operations import History, Operation, stable_repr

_CHECKERS: Mapping[str, Callable[[Sequence[Operation], Any], Finding | str | None]] = {
    "set": check_set,
    "counter": check_counter,
    "bank": check_bank,
    "bank-total": partial(check_bank, overdrafts=True),
    "total-queue": check_queue,
    "unique-ids": check_unique_ids,
}
"""Each takes one key's non-failed operations, by start, and its initial value.

It returns a violation, or why it cannot decide, or None if the invariant holds.
"""


def detect_model_free_workload(history: History, model: Model | str | None) -> str | None:
    """Return the name of the Jepsen workload whose checker must be used for this history.

    This applies to histories, such as bank transfers, that have no data-type model for checking
    linearizability. Return None for all other histories.
    """
    if isinstance(model, Model):
        return None
    model = model or history.model
    if model in WORKLOADS and model not in MODELS:
        return model
    ops = frozenset(history.names())
    if model in ("", "queue") and any(o.op == "drain" and o.kind != "fail" for o in history):
        return "total-queue"
    if not model and ops == {"generate"}:
        return "unique-ids"
    if not model and ops.issubset(WORKLOADS["bank"].ops):
        is_bank = "transfer" in ops or any(isinstance(o.result, Mapping) for o in history)
        return "bank" if is_bank else None
    return None


def check_workload(history: History, name: str) -> Result:
    """Check a history against the invariant of workload ``name``.

    Sets and queues start empty and counters at 0, unless the history has an initial value.

    Raises:
        ModelError: If an operation does not fit the workload.
    """
    if WORKLOADS[name].model not in MODELS:

        def check_without_model(variant: History) -> Result:
            _, initial_value = variant.initial
            return check_invariant_per_key(variant, name, initial_value)

        result = check_without_model(history)
        return downgrade_if_padding_matters(result, history, check_without_model)

    def check(history: History, model: Model) -> Result:
        return check_invariant_per_key(history, name, model.initial)

    model = select_model(history, WORKLOADS[name].model)
    history = replace(history, unclear=tuple(part for part in history.unclear if part != "initial"))
    return downgrade_if_ambiguous(check(history, model), history, model, check)


def check_invariant_per_key(history: History, name: str, initial: Any) -> Result:
    """Check a workload's invariant separately for each key of the history.

    Unlike `check_workload`, this does not try other interpretations of an ambiguous history file.
    """
    objects = _operations_by_key(history, name)
    evidence = Evidence(COMPLETED, OBSERVED)
    invariant = Obligation(name)
    for key, operations in objects.items():
        outcome = _CHECKERS[name](operations, initial)
        evidence.count(COMPLETED, sum(o.kind == "ok" for o in operations))
        evidence.count(OBSERVED, _count_observations(operations, name, history))
        subject = name if key is None else f"{name} {stable_repr(key)}"
        if isinstance(outcome, Finding):  # a key is part of what happened, not of the title
            finding = outcome.under(name) if key is None else outcome.under(subject).under("")
            return finding.record(evidence)
        if outcome is not None:
            evidence.undecided(invariant, f"{subject}: {outcome}")
    facts = {"operations": len(history), "objects": len(objects)}
    return evidence.verdict(f"{name}: {WORKLOADS[name].invariant}", facts)


def _count_observations(operations: Sequence[Operation], name: str, history: History) -> int:
    """Count the reads of one key that follow a successful update or show an update's effect."""
    # A workload lists its update first. If it has no other operation, the update also reads.
    update, *others = WORKLOADS[name].ops
    done = [o for o in operations if o.kind == "ok"]
    reads = [o for o in done if o.op in others] if others else done
    since = min((end_time_or_start(o) for o in done if o.op == update), default=inf)
    # A bank starts with money, so a balance shows a transfer only if it has changed.
    has_opening = WORKLOADS[name].model == "bank" and any(o.op == update for o in history)

    def shows_update(read: Operation) -> bool:
        return bool(read.result != reads[0].result if has_opening else read.result)

    return sum(end_time_or_start(read) >= since or shows_update(read) for read in reads)


def _operations_by_key(history: History, name: str) -> dict[Any, list[Operation]]:
    """Group operations by key, omitting failed operations and keys without a successful one."""
    ops = WORKLOADS[name].ops
    objects: dict[Any, list[Operation]] = {}
    for o in sorted(history, key=lambda o: o.start):
        if o.kind == "fail":
            continue
        if o.op not in ops:
            raise invalid_operation_error(
                o, f"an operation of workload {name!r} ({', '.join(ops)})"
            )
        try:
            hash(o.key if WORKLOADS[name].model == "bank" else (o.key, o.value, o.result))
        except TypeError:
            raise invalid_operation_error(
                o, "immutable values such as tuples and frozensets"
            ) from None
        objects.setdefault(to_strict_booleans(o.key), []).append(o)
    return {key: own for key, own in objects.items() if any(o.kind == "ok" for o in own)}
