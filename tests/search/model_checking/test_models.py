"""Building models from scenarios and from bare protocols."""

from __future__ import annotations

from pathlib import Path

import pytest

from splitbrain.scenarios.loader import load, scenario_of
from splitbrain.search.model_checking import limits, model_of_protocol, model_of_scenario
from splitbrain.sim.explore.explorer import explore
from splitbrain.sim.validation import FieldError

pytestmark = pytest.mark.moderate


def test_calls_that_a_scenario_lists_are_in_its_model(tmp_path: Path) -> None:
    path = tmp_path / "calls.yaml"
    path.write_text(
        "name: calls\ntitle: Two calls\nprotocol: raft\nnodes: 3\n"
        "traffic:\n  clients: 2\n  machine: kv\n  calls:\n"
        "    - {at: 1s, client: c1, put: [x, '1']}\n    - {at: 2s, client: c2, get: x}\n"
        "checks: [replicated-log]\nduration: 6s\n"
    )
    model, left_out = model_of_scenario(load(path), timeouts=1, messages=3)
    assert list(model.nodes) == ["n1", "n2", "n3", "c1", "c2"]
    assert [list(model.operations[c]) for c in ("c1", "c2")]
    assert left_out == []
    found = explore(model, states=2_000)
    assert found.results["bounds of the log"].verdict == "unknown"
    assert found.facts == {}


def test_calls_without_a_fixed_node_are_assigned_round_robin(tmp_path: Path) -> None:
    path = tmp_path / "tiny.yaml"
    path.write_text(
        "name: tiny\ntitle: Three sites\nprotocol: anti-entropy\nparameters: {period: 500ms}\n"
        "nodes: 3\nlink: {latency: 5ms}\nchecks: [{converged: {field: store}}]\nduration: 6s\n"
        "workload:\n  - {at: 1s, every: 1s, times: 4, node: {random: 1}, invoke: Put,\n"
        "     with: {key: k, value: 'v{i}'}}\n"
    )
    model, left_out = model_of_scenario(load(path), calls=4)
    assert {n: [c.value for c in calls] for n, calls in model.operations.items()} == {
        "n1": ["v1", "v4"], "n2": ["v2"], "n3": ["v3"],
    }  # fmt: skip
    assert any("called round-robin" in text for text in left_out)
    fewer, left_out = model_of_scenario(load(path))
    assert {n: [c.value for c in calls] for n, calls in fewer.operations.items()} == {
        "n1": ["v1"], "n2": ["v2"],
    }  # fmt: skip
    assert "2 more calls of the workload" in left_out


def test_a_model_can_be_built_from_a_protocol_alone() -> None:
    model, left_out = model_of_protocol("raft", 5, crashes=1)
    assert (len(model.nodes), model.crashes, left_out) == (5, 1, [])
    with pytest.raises(FieldError):
        model_of_protocol("rafft", 3)


def test_the_model_includes_the_seeded_bug() -> None:
    scenario = scenario_of(load("paxos-crashes"), {"mistake": "takes-first-vote"})
    model, _ = model_of_scenario(scenario)
    assert {type(node).__name__ for node in model.nodes.values()} == {"TakesFirstVote"}


def test_a_custom_invariant_is_checked_in_every_state(lock: dict[str, object]) -> None:
    model, left_out = model_of_scenario(scenario_of(lock))
    assert not left_out
    assert explore(model).verdict.verdict == "violated"


def test_field_limits_are_parsed() -> None:
    assert limits(("current_term=2", "n=0")) == {"current_term": 2, "n": 0}
    with pytest.raises(FieldError, match="FIELD=N, such as current_term=2"):
        limits(("current_term",))
