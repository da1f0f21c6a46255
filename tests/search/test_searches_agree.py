"""A property under ``always`` means the same in the model checker, episodes and timed runs."""

import pytest
from hypothesis import find, settings

import splitbrain as sb
from splitbrain.search.episodes.search import play_episodes
from splitbrain.testing import scenarios
from tests.search import property_classes as classes

pytestmark = pytest.mark.moderate

PAIRS = {
    "memory": (classes.RememberedKeeper, classes.RememberedForgetter),
    "operations": (classes.AnsweringKeeper, classes.AnsweringForgetter),
    "step": (classes.Dispenser, classes.ResettingDispenser),
    "step with memory": (classes.BootCounter, classes.StuckBootCounter),
}
cases = pytest.mark.parametrize(
    ("cls", "verdict"),
    [
        pytest.param(cls, verdict, id=f"{name}, {verdict}")
        for name, pair in PAIRS.items()
        for cls, verdict in zip(pair, ("ok", "violated"), strict=True)
    ],
)


@cases
def test_model_checker_gives_the_verdict(cls, verdict):
    # With one node, both calls go there, so that a crash can come between them.
    result = sb.explore(cls, nodes=1, crashes=1)
    assert result.verdict.verdict == verdict
    if verdict == "violated":
        [(_, replayed)] = result.run.checks
        assert "steps" not in replayed.why  # the run's own check has found it, not the search


@cases
def test_episodes_give_the_verdict(cls, verdict):
    outcome = play_episodes(sb.load(cls), seed=1, steps=600)
    assert outcome.n_steps > 0 and outcome.n_unconfirmed == 0
    assert (outcome.script is not None) == (verdict == "violated")


@cases
def test_timed_runs_give_the_verdict(cls, verdict):
    search = sb.load(cls)
    verdicts = {sb.run(search, seed=seed).verdict.verdict for seed in range(1, 9)}
    assert verdict in verdicts
    assert ("violated" in verdicts) == (verdict == "violated")


@pytest.mark.slow
def test_hypothesis_finds_the_violation_of_a_step_property():
    def is_violated(scenario):
        return sb.run(scenario).verdict.verdict == "violated"

    search = settings(derandomize=True, database=None, phases=["generate"])
    assert is_violated(find(scenarios(classes.ResettingDispenser), is_violated, settings=search))


def nobody_is_down_after_a_call(state):
    return all(state[node] is not None or not state.all[node].taken for node in state.nodes)


def test_a_replayed_crash_keeps_the_durable_fields():
    result = sb.explore(
        classes.Dispenser, nodes=1, crashes=1, invariants=[nobody_is_down_after_a_call]
    )
    assert [name for name, _ in result.run.checks] == ["nobody_is_down_after_a_call"]
