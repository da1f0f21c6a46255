"""Recovers a violation from a ``result.json`` that has no explanation.

Such a file does not list the client operations involved, so they are rebuilt from the trace.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from typing import Any

from msgspec import Struct

from splitbrain.protocols.values import Map
from splitbrain.report.explanation.violation.operations import narrow
from splitbrain.report.trace_index import LazyEvents
from splitbrain.scenarios.checks.check_names import CheckName
from splitbrain.scenarios.checks.registry import CHECKS
from splitbrain.scenarios.checks.transactions.commit import TRANSACTIONS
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
    cited = stored.counterexample
    assert cited is not None
    event_ids = tuple(event_id for event_id in cited.event_ids if 0 <= event_id < len(events))
    counterexample = Counterexample(cited.nodes, cited.time_us, event_ids, cited.explanation)
    check = CheckName.parse(stored.check).id
    rules = CHECKS[check].obligations if check in CHECKS else ()
    rule = next((rule for rule in rules if rule.id == stored.rule), Obligation(stored.rule))

    history: list[Operation] = []
    if check in (*models_for_history_kind("operations"), "atomic-transactions", "maelstrom"):
        # A trace has only the JSON form of values, which a user's model may not fit.
        with suppress(ModelError, HistoryError, TypeError, ValueError, KeyError):
            history = _history(events)
            # In case the recheck fails, cite the last node's operation that ended at the violation.
            last_node = cited.nodes[-1] if cited.nodes else None
            ended = [op for op in history if op.end == cited.time_us and op.client == last_node]
            counterexample = replace(counterexample, operations=tuple(ended[-1:]))
            counterexample = _recheck(stored.check, history, counterexample) or counterexample
    # Keep only the first line of the reason. The others quote operations or a program's output.
    first_line, _, _ = without_title(rule, stored.why).partition("\n")
    violation = Evidence().violate(rule, first_line)
    assert isinstance(violation, Violated)
    return replace(violation, counterexample=counterexample), history


def _recheck(check: str, history: list[Operation], stored: Counterexample) -> Counterexample | None:
    """Check the history again. The model is guessed, so only the same violation is accepted."""
    from splitbrain.sim.check.consistency import check_consistency

    failure = None
    if check in ("linearizable", "atomic-transactions", "maelstrom[lin-kv]"):
        model = TRANSACTIONS if check == "atomic-transactions" else None
        transactions = [op for op in history if op.op == "transact"]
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
    rechecked = result.counterexample
    if rechecked.time_us != stored.time_us or set(rechecked.nodes).isdisjoint(stored.nodes):
        return None
    return rechecked if failure is None else narrow(rechecked, failure, history)


def _history(events: LazyEvents) -> list[Operation]:
    history = []
    for traced in trace_operations(events.naming(("operation", "reply"))):
        call = {name: _frozen(part) for name, part in dict(traced.call).items()}
        op, key, value = traced_call_to_op_key_value(call)
        operation = Operation(
            id=traced.id,
            client=traced.client,
            start=traced.start_us,
            end=traced.end_us,
            kind=traced.outcome or "info",
            op=op,
            key=key,
            value=value,
            result=_frozen(traced.value) if traced.outcome == "ok" else None,
        )
        history.append(operation)
    return history


def _frozen(data: Any) -> Any:
    if isinstance(data, dict):
        return Map({key: _frozen(value) for key, value in data.items()})
    return tuple(map(_frozen, data)) if isinstance(data, list) else data
