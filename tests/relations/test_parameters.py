"""Without faults, a protocol works flawlessly with any reasonable value of each parameter."""

from dataclasses import fields

import pytest

from splitbrain._runtime.parameters import parameter_annotations, written_name
from splitbrain.protocols.clients.policy import Backoff, ClientOptions
from splitbrain.protocols.detectors.catalogue import KINDS
from splitbrain.scenarios.process.class_loading import hints_of
from splitbrain.scenarios.process.core_protocols import STARTER_PROTOCOLS
from splitbrain.scenarios.process.registry import resolve
from tests.relations.cases import (
    Case,
    Differs,
    Warns,
    assert_as_expected,
    every_protocol,
    every_seed,
    named,
)
from tests.relations.outcomes import flawless, holds
from tests.relations.starters import PROTOCOLS, REMOVED, edited, fault_free, scaled

VALUES = {
    "heartbeat": {
        "parameters.first_beat": ["0s", "5s"],
        "parameters.initial_grace": ["2s", None],
        "parameters.max_local_pause": ["100ms", "5s"],
        "parameters.sample_every": ["500ms"],
    },
    "phi-accrual": {
        "parameters.detectors.phi.threshold": [3, 16],
        "parameters.detectors.phi.window": [2, 10, 1000],
    },
    "gossip": {
        "parameters.mode": ["push", "pull"],
        "parameters.fanout": [2, 30],
        "parameters.period": ["200ms", "2s"],
        "parameters.phase": ["aligned"],
        "parameters.k": [5, 10],
        "parameters.counting": ["coin"],
        "parameters.removal": ["blind"],
        "parameters.connection_limit": [1, 2],
        "parameters.hunt_limit": [2],
    },
    "gossip-heartbeat": {
        "parameters.interval": ["200ms", "30s"],
        "parameters.mode": ["push-pull"],
        "parameters.fanout": [2, 30],
        "parameters.cleanup": ["0s", "1h"],
        "parameters.first_beat": ["0s", "5s"],
        "parameters.initial_grace": ["15s", None],
        "parameters.max_local_pause": ["100ms"],
        "parameters.sample_every": ["5s"],
        "parameters.monitors": [["n1", "n2"]],
        "parameters.detectors": [{kind: {}} for kind in ("fixed", "cassandra", "chitchat")],
    },
    "raft": {
        "parameters.election_timeout": ["75ms..150ms", "1s..2s"],
        "parameters.heartbeat": ["20ms", "100ms"],
        "parameters.pre_vote": [False],
        "parameters.sticky_leader": [False],
        "parameters.noop": [False],
        "parameters.fast_backup": [False],
        "parameters.pipeline": [False],
        "parameters.check_quorum": [True],
        "parameters.forward": [True],
        "parameters.follower_reads": [True],
        "parameters.priorities": [True],
        "parameters.reads": ["log"],
        "parameters.window": [1],
        "parameters.max_batch": [1],
        "parameters.batch": ["10ms", "200ms"],
        "parameters.chunk_timeout": ["0s", "200ms"],
        "parameters.snapshot_every": [1, 10],
        "parameters.max_uncommitted": [1],
        "parameters.session_lifetime": ["1s"],
        "parameters.keep_alive": ["1s"],
        "parameters.voters": [["n1", "n2", "n3"]],
        "parameters.learners": [["n5"]],
        "traffic.client.timeout": ["30ms", "6s"],
        "traffic.client.deadline": ["1s", None],
        "traffic.client.hedge": ["5ms"],
        "traffic.client.queue-time": ["10ms"],
        "traffic.client.backoff.base": ["1ms", "500ms"],
        "traffic.client.backoff.cap": ["20ms"],
    },
    "2pc": {
        "parameters.presume": ["commit", "nothing"],
        "parameters.cooperative": [True],
        "parameters.inquire": ["10ms", "2s"],
        "parameters.vote_timeout": ["50ms", "2s"],
        "parameters.resend": ["10ms", "5s"],
        "parameters.shards": [["n2", "n3", "n4"]],
    },
}
CANNOT_WORK = {
    "raft": [
        ("parameters.election_timeout", "200ms..200ms", "election_timeout"),
        ("parameters.heartbeat", "200ms", "heartbeat"),  # above the shortest election timeout
        ("parameters.heartbeat", "500ms", "heartbeat"),
    ],
    "2pc": [("parameters.vote_timeout", "15ms", "vote_timeout")],  # the round trip is 20 ms
}
INTERVALS = ("100ms", "1s", "5s", "30s")
ESTIMATORS = [
    ("fixed", {"timeout": "1500ms"}),
    ("deadline", {"interval": "1s", "acceptable_pause": "500ms"}),
    ("phi", {"min_std": "20ms"}),
    ("phi", {"min_std": "1s"}),
    ("phi", {"acceptable_pause": "3s"}),
    ("phi", {"first_heartbeat_estimate": "5s"}),
    ("phi", {"first_heartbeat_deviation": "0s"}),
    ("phi", {"max_interval": "2s"}),
    ("phi", {"prior": "2s", "prior_weight": 3}),
    ("nfd-s", {"eta": "1s", "delta": "200ms"}),
    ("nfd-e", {"eta": "1s", "alpha": "200ms"}),
    ("bertier", {"eta": "1s", "first_margin": "2s"}),
]
"""Settings of each kind of estimator that suit heartbeats every second."""


