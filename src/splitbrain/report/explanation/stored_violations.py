"""Recovers a violation from a ``result.json`` that has no explanation.

Such a file does not list the client operations involved, so they are rebuilt from the trace.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from typing import Any

from msgspec import Struct

from splitbrain.protocols.values import Map
from splitbrain.report.explanation.operations import narrow
from splitbrain.report.trace_index import LazyEvents
from splitbrain.scenarios.checks.check_names import CheckName
from splitbrain.scenarios.checks.commit import TRANSACTIONS
from splitbrain.scenarios.checks.registry import CHECKS
from splitbrain.scenarios.traffic.maelstrom.spec import SETS
from splitbrain.sim.check.consistency_models import models_for_history_kind
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.linearizable import Budget, ModelError, analyse_history
from splitbrain.sim.check.result import Counterexample, Obligation, Violated, without_title
from splitbrain.sim.check.workloads.final_reads import check_final_set
from splitbrain.sim.history.errors import HistoryError
from splitbrain.sim.history.from_simulation import traced_call_to_op_key_value
from splitbrain.sim.history.operations import Operation
from splitbrain.sim.trace.replay import trace_operations

_BUDGET = Budget(steps=200_000, explain=50_000)


class _StoredCounterexample(Struct):
    time_us: int
    nodes: tuple[str, ...] = ()
    event_ids: tuple[int, ...] = ()
    explanation: str = ""


class StoredCheck(Struct):
    """An entry of ``checks`` in a ``result.json``."""

    check: str
    why: str = ""
    rule: str = ""
    counterexample: _StoredCounterexample | None = None


def recover_violation(stored: StoredCheck, events: LazyEvents) -> tuple[Violated, list[Operation]]:
    """Rebuild a stored violation, and return it with the client history if it concerns one."""
    at, check = stored.counterexample, CheckName.parse(stored.check).id
    assert at is not None
    known = tuple(n for n in at.event_ids if 0 <= n < len(events))
    shown = Counterexample(at.nodes, at.time_us, known, at.explanation)
    rules = CHECKS[check].obligations if check in CHECKS else ()
    rule = next((one for one in rules if one.id == stored.rule), Obligation(stored.rule))
    history: list[Operation] = []
    if check in (*models_for_history_kind("operations"), "atomic-transactions", "maelstrom"):
        # A trace has only the JSON form of values, which a user's model may not fit.
        with suppress(ModelError, HistoryError, TypeError, ValueError, KeyError):
            history = _history(events)
            # In case the recheck fails, cite the last node's operation that ended at the violation.
            last = [one for one in history if (one.end, one.client) == (at.time_us, *at.nodes[-1:])]
            shown = replace(shown, operations=tuple(last[-1:]))
            shown = _recheck(stored.check, history, shown) or shown
    # Keep only the first line of the reason. The others quote operations or a program's output.
    found = Evidence().violate(rule, without_title(rule, stored.why).partition("\n")[0])
    assert isinstance(found, Violated)
    return replace(found, counterexample=shown), history


def _recheck(check: str, history: list[Operation], stored: Counterexample) -> Counterexample | None:
    """Check the history again. The model is guessed, so only the same violation is accepted."""
    from splitbrain.sim.check.consistency import check_consistency

    failure = None
    if check in ("linearizable", "atomic-transactions", "maelstrom[lin-kv]"):
        model = TRANSACTIONS if check == "atomic-transactions" else None
        transactions = [one for one in history if one.op == "transact"]
        analysis = analyse_history(transactions if model else history, model, _BUDGET)
        result, failure = analysis.result, analysis.failure
    elif check in models_for_history_kind("operations"):
        result = check_consistency(history, None, [check], _BUDGET)[check]
    elif check.removeprefix("maelstrom[").rstrip("]") in SETS and stored.operations:
        result = check_final_set(history, stored.operations[-1].start)
    else:
        return None
    if not isinstance(result, Violated):
        return None
    found = result.counterexample
    if found.time_us != stored.time_us or not {*found.nodes} & {*stored.nodes}:
        return None
    return found if failure is None else narrow(found, failure, history)


def _history(events: LazyEvents) -> list[Operation]:
    history = []
    for one in trace_operations(events.naming(("operation", "reply"))):
        call = traced_call_to_op_key_value(
            {name: _frozen(part) for name, part in dict(one.call).items()}
        )
        kind, result = one.outcome or "info", _frozen(one.value) if one.outcome == "ok" else None
        history.append(Operation(one.id, one.client, one.start_us, one.end_us, kind, *call, result))
    return history


def _frozen(data: Any) -> Any:
    if isinstance(data, dict):
        return Map({key: _frozen(value) for key, value in data.items()})
    return tuple(map(_frozen, data)) if isinstance(data, list) else data
