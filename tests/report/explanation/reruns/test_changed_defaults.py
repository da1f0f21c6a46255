"""A violation names the defaults that have changed, if the run passes with their former values."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

import splitbrain as sb
from splitbrain.testing import check, scenarios

pytestmark = pytest.mark.moderate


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
    return next((note for note in sb.explain(run).notes if "Defaults have changed" in note), "")


def test_a_timeout_that_follows_the_interval_is_named_with_its_cure():
    note = note_of(LATE_DETECTION)
    assert "timeout of the detector heartbeat is 7.5s (was 3s)" in note
    assert "passes" in note and 'add `release: "0.5"`' in note
    assert sb.run(LATE_DETECTION, release="0.5").passed


def test_only_the_default_that_differs_is_named():
    note = note_of(LATE_BOOT)
    assert "initial_grace of the detector heartbeat is 4s (was 10s)" in note
    assert "timeout of" not in note


def test_nothing_is_named_if_the_former_values_would_not_help():
    assert note_of(LATE_BOOT, faults=[{"at": "0s", "for": "15s", "pause": "n2"}]) == ""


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


def calls_end_within_6s(run):
    return all((one.completed_us or run.end_us) - one.invoked_us < 6e6 for one in run.history)


def test_the_clients_deadline_is_named_if_a_call_outlasts_the_former_one():
    patient = {
        "protocol": "single-copy",
        "nodes": 1,
        "duration": "12s",
        "traffic": {"clients": 1, "think": "1s", "client": {"timeout": "6s"}},
        "faults": [{"at": "2s", "partition": [["c1"]]}],
    }

    note = note_of(patient, checks=[calls_end_within_6s])
    assert "deadline of the clients is 30s (was 5s)" in note


@sb.message
class Stamp:
    sent_us: int


@sb.timer
class StampDue:
    pass


@sb.process(clock=True)
class Stamper:
    """Expects messages in the order of sending, which a constant latency gives."""

    peers: tuple[sb.NodeId, ...]
    latest_us: int = sb.volatile(0)
    is_ordered: bool = sb.volatile(True)

    def on_start(self, ctx):
        ctx.set_timer(StampDue(), after=(20 * sb.MS, 80 * sb.MS))

    @sb.on_timer(StampDue)
    def stamp(self, ctx, t):
        for peer in self.peers:
            ctx.send(peer, Stamp(ctx.now()))
        self.on_start(ctx)

    @sb.on(Stamp)
    def receive(self, ctx, src, m):
        self.is_ordered &= m.sent_us >= self.latest_us
        self.latest_us = m.sent_us


def stamps_are_ordered(state):
    return all(one.is_ordered for one in state.processes)


STAMPS = {"protocol": Stamper, "nodes": 3, "link": "1ms", "duration": "2s", "seeds": [4]}
STAMPS["checks"] = [{"always": {"that": stamps_are_ordered}}]


def test_a_generated_pause_that_interleaves_is_named_with_its_cure():
    nemesis = {"mode": "liveness", "kinds": ["pause"], "stop": "1500ms", "intensity": "100%"}
    assert 'release: "0.6"' in note_of(STAMPS, nemesis=nemesis)
    assert sb.run(STAMPS, nemesis=nemesis, release="0.6").passed


def test_a_listed_pause_that_interleaves_is_no_default():
    pause = {"at": "100ms", "for": "1s", "pause": "n1", "interleave": True}
    assert note_of(STAMPS, faults=[pause]) == ""


def test_a_property_test_written_for_0_5_gets_the_note():
    @settings(max_examples=1, database=None, phases=["generate"])
    @given(scenarios(**{**LATE_BOOT, "faults": st.just(LATE_BOOT["faults"])}))
    def test(scenario):
        check(scenario)

    with pytest.raises(AssertionError, match="initial_grace"):
        test()
