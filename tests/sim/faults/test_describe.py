"""One-line descriptions of faults."""

from __future__ import annotations

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.sim.faults.describe import describe, describe_for_trace
from splitbrain.sim.faults.plan import Plan, parse_plan, serialize_plan
from splitbrain.sim.faults.recorded import describe_recorded, recorded_fault
from splitbrain.sim.faults.usage import postponed
from tests.sim.faults.sample_plans import FORMS, NODES, plans


@pytest.mark.slow
@given(plans)
def test_each_description_is_one_line_that_says_when(plan: Plan) -> None:
    for fault, value in zip(plan, serialize_plan(plan), strict=True):
        said = describe(fault)
        assert "\n" not in said
        assert all(str(value[key]) in said for key in ("at", "until") if key in value)


def test_different_faults_are_described_differently() -> None:
    said = [describe(fault) for _, fault in FORMS]
    assert len(set(said)) == len(said)


@pytest.mark.slow
@given(plans, st.sampled_from([0, 1_234_567]))
def test_a_trace_gives_back_each_fault_of_its_plan(plan: Plan, startup_us: int) -> None:
    header = {"plan": serialize_plan(plan), "nodes": NODES}
    for index, planned in enumerate(plan):
        fault = planned if planned.after else postponed(planned, startup_us)
        for kind, time_us in ("fault", fault.at_us), ("heal", fault.until_us):
            event = {"kind": kind, "t": time_us, "fault": index, "text": describe_for_trace(fault)}
            assert time_us is None or recorded_fault(header, event) == fault


@pytest.mark.parametrize("plan", [[], [{"at": "1s", "crash": "n2"}], [{"at": "1s", "melt": "n1"}]])
def test_a_fault_that_the_plan_lacks_keeps_its_recorded_text(plan) -> None:
    event = {"kind": "fault", "t": 1_000_000, "fault": 0, "text": "n1 crashes at 1s"}
    assert describe_recorded({"plan": plan, "nodes": NODES}, event) == event["text"]


def test_a_description_without_times_is_the_same_at_any_time() -> None:
    for _, fault in FORMS:
        later = replace(postponed(fault, 7), until_us=None)
        assert describe(later, times=False) == describe(fault, times=False)


@pytest.mark.parametrize(
    ("entry", "in_trace", "for_reader"),
    [
        (
            {"at": "1m", "for": "1s", "restart": "n1"},
            "n1 stops at 1m and restarts at 61s",
            "n1 crashes at 60s and restarts at 61s",
        ),
        (
            {"at": "0s", "hold": {"from": ["n1", "n2"], "to": ["n1", "n2"]}},
            "from 0s on messages between n1 and n2 and n1 and n2 are held back",
            "from 0s on messages between n1 and n2 are held back",
        ),
        (
            {"at": "0s", "hold": {"from": "n1", "to": ["n2", "n3"]}},
            "from 0s on messages between n1 and n2 and n3 are held back",
            "from 0s on messages between n1 and each of n2 and n3 are held back",
        ),
        (
            {"at": "2m", "after": {"sends": "Vote"}, "crash": "trigger", "escape": 1},
            "when a node sends Vote (from 2m on), that node crashes inside that step, "
            "when 1 message has left",
            "when a node sends Vote (from 120s on), that node crashes inside that step, "
            "when 1 message has left",
        ),
    ],
)
def test_traces_keep_their_wording(entry, in_trace, for_reader) -> None:
    (fault,) = parse_plan([entry], nodes=NODES)
    assert describe_for_trace(fault) == in_trace
    assert describe(fault, seconds=True) == for_reader
