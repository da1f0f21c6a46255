"""The metric ``maelstrom``: the statistics that Maelstrom reports, and notes on a violation."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any

from splitbrain.protocols.values import MS, SECOND
from splitbrain.scenarios.checks.maelstrom_workloads.maelstrom import (
    MALFORMED_REPLY,
    NO_VALID_REPLY,
    REGISTERS,
    UNAVAILABLE,
    failure_reason,
    history_of,
    is_register_error,
    workload_of,
)
from splitbrain.scenarios.checks.violation_kinds import failures
from splitbrain.scenarios.traffic.maelstrom.spec import SETS
from splitbrain.sim.check.linearizable import check
from splitbrain.sim.check.result import Violated
from splitbrain.sim.check.workloads.final_reads import stable_latencies_and_lost
from splitbrain.sim.check.workloads.offset_logs import POLL_ORDER, POLL_SKIP, UNEXPECTED_MESSAGE
from splitbrain.sim.check.workloads.reporting import end_time_or_start
from splitbrain.sim.check.workloads.sets_and_queues import LOST, UNEXPECTED
from splitbrain.sim.history.operations import KINDS, History, Operation
from splitbrain.sim.programs.maelstrom.messages import MessageCounts
from splitbrain.sim.programs.maelstrom.runtimes.guest import runtime_used_by_run
from splitbrain.sim.programs.maelstrom.services import StaleRead
from splitbrain.sim.units import format_duration

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult

QUANTILES = {"min": 0, "p50": 0.5, "p95": 0.95, "p99": 0.99, "max": 1}
_LISTED = 3  # how many errors, or stale reads, are shown
_MIN_REQUESTED = 20  # with fewer, chance alone can halve the number of operations
_UNWRITTEN_READ = "unwritten-read"
_NEED_NO_VERSION_ORDER = ("G1a", "G1b", "internal", "lost-update")
_G0_ASSUMPTION = (
    "this assumes that a write replaces the value that its transaction has read, which is false if "
    "the node discards writes with older timestamps"
)


def maelstrom_statistics(run: RunResult) -> dict[str, Any]:
    """Measure a Maelstrom workload: outcomes, messages per operation and stable latencies."""
    if not (workload := workload_of(run)):
        return {}
    history = history_of(run)
    runtime = runtime_used_by_run(run.cluster)
    errors = Counter(f"{o.op}: {failure_reason(run, o)}" for o in history if o.kind != "ok")
    net = count_messages(run, history)
    statistics: dict[str, Any] = {
        "workload": workload,
        "runtime": str(runtime),
        "replayable": runtime is not None and runtime.is_replayable,
        "stats": count_outcomes(history),
        "errors": [f"{count:,} × {text}" for text, count in errors.most_common(_LISTED)],
        "msgs_per_op": {group: net[group].get("msgs_per_op") for group in ("servers", "all")},
        "notes": [],
        "warnings": list(_throughput_warnings(run, history)),
    }
    if workload in SETS:
        statistics |= _set_statistics(history)
    if run.error is None:
        for _, violation in failures(run):
            statistics["notes"] += _notes_on_violation(run, statistics, history, violation)
    return statistics


def _set_statistics(history: Sequence[Operation]) -> dict[str, Any]:
    latencies, lost = stable_latencies_and_lost(history)
    count = len(latencies)
    latencies_ms = {}
    if count:
        for name, quantile in QUANTILES.items():
            rank = min(count - 1, int(count * quantile))
            latencies_ms[name] = latencies[rank] // MS
    return {"stable_latencies_ms": latencies_ms, "stable_count": count, "lost_count": len(lost)}


def _notes_on_violation(
    run: RunResult, statistics: dict[str, Any], history: Sequence[Operation], violation: Violated
) -> list[str]:
    notes = []
    if difference := _difference(statistics, history, violation.rule):
        notes.append(f"stricter than Maelstrom, which {difference}")
    distinct_stale_reads = list(dict.fromkeys(_stale_reads(run, violation)))
    notes += distinct_stale_reads[-_LISTED:]
    if statistics["workload"] == "txn-rw-register" and violation.rule == "G0":
        notes.append(_G0_ASSUMPTION)
    if violation.rule == _UNWRITTEN_READ and _reads_zero(violation):
        notes.append("a key that has not been written must read as null, not 0")
    return notes


def _throughput_warnings(run: RunResult, history: Sequence[Operation]) -> Iterator[str]:
    """Warn if under half of the requested operations succeeded, so that little was tested."""
    traffic = run.scenario.traffic
    if not traffic or traffic.calls or traffic.rate is None or run.error or not history:
        return
    start_us = history[0].start
    end_us = min(run.end_us, run.startup_us + (traffic.until_us or run.end_us))
    requested = round(traffic.rate * (end_us - start_us) / SECOND)
    succeeded = sum(
        o.kind == "ok" and o.start < end_us and o.op != "commit_offsets" for o in history
    )
    if requested >= _MIN_REQUESTED and 2 * succeeded < requested:
        yield (
            f"only {succeeded:,} of about {requested:,} requested operations succeeded, so the run "
            "tested less than its rate suggests. Each client waits for its reply: look for slow "
            "or failed replies, or raise --concurrency"
        )


def _reads_zero(violation: Violated) -> bool:
    transactions = violation.counterexample.operations
    steps = (step for transaction in transactions for step in transaction.result)
    return any(action == "r" and value == 0 for action, _, value in steps)


def count_outcomes(history: Sequence[Operation]) -> dict[str, int]:
    """Count the operations by outcome."""
    counts: Counter[str] = Counter(o.kind for o in history)
    return {"count": len(history), **{f"{kind}_count": counts[kind] for kind in KINDS}}


def count_messages(run: RunResult, history: Sequence[Operation]) -> dict[str, Any]:
    """Return Maelstrom's ``net`` statistics, in which a poll and its commit are one operation."""
    operations = sum(o.op != "commit_offsets" for o in history)
    counts = run.cluster.get_or_create_shared_state(MessageCounts)
    groups = {"all": (counts.sent.total(), counts.received.total())}
    groups |= {name: (counts.sent[name], counts.received[name]) for name in ("clients", "servers")}
    net: dict[str, dict[str, float]] = {}
    for name, (sent, received) in groups.items():
        net[name] = {"send_count": sent, "recv_count": received, "msg_count": sent}
        if operations:
            net[name]["msgs_per_op"] = round(sent / operations, 4)
    return net


