"""The viewer's in-flight messages match the simulator's queue at the end of a run."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import Any

import pytest

from splitbrain.scenarios.loader import from_value, load
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.cluster.in_flight import list_in_flight_messages
from splitbrain.views.viewer.page_data import page_data

pytestmark = pytest.mark.moderate


TWO = {
    "name": "late",
    "title": "Late",
    "protocol": "heartbeat",
    "parameters": {"interval": "1s", "detectors": {"one": {"use": "fixed", "timeout": "9s"}}},
    "nodes": 2,
    "link": {"latency": "20ms"},
}


def in_flight_counts(run: RunResult, **part: Any) -> Counter[tuple[str, str, str]]:
    """Count the page's in-flight messages by sender, receiver and type."""
    about = page_data(run, quick=True, **part).about
    assert run.cluster.recorder is not None
    events = run.cluster.recorder.events()[about["first"] :]
    flying = about["flying"]["messages"]
    return Counter((events[event]["node"], to, name) for event, to, name, *_ in flying)


@pytest.mark.slow
@pytest.mark.parametrize("end_us", [5_281_000, 4_003_000])
def test_in_flight_messages_match_the_event_queue(end_us: int) -> None:
    run = run_scenario(replace(load("raft-rolling-restarts"), duration_us=end_us), 1)
    waiting = Counter(
        (one.envelope.src, one.envelope.dst, type(one.envelope.message).__name__)
        for one in list_in_flight_messages(run.cluster)
    )
    assert waiting and in_flight_counts(run) == waiting


def test_held_and_duplicated_messages_are_in_flight() -> None:
    """All of n1's messages are held, and duplicates of two n2 heartbeats are due after the end."""
    raw = {
        **TWO,
        "faults": [
            {"at": "0s", "hold": {"from": "n1", "to": "n2"}, "both": False},
            {
                "at": "0s",
                "message": {"from": "n2", "to": "n1"},
                "does": "duplicate",
                "by": "9s",
                "times": 2,
            },
        ],
        "duration": "4500ms",
    }
    flying = page_data(run_scenario(from_value(raw), 1)).about["flying"]["messages"]
    assert Counter((to, fate) for _, to, _, fate, _ in flying) == {
        ("n2", "hold"): 4,
        ("n1", "duplicate"): 2,
    }


def test_in_flight_limit_keeps_the_oldest_messages(monkeypatch: pytest.MonkeyPatch) -> None:
    """When all messages are held, the oldest are the ones that the user delivers next."""
    held = {"faults": [{"at": "1s", "hold": "all"}], "duration": "9s"}
    run = run_scenario(from_value({**TWO, **held}), 1)
    every = page_data(run, quick=True).about["flying"]
    monkeypatch.setattr("splitbrain.views.viewer.in_flight_messages.MAX_IN_FLIGHT", 3)
    some = page_data(run, quick=True).about["flying"]
    assert some["messages"] == every["messages"][:3]
    assert some["left_out"] == len(every["messages"]) - 3 > 0
