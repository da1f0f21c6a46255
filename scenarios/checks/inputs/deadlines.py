"""The time from which a run's liveness deadlines count, by the records of its faults."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from copy import copy
from dataclasses import replace
from typing import TYPE_CHECKING

from splitbrain.scenarios.checks.inputs.rerun_scope import scope_of
from splitbrain.sim.check.result import Result, Violated
from splitbrain.sim.check.suspicion_timeline import Span
from splitbrain.sim.cluster.late_timers import LateTimer
from splitbrain.sim.faults import faults as f
from splitbrain.sim.faults.ending_loss import ending_loss_record
from splitbrain.sim.faults.records import FaultRecord

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult

NamedResults = list[tuple[str, Result]]

_NEGLIGIBLE_SHARE = 0.05  # of a time bound


def stable_from(run: RunResult) -> int:
    """Return the time (µs) at which the last fault is over. Liveness deadlines start then.

    A fault that disturbed no node does not count. If one is never over, this is the run's end.
    """
    ends_us = (_over_or_end_us(run, record) for record in _deadline_faults(run))
    return max(max(ends_us, default=run.startup_us), scope_of(run.cluster).stable_us)


def disturbances(run: RunResult) -> list[Span]:
    """Return when each fault other than a crash or pause could affect the nodes."""
    return [span for _, span in disturbances_by_fault(run)]


def disturbances_by_fault(run: RunResult) -> list[tuple[FaultRecord, Span]]:
    """Return the `disturbances`, each with the record of its fault."""
    return [
        (record, (record.began_us, _over_or_end_us(run, record)))
        for record in _deadline_faults(run)
        if record.fault.affects != "process"
    ]


def _over_or_end_us(run: RunResult, record: FaultRecord) -> int:
    if record.over_us is None:
        return run.end_us
    if run.ignores_late_arrivals:
        return record.over_us
    return record.over_us + _timer_lateness_us(run, record.usage.late_timers, record.over_us)


def _timer_lateness_us(run: RunResult, timers: Sequence[LateTimer], drift_end_us: int) -> int:
    """Return the longest time for which a drift kept a timer overdue after its end.

    No system can rely on a timer to meet a bound that expires before the timer is due. Such a timer
    does not count, or one for a periodic cleanup would excuse any miss.
    """
    if not timers:
        return 0
    latest_us = drift_end_us + max(_bounds_us(run), default=run.end_us)
    relevant = (timer for timer in timers if timer.on_time_us <= latest_us)
    return max((timer.lateness_us(run.end_us) for timer in relevant), default=0)


def _bounds_us(run: RunResult) -> list[int]:
    """Return the time bounds of the scenario's checks, but for ``recovers``, which has its own."""
    specs = (spec for spec in run.scenario.checks if spec.id != "recovers")
    return [bound_us for spec in specs if (bound_us := spec.parameters.get("bound_us"))]


def _deadline_faults(run: RunResult) -> list[FaultRecord]:
    """Return the awaited faults, less a ``reorder`` that met only FIFO links.

    ``recovers`` still waits for such a fault, and not for late timers, because its deadline decides
    how long a run is extended, and so which events a seed has.
    """
    return [record for record in awaited_faults(run) if not _is_idle_reordering(run, record)]


def _is_idle_reordering(run: RunResult, record: FaultRecord) -> bool:
    fault = record.fault
    if not (isinstance(fault, f.Link) and fault.reorder) or record.acted or not record.disturbed:
        return False
    # It still delays messages a little, which matters if the timeouts are a few milliseconds.
    return all(fault.reorder_us <= _NEGLIGIBLE_SHARE * bound_us for bound_us in _bounds_us(run))


def awaited_faults(run: RunResult) -> list[FaultRecord]:
    """Return the records of the faults for which the deadlines wait.

    These have disturbed a node, or are still to come in a run that a playground shows halfway.
    """
    is_unfinished = run.end_us < run.regular_end_us
    records = run.fault_records
    if (loss_end_us := run.scenario.link_losses_end_us) is not None:
        records.append(ending_loss_record(run.cluster, loss_end_us))
    records = [
        record
        for record in records
        if record.disturbed or (is_unfinished and record.began_us >= run.end_us)
    ]
    if run.ignores_late_arrivals:
        records = [replace(record, over_us=written_end_us(record)) for record in records]
    return [_blocking_if_generated(run, record) for record in records]


def endless_faults(run: RunResult) -> list[FaultRecord]:
    """Return the faults that are never over, even idle ones, which may act in a longer run."""
    records = (_blocking_if_generated(run, record) for record in run.fault_records)
    return [record for record in records if record.over_us is None]


def _blocking_if_generated(run: RunResult, record: FaultRecord) -> FaultRecord:
    """Let a generated background fault block, because nobody chose the bounds for that network."""
    if record.fault.is_background and record.usage.fault not in run.scenario.faults.faults:
        return replace(record, over_us=None)
    return record


def written_end_us(record: FaultRecord) -> int | None:
    """Return when a fault is over for someone who reads its entry, and sets a ``duration`` by it.

    Such a reader allows for a late duplicate and for a single delayed message, but takes a period
    of delay to be over at its end.
    """
    if record.over_us is None:
        return None
    fault = record.fault
    end_us = record.began_us if record.ended_us is None else record.ended_us
    if isinstance(fault, f.Link) and record.ended_us is not None:
        end_us += fault.duplicate_us
    elif isinstance(fault, f.OneMessage):
        has_count = fault.in_flight or record.usage.used_up_us is not None
        if has_count:
            end_us += fault.by_us
    elif not fault.longest_delay_us and not fault.stops:
        return record.over_us
    return min(end_us, record.over_us)


def evaluate_by_either_deadline(
    run: RunResult, evaluate: Callable[[RunResult], NamedResults]
) -> NamedResults:
    """Evaluate a check, and pass it also if it holds with deadlines from `written_end_us`.

    A delayed message or a late timer may excuse a miss. But a system that has met the earlier
    deadline needs no excuse, and must not be inconclusive if the run ends before the later one.
    """
    results = evaluate(run)
    if not any(_may_depend_on_deadline(result) for _, result in results):
        return results
    earlier = copy(run)
    earlier.ignores_late_arrivals = True
    if stable_from(earlier) == stable_from(run):
        return results
    held = {name: result for name, result in evaluate(earlier) if result.verdict == "ok"}
    return [(name, held.get(name, result)) for name, result in results]


def _may_depend_on_deadline(result: Result) -> bool:
    if isinstance(result, Violated):
        return result.obligation is not None and result.obligation.liveness
    return result.verdict == "unknown"
