"""A node's JSON parameters have the same meaning as in a scenario file."""

from __future__ import annotations

from enum import Enum
from typing import Any

import pytest

from splitbrain.grpc_demo.parameters import read_parameters
from splitbrain.protocols.api import MS, Map, process
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.dissemination.rumor import RumorMongering
from splitbrain.scenarios.process.parameters import parse_parameters
from splitbrain.scenarios.process.registry import PROTOCOLS

pytestmark = pytest.mark.moderate


@pytest.mark.parametrize(
    "written",
    [
        {"election_timeout": "600ms..1200ms", "heartbeat": "100ms", "batch": "1us"},
        {"election_timeout": ["0.5s", "1s"], "heartbeat": "40000µs", "session_lifetime": "5min30s"},
        {"election_timeout": "1 s", "session_lifetime": 0, "clock_drift_ppm": 200},
        {"machine": "bank", "voters": ["n1", "n2"], "learners": [], "priority": 3},
        {"reads": "log", "noop": False, "window": 7},
        {},
    ],
)
def test_node_and_scenario_parse_parameters_identically(written: dict[str, Any]) -> None:
    assert read_parameters(RaftServer, written) == parse_parameters(PROTOCOLS["raft"], written)


def test_times_of_any_process_may_be_durations() -> None:
    for written in ({"period": "100ms", "k": 3}, {"period_us": 100_000, "k": 3}):
        assert read_parameters(RumorMongering, written) == {"period_us": 100 * MS, "k": 3}


@pytest.mark.parametrize(
    ("written", "says"),
    [
        (
            {"speed": 3},
            "unknown parameter 'speed'; expected one of: me, members, voters, learners,",
        ),
        ({"hartbeat": "30ms"}, "unknown parameter 'hartbeat'; did you mean 'heartbeat'?"),
        ({"machine": "tape"}, "machine: expected one of: kv, bank, lock, counter"),
        ({"heartbeat": 50}, "heartbeat: expected a duration such as 150ms or 2s, got 50"),
        (
            {"heartbeat": "0.0001ms"},
            "heartbeat: expected a whole number of microseconds, got '0.0001ms'",
        ),
        (
            {"heartbeat": ["1s", "2s"]},
            "heartbeat: expected a duration such as 150ms or 2s, got ['1s', '2s']",
        ),
        ({"pre_vote": "yes"}, "pre_vote: expected true or false, got 'yes'"),
        ({"voters": "n1"}, "voters: expected a list, got 'n1'"),
        ({"window": 0}, "window 0 is invalid, expected: at least 1"),
    ],
)
def test_invalid_parameters_are_reported(written: dict[str, Any], says: str) -> None:
    with pytest.raises(ValueError) as caught:
        read_parameters(RaftServer, written)
    assert says in str(caught.value)


class Mode(Enum):
    PUSH_PULL = 1


@process
class Tunable:
    me: str = "n1"
    mode: Mode | None = None
    loss: float = 0.0
    zones: frozenset[str] = frozenset()
    delays_us: Map[str, int] | None = None
    backoff_us: tuple[int, ...] = ()
    grace_us: int | None = 1


@pytest.mark.parametrize(
    ("key", "value", "name", "expected"),
    [
        ("mode", "push-pull", "mode", Mode.PUSH_PULL),
        ("loss", "5%", "loss", 0.05),
        ("zones", ["a", "b"], "zones", frozenset("ab")),
        ("delays", {"n2": "1ms"}, "delays_us", Map({"n2": MS})),
        ("backoff", ["1ms"], "backoff_us", (MS,)),
        ("grace", None, "grace_us", None),
        ("me", "n2", "me", "n2"),
        ("grace_us", 5, "grace_us", 5),
        ("backoff", "1ms..2ms..3ms", "backoff_us", (MS, 2 * MS, 3 * MS)),
    ],
)
def test_node_accepts_scenario_syntax_and_its_own_extensions(
    key: str, value: object, name: str, expected: object
) -> None:
    assert read_parameters(Tunable, {key: value}) == {name: expected}
