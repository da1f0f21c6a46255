"""The check ``maelstrom``: a workload's safety property, its replies and its availability."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from splitbrain.scenarios.checks.inputs.checker_inputs import stable_from
from splitbrain.scenarios.checks.maelstrom_workloads.maelstrom_isolation import (
    BETWEEN_LEVELS,
    check_isolation,
)
from splitbrain.scenarios.checks.search_budget import search_budget
from splitbrain.scenarios.traffic.maelstrom.spec import (
    COUNTERS,
    RECOVERY_US,
    SETS,
    MaelstromTraffic,
)
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.linearizable import ModelError, analyse_history
from splitbrain.sim.check.result import Obligation, Result
from splitbrain.sim.check.workloads import final_reads, offset_logs
from splitbrain.sim.check.workloads.final_reads import check_final_counter, check_final_set
from splitbrain.sim.check.workloads.offset_logs import check_offset_logs
from splitbrain.sim.check.workloads.reporting import Finding, build_finding, define_anomaly
from splitbrain.sim.check.workloads.sets_and_queues import DUPLICATE_ID, check_unique_ids
from splitbrain.sim.history.from_simulation import history_from_records
from splitbrain.sim.history.operations import History, Operation
from splitbrain.sim.programs.maelstrom.client import MALFORMED
from splitbrain.sim.programs.maelstrom.messages import to_json_text
from splitbrain.sim.programs.maelstrom.operations import WORKLOADS

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult

REGISTERS = "cas-register"
_NOT_SUPPORTED = "not-supported"

_WORKLOAD = Obligation("workload")
_ECHOES = Obligation("echoes", "echoes", if_none="the run ended before an echo was due")
_NO_ECHO = define_anomaly("no echo", "every echo request is answered", liveness=True)
_WRONG_ECHO = define_anomaly("wrong echo", "an echo returns its payload unchanged")
_IDS = Obligation("returned-ids", "ids", if_none="no id was returned")
_REPLIES = Obligation("replies", "successful replies", if_none="no request succeeded")
NO_VALID_REPLY = define_anomaly("no valid reply")
MALFORMED_REPLY = define_anomaly(MALFORMED)
_AVAILABILITY = Obligation("availability", "operations")
UNAVAILABLE = define_anomaly("unavailable", liveness=True)
OBLIGATIONS = (
    *(_WORKLOAD, _ECHOES, _NO_ECHO, _WRONG_ECHO, _IDS, DUPLICATE_ID, _REPLIES, NO_VALID_REPLY),
    *(MALFORMED_REPLY, _AVAILABILITY, UNAVAILABLE, *final_reads.OBLIGATIONS),
    *(*offset_logs.OBLIGATIONS, BETWEEN_LEVELS),
)
"""What the check can report, besides the rules of linearizability and of the isolation levels."""


def workload_of(run: RunResult) -> str:
    """Return the name of a run's Maelstrom workload, or "" if it has none."""
    traffic = run.scenario.traffic
    return traffic.maelstrom if isinstance(traffic, MaelstromTraffic) else ""


def history_of(run: RunResult) -> Sequence[Operation]:
    """Return the operations of a Maelstrom run, named by their request types."""
    # A history names an operation by its class in lowercase; Maelstrom has a request type for it.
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
    if o.kind != "ok" or o.op == "write":
        return False
    if o.op == "cas":
        return o.result is False
    return o.result is None


def check_maelstrom(run: RunResult, parameters: Mapping[str, Any]) -> Result | dict[str, Result]:
    """Check a run of a Maelstrom workload, and return a result per aspect."""
    if not (workload := workload_of(run)):
        why = "expected a Maelstrom workload, such as traffic: {maelstrom: broadcast}"
        return Evidence().undecided(_WORKLOAD, why)
    history = history_of(run)
    try:
        results = _check_workload(run, history, parameters)
    except ModelError as error:
        results = {workload: Evidence().undecided(_WORKLOAD, str(error))}
    results["replies"] = _check_replies(run, history)
    if parameters["availability"]:
        results["availability"] = _check_availability(run, history, parameters["availability"])
    return results


def _check_workload(
    run: RunResult, history: Sequence[Operation], parameters: Mapping[str, Any]
) -> dict[str, Result]:
    workload = workload_of(run)
    budget = search_budget(run, parameters)
    if workload.startswith("txn-"):
        return check_isolation(history, parameters["consistency_models"].split(","), budget)
    if workload == "lin-kv":
        if any(spec.id == "linearizable" for spec in run.scenario.checks):
            return {}
        analysis = analyse_history(History.of(history), REGISTERS, budget)
        run.attached[f"maelstrom[{workload}]"] = analysis
        return {workload: analysis.result}
    if workload == "echo":
        return {workload: _check_echoes(run, history)}
    if workload == "unique-ids":
        return {workload: _check_ids(history)}
    # The deadline follows from the history, so that shrinking cannot move a read before it.
    updates = (o.start for o in history if o.op in ("add", "broadcast", "send"))
    final_from = max([stable_from(run), *updates]) + RECOVERY_US
    servers = {o.client: run.cluster.nodes[o.client].process.servers[0] for o in history}
    if workload in SETS:
        return {workload: check_final_set(history, final_from, servers)}
    checker = check_final_counter if workload in COUNTERS else check_offset_logs
    return {workload: checker(history, final_from, servers)}


