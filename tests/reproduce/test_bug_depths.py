"""Counterexample depths match SandTable's, apart from documented differences."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from splitbrain.reproduce.bug_depths import PUBLISHED, search_rows
from splitbrain.search.mutants.raft_models import RAFT_MODELS
from tests.reproduce.mismatches import wrong

pytestmark = pytest.mark.moderate


PAGE = Path(__file__).parents[2] / "benchmarks" / "reproduce.md"
AT_ONCE = ("votes-for-others-too", "stale-grant-counted", "commit-goes-back", "next-below-match")


@pytest.mark.slow
def test_bug_depths_match_the_published_ones() -> None:
    rows = search_rows(AT_ONCE)
    assert wrong(rows) == []
    assert [line.ours for line in rows] == [7, 7, 9, 11]


@pytest.mark.slow
@pytest.mark.long
def test_remaining_bug_depths_match_the_published_ones() -> None:
    rows = search_rows([name for name in PUBLISHED if name not in AT_ONCE])
    assert wrong(rows) == []


def test_every_depth_difference_is_explained() -> None:
    assert all(bool(one.more) == bool(one.why) for one in PUBLISHED.values())
    assert set(PUBLISHED) == set(RAFT_MODELS)


def test_docs_list_the_published_values() -> None:
    text = PAGE.read_text(encoding="utf-8")
    for name, one in PUBLISHED.items():
        line = re.search(rf"\| {re.escape(one.bug)} \| `{name}` \|(.*)\|", text)
        assert line is not None
        cells = [cell.split()[0] for cell in line[1].split("|")]
        steps, ours, states, _, seconds = cells
        assert (int(steps), int(ours)) == (one.depth - 1, one.depth - 1 + one.more)
        assert (states, seconds) == (f"{one.states:,}", str(one.seconds))
