"""Parsing of Raft parameters in scenario files."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.protocols.api import MINUTE, MS, SECOND
from splitbrain.protocols.consensus.raft.options import RaftOptions
from splitbrain.protocols.machines.bank import Bank
from splitbrain.protocols.machines.kv import KeyValueStore
from splitbrain.scenarios.process.factory import ProcessFactory
from splitbrain.scenarios.process.parameters import parse_parameters
from splitbrain.scenarios.process.registry import PROTOCOLS, resolve
from splitbrain.sim.topology.topology import Topology
from splitbrain.sim.validation import FieldError
from tests.sim.talkers import mesh

RAFT = PROTOCOLS["raft"]


def test_every_kind_of_parameter_is_parsed() -> None:
    raw: dict[object, object] = {
        "election_timeout": ["150ms", "0.3s"],
        "heartbeat": "40000µs",
        "pre_vote": False,
        "machine": "bank",
        "snapshot_every": 1000,
        "session_lifetime": 0,
        "learners": ["n4"],
        "priority": 2,
        "reads": "log",
        "logs": {"n1": [1]},  # not for the class: what is on the disk at the start
    }
    assert parse_parameters(RAFT, raw) == {
        "initial": Bank(),
        "learners": ("n4",),
        "priority": 2,
        "options": RaftOptions(
            election_timeout_us=(150 * MS, 300 * MS),
            heartbeat_us=40 * MS,
            pre_vote=False,
            snapshot_every=1000,
            session_lifetime_us=0,
            reads="log",
        ),
    }
    assert parse_parameters(RAFT, {}) == {}


@pytest.mark.parametrize(
    ("value", "us"),
    [("1s..2s", (SECOND, 2 * SECOND)), ("1s", (SECOND, SECOND)), (["1ms", "1.5 ms"], (1000, 1500))],
)
def test_duration_ranges_are_parsed(value: object, us: tuple[int, int]) -> None:
    given = parse_parameters(RAFT, {"election_timeout": value})
    assert given["options"].election_timeout_us == us


def test_minutes_may_be_called_min() -> None:
    given = parse_parameters(RAFT, {"session_lifetime": "5min"})
    assert given["options"].session_lifetime_us == 5 * MINUTE


@pytest.mark.parametrize(
    ("raw", "says"),
    [
        ({"speed": 3}, "the parameters of raft: voters, learners"),
        ({"hartbeat": "1s"}, "did you mean 'heartbeat'?"),
        (
            {"machine": "tape"},
            "machine: given 'tape', allowed: a machine (or module:Class): kv, bank",
        ),
        ({"heartbeat": 50}, 'add a unit: "50ms"'),
        ({"heartbeat": "0ms"}, "heartbeat: given '0ms', allowed: at least 1"),
        ({"heartbeat": "0.0001ms"}, "not a whole number of µs"),
        ({"heartbeat_us": 50}, "write heartbeat: with a duration"),
        ({"election_timeout": ["1s", "2s", "3s"]}, "a range of durations such as"),
        ({"election_timeout": ["2s", "1s"]}, "the smaller one first"),
        ({"election_timeout": 0}, "election_timeout: given 0, allowed: an ascending range"),
        ({"pre_vote": "yes"}, "pre_vote: given 'yes', allowed: true or false"),
        ({"window": 1.5}, "window: given 1.5, allowed: a whole number"),
        ({"window": 0}, "window: given 0, allowed: at least 1"),
        ({"trailing": -1}, "trailing: given -1, allowed: at least 0"),
        ({"reads": "fast"}, "reads: given 'fast', allowed: one of: log, index, lease"),
        ({"reads": "lease"}, "clock_drift_ppm: given nothing, allowed: a clock drift bound"),
        ({"voters": "n1"}, "voters: given 'n1', allowed: a list"),
    ],
)
def test_validation_errors_name_the_parameter(raw: Any, says: str) -> None:
    with pytest.raises(FieldError) as caught:
        parse_parameters(RAFT, raw)
    assert says in str(caught.value)


def test_all_validation_errors_are_reported_together() -> None:
    with pytest.raises(FieldError) as caught:
        parse_parameters(RAFT, {"heartbeat": 50, "window": "wide", "noop": 1})
    assert [error.path for error in caught.value.errors] == [("heartbeat",), ("window",), ("noop",)]


def test_a_cluster_of_servers_from_a_scenario() -> None:
    protocol = resolve("splitbrain.protocols.consensus.raft.server:RaftServer")
    topology: Topology = mesh(3)
    make = ProcessFactory(
        protocol, {"machine": "kv", "heartbeat": "20ms"}, topology.nodes, topology
    )
    made = make("n2")
    assert (made.me, made.members, made.options.heartbeat_us) == ("n2", topology.nodes, 20 * MS)
    assert made.initial == KeyValueStore()
