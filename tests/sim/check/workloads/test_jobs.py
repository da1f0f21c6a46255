"""The check of job queues. The grace period is 10, and each operation takes 1."""

import pytest

from splitbrain.sim.check.workloads.jobs import check_jobs
from splitbrain.sim.history.operations import Operation


def verdict(*rounds, healed=0, once=False, accepted="ok"):
    """Check one job "a", and final rounds of (time, pending jobs, finished jobs)."""
    history = [Operation(0, "c", 0, 1, accepted, "add", None, "a")]
    for time, *results in rounds:
        for start, name, jobs in zip((time, time + 2), ("pending", "read"), results, strict=True):
            number = len(history)
            history.append(
                Operation(number, "c", start, start + 1, "ok", name, None, None, (*jobs,))
            )
    return check_jobs(history, healed, 10, once=once).verdict


@pytest.mark.parametrize(
    ("rounds", "expected"),
    [
        ([(10, "", "a")], "ok"),
        ([(10, "", ""), (30, "", "a")], "ok"),
        ([(10, "", ""), (21, "", "")], "violated"),
        ([(10, "", ""), (20, "", "")], "unknown"),  # it may be running
        ([(10, "", ""), (30, "", ""), (50, "a", "")], "unknown"),
        ([(10, "a", ""), (50, "", "")], "unknown"),  # a worker may just have taken it
        ([(10, "a", ""), (50, "", ""), (70, "", "")], "violated"),
        ([(10, "", "ab")], "violated"),
        ([(10, "x", ""), (30, "x", "")], "unknown"),  # "x" may be the broker's id of the job
        ([(10, "x", "a")], "ok"),
        ([], "unknown"),
    ],
)
def test_job_is_lost_only_after_the_grace_period_outside_the_broker(rounds, expected):
    assert verdict(*rounds) == expected


def test_job_is_not_lost_while_its_worker_may_be_paused():
    assert verdict((10, "", ""), (30, "", ""), healed=20) == "unknown"


def two_jobs(*rounds, is_grace_given):
    """Check the jobs "a" and "b", added at 0 and 2, and rounds of (time, finished jobs)."""
    history = [Operation(n, "c", 2 * n, 2 * n + 1, "ok", "add", None, "ab"[n]) for n in (0, 1)]
    for time, finished in rounds:
        for at, name, jobs in ((time, "pending", ()), (time + 2, "read", (*finished,))):
            history.append(Operation(len(history), "c", at, at + 1, "ok", name, None, None, jobs))
    return check_jobs(history, 0, 10, once=False, is_grace_given=is_grace_given)


@pytest.mark.parametrize(
    ("rounds", "by_default", "if_given"),
    [
        ([(10, "a"), (30, "a")], "violated", "violated"),  # "a" took at most 13
        ([(10, ""), (30, "")], "unknown", "violated"),  # no job shows how long one takes
        ([(50, "a"), (70, "a")], "unknown", "violated"),  # "a" may have taken 53
        ([(10, ""), (30, ""), (35, "a")], "unknown", "unknown"),  # "a" was missing for 19 too
        ([(10, ""), (30, ""), (35, "a"), (60, "a")], "violated", "violated"),
    ],
)
def test_job_is_not_lost_if_other_jobs_may_take_as_long(rounds, by_default, if_given):
    default, given = (two_jobs(*rounds, is_grace_given=flag) for flag in (False, True))
    assert (default.verdict, given.verdict) == (by_default, if_given)
    assert "`grace`" in default.why


def test_job_that_was_not_accepted_need_not_run():
    assert verdict((10, "", ""), (30, "", ""), accepted="info") == "unknown"


def test_second_run_is_a_violation_only_with_once():
    assert (verdict((10, "", "aa")), verdict((10, "", "aa"), once=True)) == ("ok", "violated")


def test_finished_job_that_the_broker_still_holds_may_run_again():
    assert (verdict((10, "a", "a")), verdict((10, "a", "a"), once=True)) == ("ok", "unknown")