def _difference(statistics: dict[str, Any], history: Sequence[Operation], rule: str) -> str:
    """Return why Maelstrom may miss this violation, or "" if it would report it too."""
    workload = statistics["workload"]
    if rule in (UNAVAILABLE.id, NO_VALID_REPLY.id):
        return ""
    if rule == MALFORMED_REPLY.id:
        return "treats a malformed reply as an indeterminate result"
    if workload == "lin-kv":
        rest = History.of(o for o in history if not is_register_error(o))
        missed = check(rest, REGISTERS).verdict != "violated"
        return "does not check whether the errors 20 and 22 are justified" if missed else ""
    if workload == "txn-rw-register" and rule == _UNWRITTEN_READ:
        return "does not look for values that no client wrote"
    if workload == "txn-rw-register" and rule not in _NEED_NO_VERSION_ORDER:
        return "infers fewer dependencies between writes and may accept this history"
    if rule == LOST.id and not statistics["lost_count"]:
        return "checks only the read that began last, not the final read of every node"
    if rule in (UNEXPECTED.id, UNEXPECTED_MESSAGE.id):
        return "does not look for values that no client wrote"
    if rule in (POLL_SKIP.id, POLL_ORDER.id):
        return "compares a poll only with the previous one and may accept this history"
    return ""


def _stale_reads(run: RunResult, violation: Violated) -> Iterator[str]:
    """Describe the stale answers that seq-kv gave to a node during the offending operation."""
    if not violation.counterexample.operations:
        return
    operation = violation.counterexample.operations[-1]
    (server,) = run.cluster.nodes[operation.client].process.servers
    for at_us, _, read, _ in run.observations:
        if (
            isinstance(read, StaleRead)
            and read.node == server
            and operation.start <= at_us <= end_time_or_start(operation)
        ):
            yield (
                f"at {format_duration(at_us)} seq-kv gave {server} a stale state of key "
                f"{read.key[:60]}: {read.value[:60]} instead of {read.latest[:60]}"
            )
