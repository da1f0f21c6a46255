"""Tests for reconstructing node states at the start of a trace window."""

from __future__ import annotations

import pytest

from splitbrain.protocols.canonical import to_json_data
from splitbrain.protocols.step import field_names, flatten_snapshot, snapshot
from splitbrain.views.viewer.initial_state import StateReplayer, build_initial_states
from tests.browser.conftest import run_first_seed

pytestmark = pytest.mark.slow


NAMES = (
    "two-phase-coordinator-crash",
    "abd-rolling-restarts",
    "flapping-node",
    "beyond-paxos-twin",
)


@pytest.mark.parametrize("name", NAMES)
def test_replaying_a_trace_prefix_reconstructs_node_states(name: str) -> None:
    run = run_first_seed(name)
    assert run.cluster.recorder is not None
    _, *lines = run.cluster.recorder.lines()
    past = StateReplayer(build_initial_states(run.cluster.recorder.header))
    for line in lines:
        past.add(line)
    twins = {twin.id: twin for twin in run.cluster.twins.copies.values()}
    for name, node in {**run.cluster.nodes, **twins}.items():
        values = map(to_json_data, flatten_snapshot(node.process, snapshot(node.process)))
        fields = dict(zip(field_names(node.process), values, strict=True))
        assert past.nodes[name]["up"] == node.up
        assert past.nodes[name]["fields"] == fields
        running = [to_json_data(value) for value, timer in node.timers.items() if timer.due >= 0]
        assert sorted(map(repr, running)) == sorted(
            repr(timer["timer"]) for timer in past.nodes[name]["timers"].values()
        )
