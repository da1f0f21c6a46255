"""The check ``maelstrom``: a workload's safety property, its replies and its availability."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from splitbrain.scenarios.checks.checker_inputs import stable_from
from splitbrain.scenarios.traffic.maelstrom.spec import (
    COUNTERS,
    RECOVERY_US,
    SETS,
    MaelstromTraffic,
)
from splitbrain.sim.check.consistency_models import models_for_history_kind
from splitbrain.sim.check.linearizable import Budget, ModelError, check
from splitbrain.sim.check.result import Ok, Result, Unknown
from splitbrain.sim.check.workloads.final_reads import check_final_counter, check_final_set
from splitbrain.sim.check.workloads.offset_logs import check_offset_logs
from splitbrain.sim.check.workloads.reporting import build_violation
from splitbrain.sim.check.workloads.sets_and_queues import check_unique_ids
from splitbrain.sim.history.from_simulation import history_from_records
from splitbrain.sim.history.operations import TRANSACTION, History, Operation
from splitbrain.sim.programs.maelstrom.client import MALFORMED
from splitbrain.sim.programs.maelstrom.messages import to_json_text
from splitbrain.sim.programs.maelstrom.operations import WORKLOADS
from splitbrain.sim.validation import unknown_name_error

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult

PARAMETERS: Mapping[str, int | float | str | None] = {
    "availability": 0.0,
    "consistency_models": "strict-serializable",
    "steps": 20_000_000,
}
REGISTERS = "cas-register"
_ALIASES = {"strong-serializable": "strict-serializable"}


def parse_consistency_models(value: object) -> str:
    """Validate and normalize a comma-separated list of isolation levels, or raise FieldError."""
    known = models_for_history_kind("transactions")
    names = [_ALIASES.get(name.strip(), name.strip()) for name in str(value).split(",")]
    for name in names:
        if name not in known:
            raise unknown_name_error(name, known, "a consistency model")
    return ",".join(names)


def workload_of(run: RunResult) -> str:
    """Return the name of a run's Maelstrom workload, or "" if it has none."""
    traffic = run.scenario.traffic
    return traffic.maelstrom if isinstance(traffic, MaelstromTraffic) else ""


def history_of(run: RunResult) -> Sequence[Operation]:
    """Return the operations of a Maelstrom run, named by their request types."""
    names = {cls.__name__.lower(): rpc.name for cls, rpc in WORKLOADS[workload_of(run)].items()}
    return [
        o if o.op == names[o.op] else replace(o, op=names[o.op])
        for o in history_from_records(run.history)
    ]


def failure_reason(run: RunResult, operation: Operation) -> str:
    """Return why an operation did not succeed."""
    outcome = run.history[operation.id].outcome
    return "no reply before the run ended" if outcome is None else str(outcome.value)


def is_register_error(o: Operation) -> bool:
    """Return whether a lin-kv result stands for the error 20 or 22, a failure in Maelstrom."""
    return o.kind == "ok" and o.op != "write" and o.result is (False if o.op == "cas" else None)


def check_maelstrom(run: RunResult, parameters: Mapping[str, Any]) -> Result | dict[str, Result]:
    """Check a run of a Maelstrom workload, and return a result per aspect."""
    if not (workload := workload_of(run)):
        return Unknown("expected a Maelstrom workload, such as traffic: {maelstrom: broadcast}")
    history = history_of(run)
    try:
        results = _check_workload(run, history, parameters)
    except ModelError as error:
        results = {workload: Unknown(str(error))}
    results["replies"] = _check_replies(run, history)
    if parameters["availability"]:
        results["availability"] = _check_availability(run, history, parameters["availability"])
    return results


