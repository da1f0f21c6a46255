"""Some seeds wait for as long as a class's own timers and durations."""

import pytest

import splitbrain as sb
from examples.classic_bugs.matrix import scenario_file
from splitbrain.scenarios.nemesis_auto.generator import auto_settings
from splitbrain.scenarios.reading.profiles import waiting_turn
from splitbrain.sim.faults.faults import Pause
from tests.scenarios.nemesis_auto.timed_classes import (
    BeatingRoom,
    BeatsAndLapses,
    LapsesAfterRestart,
    LapsesByConstant,
    LapsesByParameter,
    LapsesByTimer,
    LeavesByTimer,
    Room,
)

pytestmark = pytest.mark.moderate

WAITING = [seed for seed in range(1, 1001) if waiting_turn(seed) is not None]


def first_violation(scenario, seeds):
    runs = (sb.run(scenario, seed=seed, trace=False) for seed in seeds)
    return next((run for run in runs if run.verdict == "violated"), None)


@pytest.mark.parametrize(
    ("cls", "time_us"),
    [
        (LapsesByTimer, 45 * sb.SECOND),
        (LapsesAfterRestart, 45 * sb.SECOND),
        (LapsesByConstant, 20 * sb.MINUTE),
        (LapsesByParameter, 26 * 60 * sb.MINUTE),
    ],
)
@pytest.mark.slow
def test_a_bug_that_needs_a_long_time_is_found(cls, time_us):
    run = first_violation(sb.load(cls), WAITING)
    assert run.verdict.counterexample.time_us >= time_us


@pytest.mark.slow
def test_a_node_is_paused_across_its_timer_unless_the_assumptions_rule_that_out():
    run = first_violation(sb.load(LeavesByTimer), WAITING)
    assert any(isinstance(fault, Pause) for fault in run.scenario.faults)
    synchronous = sb.load(LeavesByTimer, assumptions={"max_delay": "50ms"})
    assert first_violation(synchronous, WAITING[:40]) is None


@pytest.mark.slow
def test_a_leader_is_paused_across_the_timer_that_ends_its_lease():
    scenario = sb.load(scenario_file("lease", "class"), parameters={"bug": "unchecked-lease"})
    pausing = [seed for seed in WAITING if waiting_turn(seed) % 2]
    assert first_violation(scenario, pausing[:30]) is not None


def test_a_timer_that_only_a_restart_sets_is_known():
    longest, _ = auto_settings(sb.load(LapsesAfterRestart)).pilot.own_times.known
    assert (longest.us, longest.source) == (45 * sb.SECOND, "the timer Lapse")


@pytest.mark.slow
def test_several_early_seeds_outlast_a_costly_timer_but_few_later_ones_do():
    scenario = sb.load(LapsesByTimer, parameters={"beat": "10ms"})
    durations_us = {seed: scenario.for_seed(seed).duration_us for seed in WAITING[:160]}
    lasting = [seed for seed, us in durations_us.items() if us > 45 * sb.SECOND]
    assert sum(seed < 150 for seed in lasting) >= 6
    assert 0 < sum(seed in WAITING[100:] for seed in lasting) < 15


@pytest.mark.parametrize("search", [Room, "fuzz-heartbeat"])
def test_a_class_without_times_of_its_own_gets_no_wait(search):
    settings = auto_settings(sb.load(search))
    assert settings.pilot.own_times.known == settings.pilot.own_times.guessed == ()
    assert not any("waits" in name for name in settings.to_json()["variations"])


def test_a_correct_class_holds_in_the_seeds_that_wait():
    scenario = sb.load(BeatingRoom)
    assert all(sb.run(scenario, seed=seed, trace=False).passed for seed in WAITING[:15])


@pytest.mark.slow
def test_waits_keep_the_order_of_the_calls_and_the_limit_on_failures():
    scenario = sb.load(LapsesByTimer, assumptions={"max_failures": 1})
    runs = [sb.run(scenario, seed=seed, trace=False) for seed in WAITING[:40]]
    assert sum(run.scenario.duration_us > 45 * sb.SECOND for run in runs) > 10
    for run in runs:
        drawn, down = run.scenario, set()
        calls_us = [item.at_us for item in drawn.workload]
        assert drawn.is_storm or calls_us == sorted(calls_us)
        assert max(calls_us[-1], drawn.faults.last_end_us()) <= drawn.duration_us
        for _, node, event in run.cluster.lifecycle:
            if event in ("crash", "recover"):
                down ^= {node}
                assert len(down) <= 1


def test_a_written_workload_keeps_its_times_and_the_wait_follows_it():
    calls = [{"at": f"{n}00ms", "node": f"n{n}", "invoke": "Reserve"} for n in (1, 2)]
    drawn = [*map(sb.load(LapsesByTimer, workload=calls).for_seed, WAITING[:8])]
    plain = [one for one in drawn if one.environment is None]
    assert {tuple(item.at_us for item in one.workload) for one in plain} == {(100_000, 200_000)}
    assert max(one.duration_us for one in plain) > 45 * sb.SECOND


def test_a_written_duration_gets_no_wait_and_a_pass_says_so():
    result = sb.campaign(LapsesByTimer, [7, 10, 14], duration="2s")
    assert result.summary["auto_nemesis"]["times_not_tried"] == [
        "a wait for the timer Lapse (45s); give a longer duration"
    ]
    scenario = sb.load(LapsesByTimer, duration="2s")
    assert all(scenario.for_seed(seed).duration_us < 20 * sb.SECOND for seed in WAITING[:10])


def test_a_written_duration_may_be_shorter_than_the_calls_of_the_trials():
    assert sb.load(BeatingRoom, duration="300ms").workload[-1].at_us < 300 * sb.MS


def test_a_pass_names_a_time_that_is_too_costly_to_wait_for():
    report = " ".join(str(sb.campaign(BeatsAndLapses, [1, 2, 3])).split())
    assert "not tried: a wait for the parameter stay (26h), which takes too many events" in report
