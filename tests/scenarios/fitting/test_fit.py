"""A bundled ``fuzz-*`` tests a subclass with its own defaults, and is fair to it."""

import pytest
from hypothesis import find

import splitbrain as sb
from splitbrain import MS, SECOND
from splitbrain.scenarios.process.class_under_test import under_test
from splitbrain.scenarios.reading.drawn_configurations import validating_values_late
from splitbrain.scenarios.runs.fitting_record import fitting_remarks, parse_fitting
from splitbrain.sim.units import parse_duration
from splitbrain.sim.validation import FieldError
from splitbrain.testing import scenarios
from tests.scenarios.fitting import subclasses as own


@pytest.fixture(autouse=True)
def load_quickly():
    with validating_values_late():
        yield


def first_process(scenario, seed):
    return scenario.for_seed(seed).maker()("n1")


def verdicts(name, cls, seeds, **changes):
    scenario = sb.load(name, protocol=cls, **changes)
    return (sb.run(scenario, seed=seed, trace=False).verdict.verdict for seed in seeds)


@pytest.mark.parametrize(
    ("cls", "expected"),
    [
        (own.PlainRaft, {}),
        (own.LeasedRaft, {"reads": "lease", "clock_drift_ppm": 500}),
        (own.ExtendedRaft, {"check_quorum": True, "window": 8}),
        (own.SlowHeartbeat, {"interval": 5 * SECOND}),
        (own.Pushing, {"mode": "push"}),
        (own.InheritsPulling, {"mode": "pull"}),
    ],
)
def test_class_defaults_are_those_that_the_user_wrote(cls, expected):
    assert {default.key: default.value for default in under_test(cls).defaults} == expected


@pytest.mark.parametrize(
    ("cls", "field", "value"),
    [(own.OneContact, "k", 1), (own.FiveContacts, "k", 5), (own.Pushing, "mode", "push")],
)
def test_every_seed_keeps_the_default_of_the_class(cls, field, value):
    scenario = sb.load("fuzz-gossip", protocol=cls)
    assert {getattr(first_process(scenario, seed), field) for seed in range(12)} == {value}
    # It is not written out, so a stored run follows a change of the class.
    assert field not in scenario.for_seed(1).parameters


def test_a_class_with_a_low_k_gets_every_way_of_losing_interest():
    scenario = sb.load("fuzz-gossip", protocol=own.OneContact)
    processes = [first_process(scenario, seed) for seed in range(1, 26)]
    assert {(process.removal, process.counting) for process in processes} == {
        ("feedback", "counter"),
        ("feedback", "coin"),
        ("blind", "counter"),
        ("blind", "coin"),
    }


def test_aimed_cases_keep_their_shared_settings_when_the_times_are_scaled():
    draw = sb.load("fuzz-raft", protocol=own.SlowRaft).raw["draw"]
    cases = [case for case in draw["bundled_lasting_faults"]["one_of"] if case]
    assert {case["traffic.client.timeout"] for case in cases} == {"2s"}  # ten times 200 ms


@pytest.mark.moderate
def test_the_backoff_of_the_clients_follows_a_fast_raft():
    backoff = sb.load("fuzz-raft", protocol=own.FastRaft).traffic.options.backoff
    assert (backoff.base_us, backoff.cap_us) == (3 * MS, 15 * MS)


@pytest.mark.moderate
def test_a_long_initial_grace_does_not_slow_the_heartbeats():
    scenario = sb.load("fuzz-heartbeat", protocol=own.StartupGrace)
    assert first_process(scenario, 1).interval_us == SECOND


@pytest.mark.moderate
def test_a_long_initial_grace_leaves_no_more_time_to_trust_a_live_node():
    fixed = sb.load("fuzz-heartbeat", protocol=own.LongGrace).raw["checks"][0]["timely-detection"]
    assert (fixed["bound"], fixed["trust"]) == ("31s", "1100ms")


@pytest.mark.moderate
def test_the_bound_of_a_detector_allows_for_the_initial_grace_of_its_class():
    (check,) = sb.load("fuzz-heartbeat", protocol=own.StartupGrace).checks
    assert 60 * SECOND < check.parameters["bound_us"] < 70 * SECOND


@pytest.mark.moderate
def test_a_long_vote_timeout_does_not_stretch_a_long_outage():
    draw = sb.load("fuzz-2pc", protocol=own.QuickRetries).raw["draw"]
    cases = draw["bundled_aimed_cases"]["one_of"]
    long_cases = [case for case in cases if "duration" in case.get("needs", ())]
    assert len(long_cases) == 2
    for case in long_cases:
        end_us = parse_duration(case["faults+"][0]["until"])
        assert end_us == 1800 * SECOND
        # The time to recover, and the calls in it, follow the bounds.
        assert parse_duration(case["needs"]["duration"]) - end_us == 300 * 6 * SECOND
        assert parse_duration(case["needs"]["workload"][-1]["at"]) - end_us == 300 * 3 * SECOND


@pytest.mark.moderate
def test_the_report_names_the_inherited_timers_that_are_replaced():
    notes = map(str, fitting_remarks(sb.load("fuzz-2pc", protocol=own.SlowCommit)))
    assert any("inherits: inquire is 2s;" in note for note in notes)


@pytest.mark.moderate
def test_the_report_names_a_replaced_range_among_rafts_options():
    scenario = sb.load("fuzz-raft", protocol=own.QuietRaft)
    # The heartbeat is ten times the search's 40ms, so its 100ms..200ms are scaled alike.
    notes = map(str, fitting_remarks(scenario))
    assert any("inherits: election_timeout is 1s..2s;" in note for note in notes)
    notes = map(str, fitting_remarks(sb.load("fuzz-raft", protocol=own.SlowRaft)))
    assert not any("inherits" in note for note in notes)


