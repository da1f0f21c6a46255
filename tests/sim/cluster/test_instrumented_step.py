"""The instrumented path produces the same run as the fast path."""

from __future__ import annotations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from splitbrain.protocols.api import SECOND
from splitbrain.sim.faults import faults as f
from tests.sim.cluster.step_modes import (
    FAULTS,
    lines,
    outcome,
    run,
)

pytestmark = pytest.mark.moderate


@pytest.mark.slow
@settings(max_examples=40)
@given(st.lists(FAULTS, max_size=4).map(tuple), st.integers(0, 1000))
def test_all_execution_paths_agree(plan: tuple[f.Fault, ...], seed: int) -> None:
    runs = [run(plan, seed, way) for way in ("direct", "unrecorded", "recorded", "held")]
    direct, *others = map(outcome, runs)
    assert others == [direct] * 3
    assert lines(runs[2]) == lines(runs[3])


@pytest.mark.slow
def test_another_seed_gives_another_run() -> None:
    digests = set()
    for seed in range(5):
        recorder = run((), seed, "recorded").recorder
        assert recorder is not None
        digests.add(recorder.digest)
    assert len(digests) == 5


@pytest.mark.parametrize("way", ["recorded", "held"])
def test_every_event_has_a_cause_that_came_before_it(way: str) -> None:
    plan = (
        f.Crash(at_us=SECOND, until_us=2 * SECOND, targets=(f.Target("node", "n1"),)),
        f.Link(at_us=0, src=(f.Target("all"),), dst=(f.Target("all"),), loss=0.2, duplicate=0.2),
    )
    recorder = run(plan, 3, way).recorder
    assert recorder is not None
    events = recorder.events()
    assert [event["id"] for event in events] == list(range(len(events)))
    kinds = {event["kind"] for event in events}
    assert kinds >= {"start", "timer", "message", "operation", "drop", "duplicate", "crash",
                     "recover", "fault", "heal"}  # fmt: skip
    for event in events:
        if event["cause"] is not None:
            assert event["cause"] < event["id"]
        if event["kind"] == "message":
            sender = events[event["cause"]]
            effect = sender["effects"][event["index"]]
            assert sender["node"] == event["src"]
            assert effect["send"] == event["node"]
            assert effect["value"] == event["value"]
