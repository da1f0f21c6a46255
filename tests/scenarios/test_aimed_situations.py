"""The aimed cases of two-phase commit, gossip and the detectors reach their situations."""

from __future__ import annotations

import pytest

import splitbrain as sb
from splitbrain.protocols.commit.messages import Began, Counted, Decided, Voted
from splitbrain.protocols.commit.transactions import split_by_shard
from splitbrain.protocols.detectors.heartbeat import PushHeartbeat
from splitbrain.protocols.detectors.observations import Suspect
from splitbrain.protocols.detectors.timeouts import FixedTimeout
from splitbrain.protocols.seeded_bugs.detectors import PauseUnguarded
from splitbrain.scenarios.loader import read_raw, scenario_of
from splitbrain.scenarios.reading.drawn_configurations import validating_values_late
from splitbrain.sim.faults.faults import ClockStep, Crash

pytestmark = pytest.mark.moderate


def run_case(name, number):
    """Run a bundled scenario's nth aimed case, with none of its other draws and no nemesis."""
    raw = read_raw(name)
    cases = [case for case in raw["draw"]["bundled_aimed_cases"]["one_of"] if case]
    draw = {"bundled_aimed_cases": {"one_of": [cases[number]]}}
    run = sb.run({**raw, "nemesis": None, "draw": draw}, 1, trace=False)
    assert run.verdict != "violated"
    return run


def first_times(run, kind):
    """Return when each node first emitted an observation of this kind, by node and transaction."""
    times = {}
    for time_us, node, value, _ in run.observations:
        if isinstance(value, kind) and getattr(value, "yes", True):
            times.setdefault((node, value.tx), time_us)
    return times


def periods_in_doubt(run):
    decided = first_times(run, Decided)
    return [(key[0], since, decided[key]) for key, since in first_times(run, Voted).items()]


@pytest.mark.parametrize("number", [0, 1], ids=["partition", "crash"])
def test_participant_is_in_doubt_for_hundreds_of_inquiries(number):
    run = run_case("fuzz-2pc", number)
    inquire_us = run.cluster.nodes["n2"].process.inquire_us
    assert max(until - since for _, since, until in periods_in_doubt(run)) > 500 * inquire_us


@pytest.mark.parametrize(("number", "margin_us"), [(2, 0), (3, 2 * sb.MS)], ids=["tie", "close"])
def test_some_votes_just_make_the_timeout_and_others_miss_it(number, margin_us):
    run = run_case("fuzz-2pc", number)
    timeout_us = run.cluster.nodes["n1"].process.vote_timeout_us
    began = first_times(run, Began)
    waits = [
        time_us - began[node, value.tx]
        for time_us, node, value, _ in run.observations
        if isinstance(value, Counted)
    ]
    assert timeout_us - margin_us <= max(waits) <= timeout_us
    failed = [one for one in run.history if one.outcome.kind == "fail"]
    assert any(one.completed_us - one.invoked_us == timeout_us for one in failed)


def test_coordinators_crash_before_they_decide():
    run = run_case("fuzz-2pc", 4)
    crashes = [one.began_us for one in run.fault_records if isinstance(one.fault, Crash)]
    assert len(crashes) == 4
    assert set(crashes) <= set(first_times(run, Began).values())


def test_committed_transaction_writes_two_keys_of_one_shard():
    run = run_case("fuzz-2pc", 5)
    committed = [one.call for one in run.history if one.outcome.kind == "ok"]
    parts = [work for call in committed for _, work in split_by_shard(call, run.scenario.nodes)]
    assert any(len(work.write) == 2 for work in parts)
    assert any(len(work.add) == 2 for work in parts)


def clock_steps(run):
    return [one for one in run.fault_records if isinstance(one.fault, ClockStep)]


def test_clock_of_a_participant_in_doubt_jumps_each_way():
    run = run_case("fuzz-2pc", 6)
    directions = {
        step.fault.by_us > 0
        for step in clock_steps(run)
        for node, since, until in periods_in_doubt(run)
        if node in step.usage.targets and since <= step.began_us < until
    }
    assert directions == {True, False}


