"""A calm outlasts the timers that are pending, or else leaves liveness inconclusive."""

import pytest

import splitbrain as sb
from tests.scenarios.nemesis_auto.timed_classes import (
    BacksOffForEver,
    IgnoresSync,
    RaisesAtEachBeat,
    Syncs,
    SyncsByClock,
    SyncsByConstant,
)

pytestmark = pytest.mark.moderate

MODULE = "tests.scenarios.nemesis_auto.timed_classes"
FINALLY = {"finally": {"that": f"{MODULE}:level"}}
RAISED = {"nodes": 4, "workload": [{"at": "1s", "node": "n1", "invoke": "Raise"}]}


def run(cls, **keys):
    return sb.run({"protocol": cls, "checks": "auto", **RAISED, **keys}, trace=False)


@pytest.mark.parametrize(("cls", "rounds"), [(Syncs, 2), (SyncsByClock, 1), (SyncsByConstant, 1)])
def test_a_class_that_repairs_itself_every_four_minutes_holds(cls, rounds):
    result = run(cls)
    assert result.passed and result.end_us > rounds * 4 * sb.MINUTE


@pytest.mark.parametrize("cls", [IgnoresSync, BacksOffForEver])
def test_a_class_whose_slow_timer_repairs_nothing_is_violated(cls):
    result = run(cls, parameters={"beat": "5s"})
    assert result.verdict == "violated"
    assert 4 * sb.MINUTE < result.end_us < 24 * 60 * sb.MINUTE


def test_a_timer_beyond_the_budget_leaves_liveness_inconclusive_and_is_named():
    result = run(Syncs, parameters={"sync": "48h"})
    assert result.verdict == "unknown" and "the timer SyncDue" in result.verdict.why
    assert result.end_us < 10 * sb.MINUTE


def test_a_parameter_beyond_the_budget_excuses_nothing():
    assert run(SyncsByClock, parameters={"sync": "48h"}).verdict == "violated"


def test_a_safety_violation_stands_although_the_budget_ends_the_calm():
    checks = ["auto", {"always": {"that": f"{MODULE}:below_three"}}]
    parameters = {"sync": "48h", "beat": "100ms"}
    result = run(RaisesAtEachBeat, checks=checks, parameters=parameters, nodes=2)
    assert result.calm.unawaited == "the timer SyncDue"
    assert [name for name, one in result.checks if one == "violated"] == [
        f"always[{MODULE}:below_three]"
    ]


def test_finally_waits_for_the_calm_only_if_we_chose_the_duration():
    checks = ["auto", FINALLY]
    assert run(Syncs, checks=checks).passed
    assert run(Syncs, checks=checks, duration="10s").verdict == "violated"
    never = run(IgnoresSync, checks=checks, parameters={"beat": "5s"})
    assert [result for name, result in never.checks if "finally" in name] == ["violated"]


@pytest.mark.parametrize(("keys", "waits"), [({}, True), ({"duration": "10s"}, False)])
def test_finally_waits_in_a_short_file_of_a_core_protocol(keys, waits):
    (check,) = sb.load({"protocol": "heartbeat", "checks": [FINALLY], **keys}).checks
    assert check.has_unknown_bound == waits


@pytest.mark.parametrize(("changes", "waits"), [({}, True), ({"duration": "10s"}, False)])
def test_finally_waits_in_a_search_unless_its_duration_is_given(changes, waits):
    for search in (sb.load(Syncs, checks=[FINALLY], **changes), sb.load(Syncs)):
        (check,) = sb.load(search, checks=[FINALLY], **changes).checks
        assert check.has_unknown_bound == waits