def _check_workload(
    run: RunResult, history: Sequence[Operation], parameters: Mapping[str, Any]
) -> dict[str, Result]:
    workload, budget = workload_of(run), Budget(steps=parameters["steps"])
    if workload.startswith("txn-"):
        models = parameters["consistency_models"].split(",")
        from splitbrain.sim.check.consistency import check_consistency

        return check_consistency(History.of(history, model=TRANSACTION), None, models, budget)
    if workload == "lin-kv":
        if any(spec.id == "linearizable" for spec in run.scenario.checks):
            return {}
        return {workload: check(History.of(history), REGISTERS, budget)}
    if workload == "echo":
        return {workload: _check_echoes(run, history)}
    if workload == "unique-ids":
        return {workload: _check_ids(history)}
    # The deadline follows from the history, so that shrinking cannot move a read before it.
    updates = (o.start for o in history if o.op in ("add", "broadcast", "send"))
    final_from = max([stable_from(run), *updates]) + RECOVERY_US
    if workload in SETS:
        return {workload: check_final_set(history, final_from)}
    checker = check_final_counter if workload in COUNTERS else check_offset_logs
    return {workload: checker(history, final_from)}


def _check_echoes(run: RunResult, history: Sequence[Operation]) -> Result:
    for o in history:
        if o.kind != "ok" and o.end is not None:
            return build_violation(f"no echo: {failure_reason(run, o)}", o)
        if o.kind == "ok" and to_json_text(o.result) != to_json_text(o.value):
            return build_violation(
                f"wrong echo: expected {to_json_text(o.value)}, got {to_json_text(o.result)}", o
            )
    if not history or any(o.end is None for o in history):
        return Unknown("the run ended before an echo was due")
    return Ok(f"all {len(history):,} payloads came back")


def _check_ids(history: Sequence[Operation]) -> Result:
    ids = [replace(o, result="null") if o.result is None else o for o in history if o.kind == "ok"]
    if not ids:
        return Unknown("no id was returned")
    result = check_unique_ids(ids, None)
    return Ok(f"all {len(ids):,} ids are unique") if result is None else result


def _check_replies(run: RunResult, history: Sequence[Operation]) -> Result:
    """Require well-formed replies, and a success for each request type.

    Faults can explain a lack of successes, so that alone is unknown.
    """
    registers = workload_of(run) == "lin-kv"
    answered = [o for o in history if o.kind == "ok"]
    succeeded = frozenset(o.op for o in answered if not (registers and is_register_error(o)))
    failed = [(o, failure_reason(run, o)) for o in history if o.kind != "ok"]
    others = [(o, reason) for o, reason in failed if o.op not in succeeded]
    for o, reason in others:
        if reason.startswith((MALFORMED, "not-supported")):
            return build_violation(f"no valid reply to {o.op}: {reason}", o)
    for o, reason in failed:
        if reason.startswith(MALFORMED):  # the workload's checker never saw this result
            return build_violation(reason, o)
    for (name, reason), _ in Counter((o.op, reason) for o, reason in others).most_common(1):
        faults = "either the faults prevented it, or " * bool(run.plan)
        hint = f"; {faults}the reply lacks in_reply_to, a newline or a flush" * (
            reason == "timeout"
        )
        return Unknown(f"no {name} succeeded ({reason}), which Maelstrom reports as invalid{hint}")
    if not history:
        nodes = (run.cluster.nodes[name].process for name in run.scenario.kinds.servers)
        late = [f"; {n.me} did not finish {n.phase}" for n in nodes if n.phase != "ready"]
        return Unknown(f"no operation was invoked{''.join(late[:3])}")
    names = sorted({o.op for o in answered})
    return Ok(f"each request type succeeded at least once: {', '.join(names)}")


def _check_availability(run: RunResult, history: Sequence[Operation], required: float) -> Result:
    succeeded, total = sum(o.kind == "ok" for o in history), len(history)
    failed = [o for o in history if o.kind != "ok" and o.end is not None]
    text = f"{succeeded:,} of {total:,} operations succeeded"
    if failed and (total - len(failed)) / total < required:
        why = f"{text}; expected {required * 100:g}%. The first that did not: "
        return build_violation(f"unavailable: {why}{failure_reason(run, failed[0])}", failed[0])
    if not total or succeeded / total < required:
        return Unknown(f"{text} before the run ended")
    return Ok(text)