@pytest.mark.parametrize("name", ["fuzz-heartbeat", "fuzz-phi-accrual"])
@pytest.mark.parametrize(("number", "is_forwards"), [(0, False), (1, True)])
def test_monitors_clock_jumps_between_a_crash_and_its_detection(name, number, is_forwards):
    run = run_case(name, number)
    (step,) = clock_steps(run)
    crash = next(one for one in run.fault_records if isinstance(one.fault, Crash))
    detected_us = min(
        time_us
        for time_us, node, value, _ in run.observations
        if node == "n1" and value == Suspect("capped", "n2")
    )
    assert crash.began_us < step.began_us < detected_us < crash.ended_us
    assert (step.fault.by_us > 0) == is_forwards


@pytest.mark.parametrize(("name", "number"), [("fuzz-heartbeat", 2), ("fuzz-gossip", 0)])
def test_outage_lasts_for_more_than_a_hundred_rounds(name, number):
    run = run_case(name, number)
    process = run.cluster.nodes["n1"].process
    round_us = process.interval_us if name == "fuzz-heartbeat" else process.period_us
    outage = run.fault_records[-1]
    assert outage.acted and outage.began_us + 100 * round_us < outage.ended_us < run.end_us


# -- the slack for a detector's subclass ----------------------------------------------------------


class SkipsForSuspects(PushHeartbeat):
    """Correct, but a suspected peer misses every other heartbeat."""

    def disseminate_heartbeat(self, ctx):
        if self.sequence % 2 == 0 or not self.suspected:
            super().disseminate_heartbeat(ctx)


class UsersPauseUnguarded(PauseUnguarded):
    """Its mistakes are the shortest of all seeded bugs, so slack would hide them first."""


def detector_scenario(cls, changes=None):
    protocol = {"protocol": f"{cls.__module__}:{cls.__name__}"}
    with validating_values_late():
        return scenario_of("fuzz-heartbeat", protocol | (changes or {}))


@pytest.mark.parametrize(
    ("cls", "changes", "trust"),
    [
        (SkipsForSuspects, {}, "2.1s"),
        (PushHeartbeat, {}, "1100ms"),
        (SkipsForSuspects, {"checks.0.trust": "1500ms"}, "1500ms"),
        (SkipsForSuspects, {"draw.bundled_subclass_slack": "off"}, "1100ms"),
    ],
)
def test_only_our_bounds_for_a_users_class_are_lengthened(cls, changes, trust):
    checks = detector_scenario(cls, changes).for_seed(1).raw["checks"]
    assert checks[0]["timely-detection"]["trust"] == trust


@pytest.mark.slow
def test_subclass_that_skips_heartbeats_holds_only_with_the_slack():
    assert sb.run(detector_scenario(SkipsForSuspects), 2, trace=False).passed
    strict = detector_scenario(SkipsForSuspects, {"draw.bundled_subclass_slack": "off"})
    assert sb.run(strict, 2, trace=False).verdict == "violated"


@pytest.mark.slow
def test_slack_does_not_hide_a_brief_false_suspicion():
    scenario = detector_scenario(UsersPauseUnguarded)
    assert any(sb.run(scenario, seed, trace=False).verdict == "violated" for seed in range(1, 11))


# -- a detector's subclass with defaults of its own -----------------------------------------------


class Guarded(PushHeartbeat):
    max_local_pause_us = 3 * sb.SECOND


class Patient(PushHeartbeat):
    detectors = (("patient", FixedTimeout(4 * sb.SECOND)),)


def first_seeds(cls, count=10):
    scenario = detector_scenario(cls)
    return [scenario.for_seed(seed) for seed in range(1, count + 1)]


def test_no_case_replaces_the_pause_guard_of_a_class():
    guards_us = {one.maker()("n1").max_local_pause_us for one in first_seeds(Guarded)}
    assert guards_us == {3 * sb.SECOND}


def test_class_with_its_own_estimators_gets_the_clock_steps_too():
    added = [one.drawn.get("faults.6", {}) for one in first_seeds(Patient, 30)]
    assert len({fault["by"] for fault in added if "clock_step" in fault}) == 2  # back and forward
