"""The report warns of settings that cannot work as meant, and Python does not."""

import warnings

import pytest

import splitbrain as sb

PROPOSE = {"workload": [{"at": "0s", "node": "n1", "invoke": "Propose", "with": {"value": 1}}]}
WRITE = {"write": {"n2/x": 1, "n3/y": 1}}
TRANSACT = {"workload": [{"at": "0s", "node": "n1", "invoke": "Transact", "with": WRITE}]}
CHAIN = {
    "protocol": {"master": "chain-master", "server": "chain-replication"},
    "nodes": {"master": 1, "server": 2},
}
PAUSE = {"kind": "pause", "targets": ["n3"], "for": "2500ms"}


def run(**scenario):
    return sb.run({"protocol": "heartbeat", "nodes": 3, "duration": "1s", **scenario}, trace=False)


def test_timeout_below_the_interval_is_a_line_of_the_report():
    parameters = {"interval": "5s", "detectors": {"fixed": {"timeout": "3s"}}}
    with warnings.catch_warnings(action="error"):
        result = run(parameters=parameters)
    (warning,) = result.setup_warnings
    assert "fixed (3s) is below the heartbeat interval (5s)" in warning
    assert result.to_json()["warnings"] == [{"message": warning}]
    assert "\n  warning: the timeout of" in str(result)


def test_one_slow_sender_gets_advice_on_the_timeout_and_not_on_the_grace():
    slow = {"node_parameters": {"n2": {"interval": "5s"}}, "checks": ["strong-accuracy"]}
    result = run(**slow, duration="20s")
    (warning,) = result.setup_warnings
    assert warning.endswith("set timeout: 15s")
    assert not result.cluster.warnings and not result.passed
    cured = run(**slow, duration="20s", parameters={"detectors": {"fixed": {"timeout": "15s"}}})
    assert cured.passed and not cured.setup_warnings


@pytest.mark.parametrize(
    ("scenario", "parameters", "key"),
    [
        ({"protocol": "bully"}, {"answer_timeout": "50ms"}, "answer_timeout"),
        ({"protocol": "ping-ack"}, {"timeout": "20ms"}, "timeout"),
        ({"protocol": "swim"}, {"timeout": "50ms"}, "timeout"),
        ({"protocol": "lifeguard"}, {"timeout": "50ms"}, "timeout"),
        ({"protocol": "paxos", **PROPOSE}, {"retry_min": "100ms"}, "retry_min"),
        ({"protocol": "paxos"}, {"retry_min": "10ms", "retry_max": "100ms"}, "retry_max"),
        ({"protocol": "pbft", "nodes": 4}, {"view_timeout": "50ms"}, "view_timeout"),
        ({"protocol": "abd"}, {"request_timeout": "100ms"}, "request_timeout"),
        ({"protocol": "dynamo"}, {"request_timeout": "50ms"}, "request_timeout"),
        ({"protocol": "dynamo"}, {"quorum": "sloppy"}, "fallback_timeout"),
        ({"protocol": "paxos-commit"}, {"inquire": "20ms"}, "inquire"),
        (
            {"protocol": "three-phase-commit", **TRANSACT},
            {"answer_timeout": "50ms", "inquire": "1s"},
            "answer_timeout",
        ),
        (CHAIN, {"ping_interval": "10ms"}, "ping_interval"),
    ],
)
def test_timeout_below_the_round_trip_gets_a_setting_that_suffices(scenario, parameters, key):
    assert not run(**scenario, parameters=parameters, link="1ms").setup_warnings
    (warning,) = run(**scenario, parameters=parameters, link="40ms").setup_warnings
    value = warning.rpartition(f"; set {key}: ")[2]
    assert not run(**scenario, parameters={**parameters, key: value}, link="40ms").setup_warnings


def test_distant_minority_slows_the_bully_but_not_paxos():
    far = {"latency": "300ms"}
    topology = {"edges": [["n1", "n2"], ["n1", "n3", far], ["n2", "n3", far]]}
    near = {"n1": {"retry_min": "100ms"}, "n2": {"retry_min": "100ms"}}
    assert not run(protocol="paxos", topology=topology, node_parameters=near).setup_warnings
    assert "round trip takes 600ms" in run(protocol="bully", topology=topology).setup_warnings[0]


def test_dead_relay_is_named():
    routed = {"topology": {"line": {}, "mode": "hops"}, "duration": "3s"}
    (warning,) = run(**routed, faults=[{"at": "1s", "crash": "n2"}]).setup_warnings
    assert "4 messages did not arrive because a relay was down (n2)" in warning
    assert not run(**routed, faults=[{"at": "1s", "crash": "n3"}]).setup_warnings


@pytest.mark.parametrize(
    ("kind", "more", "is_warned"),
    [
        (PAUSE, {}, True),
        ({**PAUSE, "after": {"sends": "Heartbeat"}}, {}, True),
        (PAUSE, {"mode": "liveness", "heal_at": "4s"}, False),
        ({**PAUSE, "for": "1us..2500ms"}, {}, False),
        ("pause", {}, False),
    ],
)
def test_stop_that_shortens_a_given_length_is_named(kind, more, is_warned):
    nemesis = {"kinds": [kind], "budget": 1, "start": "1s", "stop": "1200ms", **more}
    found = run(nemesis=nemesis, duration="4s").setup_warnings
    assert ["`stop` (1.2s) ends a generated pause" in one for one in found] == [True] * is_warned