def _check_echoes(run: RunResult, history: Sequence[Operation]) -> Result:
    evidence = Evidence(_ECHOES)
    for echo in history:
        if echo.end is None:
            evidence.undecided(_ECHOES, _ECHOES.if_none)
            continue
        evidence.count(_ECHOES)
        if echo.kind != "ok":
            return build_finding(_NO_ECHO, failure_reason(run, echo), echo).record(evidence)
        got = to_json_text(echo.result)
        sent = to_json_text(echo.value)
        if got != sent:
            return build_finding(_WRONG_ECHO, f"expected {sent}, got {got}", echo).record(evidence)
    return evidence.verdict(f"all {len(history):,} payloads came back")


def _check_ids(history: Sequence[Operation]) -> Result:
    succeeded = [o for o in history if o.kind == "ok"]
    ids = [replace(o, result="null") if o.result is None else o for o in succeeded]
    evidence = Evidence()
    evidence.count(_IDS, len(ids))
    outcome = check_unique_ids(ids, None) if ids else None
    if isinstance(outcome, Finding):
        outcome.record(evidence)
    elif outcome is not None:
        evidence.undecided(DUPLICATE_ID, outcome)
    return evidence.verdict(f"all {len(ids):,} ids are unique")


def _check_replies(run: RunResult, history: Sequence[Operation]) -> Result:
    """Require well-formed replies, and a success for each request type.

    Faults can explain a lack of successes, so that alone is unknown.
    """
    is_lin_kv = workload_of(run) == "lin-kv"
    answered = [o for o in history if o.kind == "ok"]
    succeeded = frozenset(o.op for o in answered if not (is_lin_kv and is_register_error(o)))
    failed = [(o, failure_reason(run, o)) for o in history if o.kind != "ok"]
    never_succeeded = [(o, reason) for o, reason in failed if o.op not in succeeded]
    evidence = Evidence()
    evidence.count(_REPLIES, len(answered))
    for o, reason in never_succeeded:
        error, _ = _split_error(reason)
        if error in (MALFORMED, _NOT_SUPPORTED):
            title = f"{NO_VALID_REPLY.title} to {o.op}"
            rule = NO_VALID_REPLY._replace(title=title, kind=title)
            return build_finding(rule, reason, o).record(evidence)
    for o, reason in failed:
        error, text = _split_error(reason)
        if error == MALFORMED:  # the workload's checker never saw this result
            return build_finding(MALFORMED_REPLY, text, o).record(evidence)
    if never_succeeded:
        counts = Counter((o.op, reason) for o, reason in never_succeeded)
        (name, reason), _ = counts.most_common(1)[0]
        why = f"no {name} succeeded ({reason}), which Maelstrom reports as invalid"
        if reason == "timeout":
            faults = "either the faults prevented it, or " if run.plan else ""
            why += f"; {faults}the reply lacks in_reply_to, a newline or a flush"
        evidence.undecided(_REPLIES, why)
    if not history:
        nodes = (run.cluster.nodes[name].process for name in run.scenario.kinds.servers)
        late = [f"; {n.me} did not finish {n.phase}" for n in nodes if n.phase != "ready"]
        return evidence.lacks(_REPLIES, f"no operation was invoked{''.join(late[:3])}")
    names = sorted({o.op for o in answered})
    return evidence.verdict(f"each request type succeeded at least once: {', '.join(names)}")


def _split_error(reason: str) -> tuple[str, str]:
    """Split the value of an unsuccessful outcome into the error's name and the node's text."""
    name, _, text = reason.partition(": ")
    return name, text


def _check_availability(run: RunResult, history: Sequence[Operation], required: float) -> Result:
    succeeded = sum(o.kind == "ok" for o in history)
    total = len(history)
    failed = [o for o in history if o.kind != "ok" and o.end is not None]
    text = f"{succeeded:,} of {total:,} operations succeeded"
    evidence = Evidence()
    evidence.count(_AVAILABILITY, total)
    # Operations that are still pending count as successes for a violation, but not for a pass.
    if failed and (total - len(failed)) / total < required:
        why = f"{text}; expected {required * 100:g}%. The first that did not: "
        why += failure_reason(run, failed[0])
        return build_finding(UNAVAILABLE, why, failed[0]).record(evidence)
    if not total or succeeded / total < required:
        evidence.undecided(_AVAILABILITY, f"{text} before the run ended")
    return evidence.verdict(text)