@pytest.mark.slow
@pytest.mark.filterwarnings("error")
def test_a_campaign_reports_the_warnings_about_the_setup_without_raising_them():
    (expected,) = sb.run("fuzz-heartbeat", protocol=own.Hasty, seed=2).setup_warnings
    result = sb.campaign("fuzz-heartbeat", protocol=own.Hasty, seeds=[2])
    assert [warning["message"] for warning in result.warnings] == [expected]


@pytest.mark.moderate
def test_a_heartbeat_seed_without_a_nemesis_lasts_until_its_deadlines():
    scenario = sb.load("fuzz-heartbeat")
    last_duplicate_us = (40 + 3 + 27) * SECOND
    longest_bound_us = (5700 + 2000) * MS
    assert scenario.duration_us > last_duplicate_us + longest_bound_us


def test_an_override_wins_over_the_default_of_the_class():
    scenario = sb.load("fuzz-gossip", protocol=own.Pulling, parameters__mode="push-pull")
    assert {first_process(scenario, seed).mode for seed in range(6)} == {"push-pull"}


def test_a_loaded_scenario_is_fitted_like_its_name():
    loaded = sb.load(sb.load("fuzz-gossip"), protocol=own.OneContact)
    assert loaded.raw == sb.load("fuzz-gossip", protocol=own.OneContact).raw


def test_a_class_without_defaults_gets_the_bundled_scenario():
    fitted = sb.load("fuzz-raft", protocol=own.PlainRaft).raw
    assert {**fitted, "protocol": "raft"} == sb.load("fuzz-raft", protocol="raft").raw


@pytest.mark.parametrize(
    ("cls", "k", "mode"),
    [
        (own.Pulling, None, "pull"),
        (own.OneContact, 1, "push-pull"),
    ],
)
def test_auto_keeps_the_default_of_the_class(cls, k, mode):
    scenario = sb.load({"protocol": cls, "checks": "auto"})
    process = first_process(scenario, 1)
    assert (process.k, process.mode) == (k, mode)


def test_a_default_selects_the_checks_that_go_with_it():
    scenario = sb.load("fuzz-2pc", protocol=own.CooperativeCommit)
    promises = {scenario.for_seed(seed).checks[0].parameters["may_block"] for seed in range(6)}
    assert promises == {"all-uncertain"}


@pytest.mark.moderate
def test_the_times_follow_the_longest_timeout_and_the_links_the_shortest():
    plain, patient = sb.load("fuzz-raft"), sb.load("fuzz-raft", protocol=own.PatientRaft)
    assert patient.duration_us == 5 * plain.duration_us  # 1 s instead of 200 ms
    assert patient.checks[2].parameters["from_us"] == 5 * 100 * MS
    assert patient.raw["link"] == plain.raw["link"]


@pytest.mark.moderate
def test_clocks_drift_no_more_than_the_class_declares():
    scenario = sb.load("fuzz-raft", protocol=own.LeasedRaft)
    drifts_ppm = {ppm for seed in range(6) for _, ppm in scenario.for_seed(seed).clocks.values()}
    assert 0 < max(drifts_ppm) - min(drifts_ppm) < 500


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "cls"),
    [
        ("fuzz-raft", own.SlowRaft),
        ("fuzz-raft", own.CountingRaft),
        ("fuzz-heartbeat", own.SlowHeartbeat),
        ("fuzz-heartbeat", own.FastHeartbeat),
        ("fuzz-heartbeat", own.OwnTimeout),
        ("fuzz-heartbeat", own.GuardedHeartbeat),
        ("fuzz-2pc", own.SlowCommit),
        ("fuzz-gossip", own.FiveContacts),
    ],
)
def test_a_correct_class_with_other_defaults_holds(name, cls):
    assert set(verdicts(name, cls, (1, 2, 4))) == {"ok"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "cls"),
    [
        ("fuzz-raft", own.SlowRaftWithoutQuorum),
        ("fuzz-heartbeat", own.SlowDeafHeartbeat),
        ("fuzz-heartbeat", own.OwnDeafTimeout),
    ],
)
def test_a_broken_class_with_other_defaults_fails(name, cls):
    assert "violated" in verdicts(name, cls, (1, 2, 4))


@pytest.mark.slow
def test_the_report_names_the_defaults_and_the_factor():
    result = sb.campaign("fuzz-heartbeat", protocol=own.SlowHeartbeat, seeds=1)
    (note,) = [note for note in result.summary["notes"] if "SlowHeartbeat's own interval" in note]
    assert "multiplied by 5" in note


@pytest.mark.moderate
@pytest.mark.parametrize(("cls", "is_checked"), [(own.OneContact, False), (own.EndlessRumor, True)])
def test_the_report_says_if_the_k_of_a_class_leaves_delivery_unchecked(cls, is_checked):
    notes = map(str, fitting_remarks(sb.load("fuzz-gossip", protocol=cls)))
    assert any("delivery was not checked" in note for note in notes) != is_checked


@pytest.mark.slow
def test_hypothesis_examples_keep_the_default_of_the_class():
    example = find(scenarios("fuzz-gossip", protocol=own.OneContact), lambda _: True)
    assert first_process(sb.load(example), 1).k == 1


@pytest.mark.parametrize(
    "value",
    [3, {}, {"defaults": [1], "time_factor": 1, "own_checks": []}, {"defaults": []}],
)
def test_a_malformed_record_is_refused(value):
    with pytest.raises(FieldError, match="remove this key"):
        parse_fitting(value)
