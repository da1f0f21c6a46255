"""Replaying model-checker counterexamples as ordinary runs."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.protocols.step import snapshot
from splitbrain.scenarios.loader import from_value, load
from splitbrain.search.model_checking.replay import Search, replay_from_header, replay_path
from splitbrain.sim.explore.explorer import explore
from splitbrain.sim.explore.result import Path
from splitbrain.sim.trace.read import parse_trace
from tests.search.model_checking.small_scenarios import COMMIT, registers

pytestmark = pytest.mark.moderate


BUDGETS = {"timeouts": 1, "crashes": 1, "partitions": 1, "drops": 1, "duplicates": 1}


def found(raw: dict[str, Any], **options: Any) -> tuple[Any, Search, Path]:
    """Return the scenario, the search options and the first counterexample."""
    scenario, search = from_value(raw), Search(options)
    exploration = explore(search.model(scenario)[0])
    assert exploration.verdict.verdict == "violated"
    return scenario, search, next(iter(exploration.paths.values()))


def test_run_checks_confirm_the_counterexample() -> None:
    run = replay_path(*found(registers("linearizable", "single-copy"), timeouts=0))
    assert [(name, result.verdict) for name, result in run.checks] == [("linearizable", "violated")]
    assert run.cluster.history[-1].outcome is not None
    assert run.on == "explorer"


@pytest.mark.slow
def test_the_trace_header_reproduces_the_run() -> None:
    raw = {**COMMIT, "mistake": "decision-not-forced"}
    scenario, search, path = found(raw, timeouts=1, crashes=1, crashable=("n1",))
    run = replay_path(scenario, search, path)
    assert run.checks[0][0] == "atomic-commit"
    assert run.plan.faults
    assert run.cluster.recorder is not None
    explored = run.cluster.recorder.header["explored"]
    assert replay_from_header(scenario, explored).digest == run.digest


@pytest.mark.slow
def test_a_byzantine_double_vote_is_found_and_replayed() -> None:
    """In the shortest counterexample, both proposers contact the two copies of n2."""
    raw = {**load("beyond-paxos-twin").raw, "faults": []}
    scenario, search, path = found(raw, timeouts=0, twins=("n2",))
    run = replay_path(scenario, search, path)
    assert [(name, result.verdict) for name, result in run.checks] == [("agreement", "violated")]
    assert run.cluster.recorder is not None
    trace = parse_trace(run.cluster.recorder.lines())
    assert replay_from_header(scenario, trace.header["explored"]).digest == run.digest
    votes = [e for e in trace.events if e["kind"] == "message" and e["src"] == "n2"]
    assert {trace.events[vote["cause"]]["node"] for vote in votes} == {"n2", "n2.twin"}


@pytest.mark.slow
def test_every_kind_of_step_can_be_replayed() -> None:
    """Replaying random walks with all fault kinds enabled reproduces the node states."""
    scenario, search = from_value(COMMIT), Search(BUDGETS)
    model = search.model(scenario)[0]
    kinds = set()
    for seed in range(1, 30):
        path = walked(model, seed)
        kinds.update(shown.step.kind for shown in path.steps)
        run = replay_path(scenario, search, path)
        assert run.checks == []
        last = {shown.step.node: shown.step.after for shown in path.steps if shown.step.node}
        for name, after in last.items():
            node = run.cluster.nodes[name]
            assert node.up == (after is not None)
            assert after is None or snapshot(node.process) == snapshot(after)
    assert kinds >= {"crash", "recover", "drop", "duplicate", "partition", "heal", "lose"}


def walked(model: Any, seed: int) -> Path:
    """Return the path of a 30-step random walk."""
    from splitbrain.sim.explore.properties import always

    def late(state: Any) -> bool:
        nonlocal steps
        steps += 1
        return steps < 30

    steps = 0
    end = model.but(properties=(*model.properties, always("late", late)))
    return explore(end, strategy="walk", seed=seed, depth=60).paths["late"]


def test_a_path_missing_from_the_model_is_rejected() -> None:
    with pytest.raises(ValueError, match="step 1 of the path is not enabled"):
        replay_path(from_value(COMMIT), Search({}), Path((), None, 0, (99,)))
