"""Checks that a job queue runs every job that it accepted, and optionally only once.

``add`` submits a job. ``read`` lists the jobs that have run, once for each time, and ``pending``
lists those that the broker still holds.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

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

_ACCEPTED = Obligation("accepted-jobs", "accepted jobs", if_none="no job was accepted")
_LOST = define_anomaly("lost jobs", "every accepted job runs", liveness=True)
_REPEATED = define_anomaly("repeated jobs", "no job runs twice")
OBLIGATIONS = (_ACCEPTED, _LOST, _REPEATED, UNEXPECTED)


def check_jobs(
    operations: Sequence[Operation], healed_us: int, grace_us: int, *, once: bool
) -> Result:
    """Check a history that is ordered by invocation.

    Args:
        operations: The history.
        healed_us: The end of the last fault. Until then, a worker may be paused or cut off.
        grace_us: The longest time for which a healthy worker has a job that the broker does not.
        once: Whether a job must not run twice.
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
    finished = {job for read in reads for job in read.result}
    missing = [add for add in adds if add.value not in finished]
    lost = [add for add in missing if _is_lost(add, reads, pendings, healed_us, grace_us)]
    added = {one.value for one in operations if one.op == "add"}
    # The broker's own id of a job, for example, may stand for any of them.
    strange = [job for one in pendings[-1:] for job in one.result if job not in added]
    if lost and strange:
        why = f"`pending` returned {format_elements(strange)}; expected the strings given to `add`"
        return evidence.undecided(_LOST, why)
    if lost:
        jobs = format_elements(add.value for add in lost)
        found = build_finding(_LOST, f"{jobs} never ran, and left the broker", lost[0], reads[-1])
        return found.about_lost(lost[0].value).record(evidence)
    unfinished = [add.value for add in missing]
    held = [job for job in (pendings[-1].result if pendings else ()) if once or job in unfinished]
    if held or unfinished:
        where = "the broker still holds" if held else "a worker may still have"
        jobs = format_elements(held or unfinished)
        evidence.undecided(_LOST, f"{where} {jobs}, which may yet run; raise `duration`")
    return evidence.verdict(f"all {len(adds):,} accepted jobs ran{' once' * once}")


def _is_lost(
    add: Operation,
    reads: Sequence[Operation],
    pendings: Sequence[Operation],
    healed_us: int,
    grace_us: int,
) -> bool:
    # A running job may be in neither list. Within the grace period, though, its worker either
    # finishes it or returns it to the broker, so one of the lists has it afterwards.
    held = (end_time_or_start(one) for one in pendings if add.value in one.result)
    since_us = max(healed_us, end_time_or_start(add), *held)
    absent = [one for one in pendings if one.start > since_us]
    if not (absent and reads):
        return False
    return min(absent[-1].start, reads[-1].start) >= end_time_or_start(absent[0]) + grace_us
