"""The bundled class is violated if it misses a guarantee under what the user wrote."""

import pytest

import splitbrain as sb
from splitbrain.protocols.detectors.heartbeat import PushHeartbeat

pytestmark = pytest.mark.moderate


class SameHeartbeat(PushHeartbeat):
    pass


def run(timeout, **keys):
    scenario = {
        "protocol": "heartbeat",
        "nodes": 2,
        "parameters": {"detectors": {"fixed": {"timeout": timeout}}},
        "checks": [{"eventual-strong-accuracy": {"bound": "unknown"}}],
        "duration": "10s",
    }
    return sb.run({**scenario, **keys}, 1, trace=False)


def test_miss_under_written_settings_is_violated_and_names_the_setting():
    result = run("750ms")
    assert result.verdict == "violated"
    assert "parameters.detectors.fixed.timeout=" in str(result)
    assert run("3s").passed


@pytest.mark.parametrize(
    "keys",
    [
        {"protocol": f"{__name__}:SameHeartbeat"},
        {"draw": {"link.latency": ["1ms", "2ms"]}},
        {"nemesis": {"mode": "liveness", "kinds": ["link:delay"]}},
    ],
    ids=["subclass", "draw", "nemesis"],
)
def test_control_remains_for_a_subclass_and_a_drawn_environment(keys):
    verdict = run("750ms", **keys).verdict
    assert (verdict.verdict, verdict.rule) == ("unknown", "fair-bound")


@pytest.mark.parametrize(("delay", "verdict"), [("400ms", "violated"), ("10ms", "ok")])
def test_raft_must_serve_under_a_delay_that_never_ends(delay, verdict):
    scenario = {
        "protocol": "raft",
        "nodes": 3,
        "faults": [{"at": "1s", "link": "all", "delay": delay}],
        "checks": ["progress"],
        "duration": "3s",
    }
    result = sb.run(scenario, 1, trace=False)
    assert result.verdict == verdict
    assert result.passed or "election_timeout" in str(result)


def test_retransmission_that_a_lasting_loss_may_yet_let_through_is_inconclusive():
    scenario = {"protocol": "gossip", "nodes": 2, "link": {"loss": "99.999%"}, "checks": "auto"}
    verdict = sb.run(scenario, 1, trace=False).verdict
    assert (verdict.verdict, verdict.rule) == ("unknown", "fair-bound")
