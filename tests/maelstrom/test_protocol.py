"""The wire format, replies, services, topologies, scripted calls and the alternating nemesis."""

from __future__ import annotations

import json
from itertools import pairwise
from random import Random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from splitbrain.protocols.step import Recording
from splitbrain.scenarios.traffic.maelstrom.generators import GENERATORS
from splitbrain.scenarios.traffic.parse import parse_traffic
from splitbrain.scenarios.traffic.spec import ScriptedCall
from splitbrain.sim.faults.nemesis import draw_plan
from splitbrain.sim.faults.nemesis_spec import parse_nemesis
from splitbrain.sim.programs.maelstrom.client import outcome_of_reply
from splitbrain.sim.programs.maelstrom.messages import (
    format_message_line,
    message_from_body,
    parse_message_line,
)
from splitbrain.sim.programs.maelstrom.operations import WORKLOADS, Add, Cas, Poll, Read, Txn
from splitbrain.sim.programs.maelstrom.services import SERVICES
from splitbrain.sim.programs.maelstrom.topologies import neighbours

pytestmark = pytest.mark.moderate


TEXT = st.text('aé"\n$ ', max_size=3)
JSON = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats(-1e30, 1e30) | TEXT,
    lambda inner: st.lists(inner) | st.dictionaries(TEXT, inner),
    max_leaves=5,
)


@pytest.mark.slow
@settings(max_examples=50, derandomize=True)
@given(st.just("gossip") | JSON, JSON, st.sampled_from(["n0", "c1"]), st.integers(0, 30))
def test_line_survives_the_network_and_a_truncated_one_is_rejected(kind, value, src, cut):
    sent = {"id": 3, "src": src, "dest": "n1", "body": {"type": kind, "from": value}}
    line = json.dumps(sent, sort_keys=True)
    received = json.loads(format_message_line(3, "n0", *parse_message_line("n0", line)))
    assert json.dumps(received, sort_keys=True) == line
    with pytest.raises(ValueError, match=r"truncated|malformed|blank"):
        parse_message_line("n0", line[:cut])


@pytest.mark.parametrize("depth", [100, 100_000])
def test_deep_nesting_is_rejected(depth):
    with pytest.raises(ValueError, match=r"(?i)deep|recursion|stack"):
        parse_message_line(
            "n0", '{"src":"n0","dest":"n1","body":{"x":' + "[" * depth + "]" * depth + "}}"
        )


@pytest.mark.parametrize(
    ("workload", "call", "body", "kind"),
    [
        ("g-set", Add(1), {"type": "error", "code": 11}, "fail"),
        ("g-set", Add(1), {"type": "error", "code": 13}, "info"),
        ("g-set", Add(1), {"type": "error"}, "info"),
        ("g-set", Read(), {"type": "error", "code": 20}, "fail"),
        ("g-set", Read(), {"type": "read_ok", "value": None}, "ok"),
        ("g-set", Read(), {"type": "read_ok"}, "info"),
        ("g-set", Add(1), {"type": "add_ok", "msg_id": 4}, "ok"),
        ("g-set", Add(1), {"type": "add_ok", "msg_id": None}, "info"),
        ("g-set", Add(1), {"type": "add_ok", "msg_id": "4"}, "info"),
        ("g-counter", Read(), {"type": "read_ok", "value": True}, "info"),
        ("lin-kv", Cas(0, 1, 2), {"type": "error", "code": 22}, "ok"),
        ("kafka", Poll({}), {"type": "poll_ok", "msgs": {"1": [[0]]}}, "info"),
        ("txn-rw-register", Txn((("w", 1, 2),)), {"type": "txn_ok", "txn": [["w", 1, 3]]}, "info"),
    ],
)
def test_reply_determines_the_outcome(workload, call, body, kind):
    assert (
        outcome_of_reply(WORKLOADS[workload][type(call)], call, message_from_body(body)).kind
        == kind
    )


def service(name, seed=0):
    process, ctx = SERVICES[name](me=name), Recording(choose=Random(seed).choice)
    return lambda caller, type, **body: process.execute(
        ctx, caller, message_from_body({"type": type, **body})
    )


def test_lin_kv_compares_json_values():
    call, cas = service("lin-kv"), {"key": [1], "from": 1, "to": True}
    assert call("n0", "cas", **cas)["code"] == 20
    assert call("n0", "cas", **cas, create_if_not_exists=True)["type"] == "cas_ok"
    assert call("n0", "cas", **cas)["code"] == 22
    assert call("n1", "read", key=[1])["value"] is True


def test_seq_kv_reads_are_stale_but_monotonic_until_a_write():
    call = service("seq-kv")
    for value in range(100):
        call("n0", "write", key="k", value=value)
    assert {call(f"r{n}", "read", key="k")["value"] for n in range(400)} == set(range(68, 100))
    values = [call("n1", "read", key="k")["value"] for _ in range(20)]
    assert values == sorted(values) and values[0] < values[-1] == 99
    call("n2", "write", key="other", value=0)
    assert call("n2", "read", key="k")["value"] == 99


def test_lww_kv_misses_writes_and_then_converges():
    first = set()
    for seed in range(10):
        call = service("lww-kv", seed)
        call("n0", "write", key="k", value=1)
        values = [call("n0", "read", key="k").get("value") for _ in range(40)]
        first.add(values[0])
        assert values[-10:] == [1] * 10
    assert first == {None, 1}


@pytest.mark.parametrize(
    ("shape", "expected"),
    [
        ("grid", "bd ace b ae bd"),
        ("line", "b ac bd ce d"),
        ("tree", "bc ade a b b"),
        ("tree3", "bcd ae a a b"),
        ("total", "bcde acde abde abce abcd"),
    ],
)
def test_topology_neighbours(shape, expected):
    assert " ".join(map("".join, neighbours(shape, "abcde").values())) == expected


@pytest.mark.parametrize("workload", WORKLOADS)
def test_generated_calls_survive_scripting(workload):
    traffic = parse_traffic({"maelstrom": workload})
    generator = GENERATORS[workload](traffic, 1, Random(1))
    calls = tuple(ScriptedCall(at, "c1", generator.next_call(0)) for at in range(40))
    written = json.loads(json.dumps([traffic.call_value(call) for call in calls]))
    assert parse_traffic({"maelstrom": workload, "calls": written}).calls == calls


def test_nemesis_interval_alternates_faults_and_gaps():
    spec = parse_nemesis({"kinds": ["partition"], "interval": "1s", "start": "1s", "stop": "401s"})
    assert parse_nemesis(spec.to_value()) == spec
    faults = draw_plan(spec, "abcde", Random(1)).faults
    times = [time for fault in faults for time in (fault.at_us, fault.until_us)]
    assert times[0] == 1_000_000 and times[-1] <= spec.stop_us
    assert all(0 < later - earlier <= 2_000_000 for earlier, later in pairwise(times))
    assert len(faults) == pytest.approx(200, rel=0.1)
