"""Campaigns, Hypothesis and the model checker find seeded bugs without false positives."""

from __future__ import annotations

import pytest

from benchmarks._bug_searches import (
    by_campaign,
    by_explorer,
    by_hypothesis,
    fails,
    raw_of,
    searches,
)
from splitbrain.scenarios.loader import read_raw
from splitbrain.scenarios.process.seeded_bugs import SEEDED_BUGS
from splitbrain.search.mutants.model_checker_models import MODELS, model_for
from splitbrain.search.mutants.results import stored_results
from splitbrain.sim.explore.explorer import explore

pytestmark = pytest.mark.moderate


QUICK = ("votes-twice", "aborts-in-doubt", "forgets-too-early", "prefers-its-own")
SOON = (
    "longer-log-wins",
    "keeps-own-on-tie",
    "stale-counted",
    "arrival-wins",
    "repeats-names",
    "reads-uncommitted",
)


@pytest.mark.slow
@pytest.mark.parametrize("name", SOON)
def test_campaign_and_hypothesis_find_the_seeded_bug(name: str) -> None:
    """The campaign is deterministic, so it needs exactly the stored number of seeds."""
    campaign, drawn = (search(seconds=60.0) for search in searches(SEEDED_BUGS[name])[:2])
    assert campaign.count == stored_results(name)["campaign"]["count"]
    assert campaign.kind == stored_results(name)["campaign"]["kind"]
    assert [*campaign.kinds] == stored_results(name)["campaign"].get("kinds", [campaign.kind])
    assert drawn
    assert drawn.raw is not None
    assert "nemesis" not in drawn.raw
    assert fails(drawn.raw, drawn.seed) == drawn.kind


@pytest.mark.slow
def test_hypothesis_search_is_deterministic() -> None:
    one, other = (by_hypothesis(SEEDED_BUGS["keeps-own-on-tie"]) for _ in range(2))
    assert (one.count, one.raw, one.kind) == (other.count, other.raw, other.kind)


@pytest.mark.slow
@pytest.mark.parametrize("name", QUICK)
def test_model_checker_finds_the_bug_and_passes_the_correct_protocol(name: str) -> None:
    find = by_explorer(SEEDED_BUGS[name])
    assert find.kind == stored_results(name)["explorer"]["kind"]
    assert find.count == stored_results(name)["explorer"]["count"]
    right = explore(model_for(name, right=True), states=5 * find.count)
    assert [r.verdict for r in right.results.values() if r.verdict == "violated"] == []
    assert right.unique > find.count or right.exhausted


@pytest.mark.slow
@pytest.mark.parametrize("name", [name for name in MODELS if name not in QUICK])
def test_model_checker_finds_the_remaining_seeded_bugs(name: str) -> None:
    find = by_explorer(SEEDED_BUGS[name])
    assert find.kind == stored_results(name)["explorer"]["kind"]
    right = explore(model_for(name, right=True), states=2 * find.count)
    assert [r.verdict for r in right.results.values() if r.verdict == "violated"] == []


@pytest.mark.slow
def test_an_unsuccessful_search_reports_its_effort() -> None:
    find = by_campaign(SEEDED_BUGS["never-trusts-again"], seeds=2)
    assert not find
    assert (find.count, find.why) == (2, "not found in 2 seeds")
    find = by_hypothesis(SEEDED_BUGS["aborts-in-doubt"], examples=3)
    assert not find
    assert find.count == 3


def test_failures_shared_with_the_correct_protocol_are_ignored() -> None:
    raw = {**raw_of(SEEDED_BUGS["keeps-own-on-tie"]), "duration": "4s"}
    right = {key: value for key, value in raw.items() if key != "mistake"}
    assert read_raw("hunt-ties")["duration"] == "60s"
    assert fails(right, 1) == ""  # by definition: nothing is wrong with it
    assert fails(raw, 1) == ""  # two seconds after a write no store has converged