def cases(protocol):
    original = fault_free(protocol)
    for path, values in VALUES[protocol].items():
        for value in values:
            yield Case(f"{path}={value}", edited(original, {path: value}), flawless)
    for path, value, setting in CANNOT_WORK.get(protocol, ()):
        yield Case(f"{path}={value}", edited(original, {path: value}), Warns(setting))
    if protocol == "heartbeat":
        yield from estimator_cases(edited(original, {"nodes": 3}))
    if protocol == "gossip-heartbeat":  # the latency is 30 intervals
        hasty = edited(original, {"parameters.interval": "1ms", "duration": "100ms"})
        yield Case("interval=1ms", hasty, Warns("timeout"))
    if protocol == "2pc":
        # Participants now ask each other before some of them have been asked to vote. Such a
        # node aborts, as the protocol requires, so only the checks must hold.
        changes = {"parameters.cooperative": True, "parameters.inquire": "10ms"}
        scenario = edited(original, {**changes, "link": "5ms..40ms"})
        yield Case("cooperative, with inquiries before the last vote", scenario, holds)


def estimator_cases(original):
    for interval in INTERVALS:
        changes = {"parameters.interval": interval, "duration": scaled(interval, 40)}
        scenario = edited(original, {**changes, "parameters.detectors": REMOVED})
        yield Case(f"interval={interval}", scenario, flawless)
        for kind in KINDS:
            with_kind = edited(scenario, {"parameters.detectors": {kind: {}}})
            yield Case(f"interval={interval}, {kind}", with_kind, flawless)
    for kind, options in ESTIMATORS:
        scenario = edited(original, {"parameters.detectors": {kind: options}})
        yield Case(f"{kind}: {options}", scenario, flawless)
    suspects_from_origin = Differs(
        "NFD-S suspects a peer from its origin until the first heartbeat, and trusted it before",
        # Each of the three nodes makes one mistake about each of its two peers.
        lambda got: got.violated == {"strong-accuracy"} and got.counts["mistakes of nfd-s"] == 6,
    )
    changes = {"parameters.detectors": {"nfd-s": {"origin": "1ms"}}}
    yield Case("nfd-s with origin=1ms", edited(original, changes), flawless, suspects_from_origin)
    for kind in (kind for kind, (_, defaults) in KINDS.items() if "eta_us" in defaults):
        for eta in ("500ms", "2s"):
            scenario = edited(original, {"parameters.detectors": {kind: {"eta": eta}}})
            yield Case(f"{kind} with eta={eta}", scenario, Warns("eta"))


@pytest.mark.slow
@every_seed
@every_protocol
def test_any_reasonable_parameter_works_without_faults(protocol, seed):
    assert_as_expected(cases(protocol), seed)


@pytest.mark.moderate
@pytest.mark.parametrize(
    ("protocol", "edit"),
    [
        ("heartbeat", "interval=30s"),
        ("heartbeat", "interval=30s, akka"),
        ("heartbeat", "interval=5s, phi"),
        ("heartbeat", "interval=100ms, nfd-s"),
        ("heartbeat", "nfd-e with eta=500ms"),
        ("gossip", "parameters.mode=pull"),
        ("gossip-heartbeat", "interval=1ms"),
        ("raft", "parameters.election_timeout=1s..2s"),
        ("raft", "parameters.election_timeout=200ms..200ms"),
        ("2pc", "parameters.vote_timeout=15ms"),
        ("2pc", "cooperative, with inquiries before the last vote"),
    ],
)
def test_a_sample_of_parameters(protocol, edit):
    assert_as_expected(named(cases(protocol), edit))


def duration_parameters():
    """Yield each duration parameter that the code declares, as a protocol and a scenario path."""

    def durations(names):
        return [written_name(name) for name in names if name.endswith("_us")]

    for core in STARTER_PROTOCOLS:
        names = parameter_annotations(resolve(core.registered).cls, hints_of)
        for name in durations(names):
            yield core.registered, f"parameters.{name}"
    for kind, (_, defaults) in KINDS.items():
        if kind == "phi" or defaults.keys() != KINDS["phi"][1].keys():  # the others are presets
            for name in durations(defaults):
                yield "heartbeat", f"parameters.detectors.{kind}.{name}"
    for name in durations(field.name for field in fields(ClientOptions)):
        yield "raft", f"traffic.client.{'queue-time' if name == 'queue' else name}"
    for name in durations(field.name for field in fields(Backoff)):
        yield "raft", f"traffic.client.backoff.{name}"


def settings(section, prefix=""):
    """Yield the dotted path and the value of each setting in a scenario."""
    for key, value in section.items():
        if isinstance(value, dict):
            yield from settings(value, f"{prefix}{key}.")
        else:
            yield f"{prefix}{key}", value


def test_every_duration_parameter_is_varied_by_a_relation():
    varied = set()
    for core, protocol in zip(STARTER_PROTOCOLS, PROTOCOLS, strict=True):
        unedited = list(settings(fault_free(protocol)))
        for case in cases(protocol):
            edits = (setting for setting in settings(case.scenario) if setting not in unedited)
            varied |= {(core.registered, path) for path, _ in edits}
    declared = set(duration_parameters())
    assert ("raft", "parameters.election_timeout") in declared  # a field of RaftOptions
    assert not declared - varied, "add values for these parameters to VALUES or ESTIMATORS"
