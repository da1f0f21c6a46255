"""Checks that a job queue runs every job that it accepted, and optionally only once.

``add`` submits a job. ``read`` lists the jobs that have run, once for each time, and ``pending``
lists those that the broker still holds.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from math import inf

from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Obligation, Result
from splitbrain.sim.check.workloads.reporting import (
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
    adds, reads, pendings = (
        [one for one in operations if one.op == name and one.kind == "ok"]
        for name in ("add", "read", "pending")
    )
    attempts = {
        one.value: one.start for one in operations if one.op == "add" and one.kind != "fail"
    }
    evidence = Evidence(_ACCEPTED)
    evidence.count(_ACCEPTED, len(adds))
    for read in reads:
        if found := check_no_unexpected_elements(read, read.result, attempts):
            return found.record(evidence)
        if once and (twice := [job for job, runs in Counter(read.result).items() if runs > 1]):
            found = build_finding(_REPEATED, format_elements(twice), read)
            return found.about(twice[0], roles=(f"has {twice[0]} twice",)).record(evidence)
    if once and hides_repeats:
        evidence.count(_REPEATED, 0)
        once = False
    finished = {job for read in reads for job in read.result}
    missing = [add for add in adds if add.value not in finished]
    absences = [_absence_us(add, reads, pendings, healed_us) for add in missing]
    limit_us: float = grace_us
    if any(us >= grace_us for us in absences):
        ran = [add for add in adds if add.value in finished]
        # A job that ran in the end shows for how long a running job can be missing.
        limit_us += max([0, *(_absence_us(add, reads, pendings, healed_us) for add in ran)])
        if not is_grace_given:
            shortest_us = min((_max_run_time_us(add, reads) for add in ran), default=inf)
            limit_us = max(limit_us, shortest_us)
    lost = [add for add, us in zip(missing, absences, strict=True) if us >= limit_us]
    added = {one.value for one in operations if one.op == "add"}
    # The broker's own id of a job, for example, may stand for any of them.
    strange = [job for one in pendings[-1:] for job in one.result if job not in added]
    if lost and strange:
        why = f"`pending` returned {format_elements(strange)}; expected the strings given to `add`"
        return evidence.undecided(_LOST, why)
    if lost:
        jobs = format_elements(add.value for add in lost)
        grace = format_duration(grace_us)
        why = f"{jobs} never ran, and left the broker at least `grace` ({grace}) ago"
        found = build_finding(_LOST, why, lost[0], reads[-1])
        return found.about_lost(lost[0].value).record(evidence)
    unfinished = [add.value for add in missing]
    held = [job for job in (pendings[-1].result if pendings else ()) if once or job in unfinished]
    if held or unfinished:
        where = "the broker still holds" if held else "a worker may still have"
        jobs = format_elements(held or unfinished)
        cure = "raise `duration`"
        if not (held or is_grace_given):
            cure = "set `grace` above the time that a job takes, and raise `duration`"
        evidence.undecided(_LOST, f"{where} {jobs}, which may yet run; {cure}")
    outcome = "ran once" if once else "ran"
    return evidence.verdict(f"all {len(adds):,} accepted jobs {outcome}")


def _absence_us(
    add: Operation, reads: Sequence[Operation], pendings: Sequence[Operation], healed_us: int
) -> int:
    """Return for how long a job was in neither list, after the last fault; negative if never."""
    # A running job may be in neither list. Within the grace period, though, its worker either
    # finishes it or returns it to the broker, so one of the lists has it afterwards.
    held = (end_time_or_start(one) for one in pendings if add.value in one.result)
    since_us = max(healed_us, end_time_or_start(add), *held)
    absent = [one for one in pendings if one.start > since_us]
    lacking = [one for one in reads if add.value not in one.result]
    if not (absent and lacking):
        return -1
    return min(absent[-1].start, lacking[-1].start) - end_time_or_start(absent[0])


def _max_run_time_us(add: Operation, reads: Sequence[Operation]) -> int:
    """Return an upper bound on the time that a finished job took."""
    return min(end_time_or_start(one) for one in reads if add.value in one.result) - add.start
