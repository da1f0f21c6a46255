"""Checks that a job queue runs every job that it accepted, and optionally only once.

``add`` submits a job. ``read`` lists the jobs that have run, once for each time, and ``pending``
lists those that the broker still holds.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from math import inf
from typing import Any

from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Obligation, Result
from splitbrain.sim.check.workloads.reporting import (
    Finding,
    build_finding,
    define_anomaly,
    end_time_or_start,
    format_elements,
)
from splitbrain.sim.check.workloads.sets_and_queues import UNEXPECTED, check_no_unexpected_elements
from splitbrain.sim.history.operations import Operation
from splitbrain.sim.units import format_duration

_ACCEPTED = Obligation("accepted-jobs", "accepted jobs", if_none="no job was accepted")
_LOST = define_anomaly("lost jobs", "every accepted job runs", liveness=True)
_REPEATED = define_anomaly("repeated jobs", "no job runs twice")
OBLIGATIONS = (_ACCEPTED, _LOST, _REPEATED, UNEXPECTED)


def check_jobs(
    operations: Sequence[Operation],
    healed_us: int,
    grace_us: int,
    *,
    once: bool,
    hides_repeats: bool = False,
    is_grace_given: bool = True,
) -> Result:
    """Check a history that is ordered by invocation.

    Args:
        operations: The history.
        healed_us: The end of the last fault. Until then, a worker may be paused or cut off.
        grace_us: The longest time for which a healthy worker has a job that the broker does not.
        once: Whether a job must not run twice.
        hides_repeats: Whether ``read`` returned sets, so that ``once`` cannot be tested.
        is_grace_given: Whether the user chose ``grace_us``. If not, it is a guess, so a job is lost
            only if another one has run in less time than it has been missing.
    """
    adds = _successful(operations, "add")
    reads = _successful(operations, "read")
    pendings = _successful(operations, "pending")
    all_adds = [operation for operation in operations if operation.op == "add"]
    attempts = {add.value: add.start for add in all_adds if add.kind != "fail"}
    evidence = Evidence(_ACCEPTED)
    evidence.count(_ACCEPTED, len(adds))
    for read in reads:
        finding = check_no_unexpected_elements(read, read.result, attempts)
        if finding is None and once:
            finding = _check_no_repeated_jobs(read)
        if finding is not None:
            return finding.record(evidence)
    if once and hides_repeats:
        evidence.count(_REPEATED, 0)
        once = False  # untested, so the verdict must not claim it

    finished_jobs = {job for read in reads for job in read.result}
    finished = [add for add in adds if add.value in finished_jobs]
    missing = [add for add in adds if add.value not in finished_jobs]
    absences_us = [_absence_us(add, reads, pendings, healed_us) for add in missing]
    limit_us: float = grace_us  # a job that has been absent for this long is lost
    if any(absence_us >= grace_us for absence_us in absences_us):
        # A job that ran in the end shows for how long a running job can be missing.
        limit_us += max([0, *(_absence_us(add, reads, pendings, healed_us) for add in finished)])
        if not is_grace_given:
            shortest_us = min((_max_run_time_us(add, reads) for add in finished), default=inf)
            limit_us = max(limit_us, shortest_us)
    lost = [
        add for add, absence_us in zip(missing, absences_us, strict=True) if absence_us >= limit_us
    ]

    in_broker = pendings[-1].result if pendings else ()
    added_jobs = {add.value for add in all_adds}
    # An unknown entry, such as the broker's own id for a job, may stand for a job that seems lost.
    unknown_jobs = [job for job in in_broker if job not in added_jobs]
    if lost and unknown_jobs:
        jobs = format_elements(unknown_jobs)
        why = f"`pending` returned {jobs}; expected the strings given to `add`"
        return evidence.undecided(_LOST, why)
    if lost:
        return _describe_lost_jobs(lost, reads[-1], grace_us).record(evidence)

    unfinished = [add.value for add in missing]
    # With `once`, even a finished job matters, because the broker may deliver it again.
    held = [job for job in in_broker if once or job in unfinished]
    if held or unfinished:
        evidence.undecided(_LOST, _describe_open_jobs(held, unfinished, is_grace_given))
    outcome = "ran once" if once else "ran"
    return evidence.verdict(f"all {len(adds):,} accepted jobs {outcome}")


def _successful(operations: Sequence[Operation], name: str) -> list[Operation]:
    return [
        operation for operation in operations if operation.op == name and operation.kind == "ok"
    ]


def _check_no_repeated_jobs(read: Operation) -> Finding | None:
    repeated = [job for job, runs in Counter(read.result).items() if runs > 1]
    if not repeated:
        return None
    finding = build_finding(_REPEATED, format_elements(repeated), read)
    return finding.about(repeated[0], roles=(f"has {repeated[0]} twice",))


def _describe_lost_jobs(lost: Sequence[Operation], last_read: Operation, grace_us: int) -> Finding:
    jobs = format_elements(add.value for add in lost)
    grace = format_duration(grace_us)
    why = f"{jobs} never ran, and left the broker at least `grace` ({grace}) ago"
    return build_finding(_LOST, why, lost[0], last_read).about_lost(lost[0].value)


def _describe_open_jobs(
    held: Sequence[Any], unfinished: Sequence[Any], is_grace_given: bool
) -> str:
    where = "the broker still holds" if held else "a worker may still have"
    jobs = format_elements(held or unfinished)
    if held or is_grace_given:
        cure = "raise `duration`"
    else:
        cure = "set `grace` above the time that a job takes, and raise `duration`"
    return f"{where} {jobs}, which may yet run; {cure}"


def _absence_us(
    add: Operation, reads: Sequence[Operation], pendings: Sequence[Operation], healed_us: int
) -> int:
    """Return for how long a job was in neither list, after the last fault; negative if never.

    The two lists are the results of ``read`` and of ``pending``.
    """
    # A running job may be in neither list. Within the grace period, though, its worker either
    # finishes it or returns it to the broker, so one of the lists has it afterwards.
    held_us = [end_time_or_start(pending) for pending in pendings if add.value in pending.result]
    since_us = max(healed_us, end_time_or_start(add), *held_us)
    pendings_without_job = [pending for pending in pendings if pending.start > since_us]
    reads_without_job = [read for read in reads if add.value not in read.result]
    if not pendings_without_job or not reads_without_job:
        return -1
    absent_from_us = end_time_or_start(pendings_without_job[0])
    absent_until_us = min(pendings_without_job[-1].start, reads_without_job[-1].start)
    return absent_until_us - absent_from_us


def _max_run_time_us(add: Operation, reads: Sequence[Operation]) -> int:
    """Return an upper bound on the time that a finished job took."""
    first_seen_us = min(end_time_or_start(read) for read in reads if add.value in read.result)
    return first_seen_us - add.start
