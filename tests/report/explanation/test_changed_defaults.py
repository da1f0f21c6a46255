"""A violation names the defaults that 0.5 had otherwise, if they can bear on it."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

import splitbrain as sb
from splitbrain.testing import check, scenarios

LATE_DETECTION = {
    "protocol": "heartbeat",
    "nodes": 2,
    "duration": "20s",
    "parameters": {"interval": "2500ms"},
    "faults": [{"at": "10s", "crash": "n2"}],
    "checks": [{"timely-detection": {"bound": "4s"}}],
}
LATE_BOOT = {
    "protocol": "heartbeat",
    "nodes": 2,
    "duration": "20s",
    "faults": [{"at": "0s", "for": "7s", "pause": "n2"}],
    "checks": ["strong-accuracy"],
}


def note_of(scenario, **changes):
    run = sb.run(scenario, **changes)
    assert run.verdict == "violated"
    return next((note for note in sb.explain(run).notes if "since 0.5" in note), "")


def test_a_timeout_that_follows_the_interval_is_named_with_its_cure():
    note = note_of(LATE_DETECTION)
    assert "timeout of the detector heartbeat is 7.5s (was 3s)" in note
    assert "does not fail" in note and 'add `release: "0.5"`' in note
    assert sb.run(LATE_DETECTION, release="0.5").passed


def test_only_the_default_that_differs_is_named():
    note = note_of(LATE_BOOT)
    assert "initial_grace of the detector heartbeat is 4s (was 10s)" in note
    assert "timeout of" not in note


def test_it_says_if_the_former_values_would_not_help():
    assert "fails too" in note_of(LATE_BOOT, faults=[{"at": "0s", "for": "15s", "pause": "n2"}])


def test_only_the_checked_detector_is_named():
    detectors = {"phi": {}, "slow": {"use": "fixed", "timeout": "8s"}}
    checks = [{"timely-detection": {"bound": "4s", "detector": "slow"}}]
    note = note_of(LATE_DETECTION, parameters__detectors=detectors, checks=checks)
    assert "detector phi" not in note


def test_a_default_within_the_options_of_phi_is_named():
    note = note_of(LATE_BOOT, parameters={"interval": "100ms", "detectors": {"phi": {}}})
    assert "first_heartbeat_estimate of the detector phi is 100ms (was 1s)" in note


@pytest.mark.parametrize(
    "changes",
    [
        {"release": "0.6"},
        {"parameters": {"initial_grace": "4s"}},
        {"faults": [{"at": "5s", "for": "7s", "pause": "n2"}]},  # long after the first heartbeat
        {"protocol": "gossip-heartbeat", "parameters": {"interval": "100ms"}},  # new in 0.6
    ],
)
def test_nothing_is_named_without_a_changed_default_in_use(changes):
    assert note_of(LATE_BOOT, **changes) == ""


def test_the_clients_deadline_is_named_only_for_a_check_of_operations():
    patient = {
        "protocol": "raft",
        "nodes": 3,
        "duration": "14s",
        "parameters": {"election_timeout": "1s..2s", "heartbeat": "500ms"},
        "traffic": {"clients": 1, "think": "1s", "from": "3s", "client": {"timeout": "6s"}},
        "faults": [{"at": "4s", "for": "1500ms", "partition": [["c1"], ["n1", "n2", "n3"]]}],
    }
    late = note_of(patient, checks=[{"progress": {"bound": "2s", "from": "3s"}}])
    assert "deadline of the clients is 30s (was 5s)" in late
    deposed = [*patient["faults"], {"at": "12s", "crash": "leader"}]
    assert note_of(patient, faults=deposed, checks=[{"eventual-leader": {"bound": "1us"}}]) == ""


def test_a_property_test_written_for_0_5_gets_the_note():
    @settings(max_examples=1, database=None, phases=["generate"])
    @given(scenarios(**{**LATE_BOOT, "faults": st.just(LATE_BOOT["faults"])}))
    def test(scenario):
        check(scenario)

    with pytest.raises(AssertionError, match="initial_grace"):
        test()
