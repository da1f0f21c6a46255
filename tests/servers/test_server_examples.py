"""The scenarios of examples/servers give the results that their README states.

A seed's run depends on the processor and the libraries, so a rare failure is searched for.
"""

import pytest

import splitbrain as sb
from tests.servers.conftest import EXAMPLES

LINEARIZABLE = EXAMPLES / "etcd/linearizable.yaml"
STALE_READS = EXAMPLES / "etcd/stale-reads.yaml"
ISSUE_14370 = EXAMPLES / "etcd/issue-14370.yaml"
SENTINEL = EXAMPLES / "sentinel/lost-writes.yaml"
LEASE = EXAMPLES / "redis_lock/lease.yaml"
DJANGO = EXAMPLES / "django_counter/lost-update.yaml"
SERF = EXAMPLES / "serf/detection.yaml"
FIXED_ETCD = {"parameters__server__command": "etcd"}
FENCING = {"parameters__worker__env__FENCING": 1}
HUNDRED_SEEDS = pytest.mark.parametrize(
    "seeds", [range(first, first + 10) for first in range(1, 101, 10)], ids=lambda one: one.start
)

pytestmark = pytest.mark.slow


def first_violation(scenario, max_seeds, **changes):
    runs = (sb.run(scenario, seed, **changes) for seed in range(1, max_seeds + 1))
    found = next((run for run in runs if run.verdict.verdict == "violated"), None)
    assert found is not None, f"no violation in {max_seeds} seeds"
    return found


def acknowledged(run, op):
    done = (one for one in run.cluster.history if one.outcome and one.outcome.kind == "ok")
    return [one for one in done if type(one.call).__name__.lower() == op]


@pytest.mark.long
def test_serializable_reads_are_stale_and_default_reads_are_not():
    run = first_violation(STALE_READS, 5)
    assert sb.run(STALE_READS, run.seed).digest == run.digest
    assert sb.run(STALE_READS, run.seed, parameters__client__env__SERIALIZABLE=0).passed


@pytest.mark.long
def test_single_member_loses_a_write_only_before_the_fix():
    run = first_violation(ISSUE_14370, 30, trace=False)
    assert sb.run(ISSUE_14370, run.seed, trace=False, **FIXED_ETCD).passed


@pytest.mark.long
def test_sentinel_loses_writes_unless_they_wait_for_a_replica():
    run = first_violation(SENTINEL, 3)
    added = {one.call.value for one in acknowledged(run, "add")}
    lost = added - set(acknowledged(run, "read")[-1].outcome.value)
    assert lost and all(element.startswith("n7.") for element in lost)  # the minority's client
    assert sb.run(SENTINEL, run.seed).digest == run.digest
    assert sb.run(SENTINEL, run.seed, trace=False, parameters__client__env__WAIT=1).passed


def test_expired_lease_loses_an_update_unless_the_write_is_fenced():
    first_violation(LEASE, 20, trace=False)
    runs = [sb.run(LEASE, seed, trace=False, **FENCING) for seed in range(1, 6)]
    assert all(run.passed for run in runs)
    assert any(one.outcome == sb.fail("fenced off") for run in runs for one in run.cluster.history)


def test_serf_detects_a_crash_and_a_restart_in_time():
    run = sb.run(SERF)
    assert run.passed and sb.run(SERF).digest == run.digest


def test_serf_with_its_wan_profile_misses_the_bound():
    command = sb.load(SERF).parameters["command"].replace("-profile lan", "-profile wan")
    assert sb.run(SERF, trace=False, parameters__command=command).verdict.verdict == "violated"


@pytest.mark.long
@pytest.mark.parametrize("seed", range(1, 6))
@pytest.mark.parametrize(
    "scenario", [LINEARIZABLE, SENTINEL, SERF], ids=lambda one: one.parent.name
)
def test_ten_runs_of_a_seed_have_one_digest(scenario, seed):
    assert len({sb.run(scenario, seed).digest for _ in range(10)}) == 1


@pytest.mark.long
def test_campaign_finds_and_shrinks_issue_14370():
    found = sb.campaign(ISSUE_14370, 50, stop_after=1, workers=1)
    small = sb.shrink(found, runs=40).run()
    assert small.verdict.verdict == "violated"
    assert small.scenario.duration_us < sb.load(ISSUE_14370).duration_us


@pytest.mark.long
@HUNDRED_SEEDS
def test_fixed_single_member_loses_no_write(seeds):
    result = sb.campaign(ISSUE_14370, seeds, workers=1, **FIXED_ETCD)
    assert not result.failing_seeds
    assert result.passed or result.inconclusive_seeds  # otherwise no fault took effect
    # etcd copies a torn 64 MB log before repairing it, which takes about 6 s on this slow disk.
    # After a late crash, the final reads then need a longer run.
    for seed in result.inconclusive_seeds:
        assert sb.run(ISSUE_14370, seed, trace=False, duration="20s", **FIXED_ETCD).passed


@pytest.mark.long
@HUNDRED_SEEDS
def test_three_members_stay_linearizable_under_automatic_faults(seeds):
    result = sb.campaign(LINEARIZABLE, seeds, workers=1)
    assert result.passed


@pytest.mark.long
def test_automatic_faults_expose_serializable_reads():
    first_violation(LINEARIZABLE, 20, trace=False, parameters__client__env__SERIALIZABLE=1)


@pytest.mark.long
def test_django_loses_an_update_unless_the_view_is_a_transaction():
    pytest.importorskip("django", reason="needs examples/programs/requirements.txt")
    run = first_violation(DJANGO, 10)
    assert sb.run(DJANGO, run.seed).digest == run.digest
    assert sb.campaign(DJANGO, 10, parameters__server__env={"ATOMIC": 1}).passed
