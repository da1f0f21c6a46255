"""Formulas and closed forms give the published numbers."""

from __future__ import annotations

import pytest

from splitbrain.reproduce.comparison_table import Row
from splitbrain.reproduce.registry import TARGETS

pytestmark = pytest.mark.moderate


ALL = [
    line
    for part in TARGETS["detectors"]
    if part.module == "reproduce.detectors"
    for line in part.rows()
]


@pytest.mark.parametrize("line", ALL, ids=lambda line: line.name)
def test_formula_matches_the_published_value(line: Row) -> None:
    assert line.ok, f"{line.name}: {line.source} has {line.published}, we have {line.ours}"


def test_names_are_distinct_and_every_row_has_a_source() -> None:
    assert len({(line.name, line.source) for line in ALL}) == len(ALL) == 116
    assert all(line.source for line in ALL)


def test_recurrence_of_mistakes_is_a_staircase() -> None:
    """Each further η of δ makes mistakes rarer by 1/loss = 100: Chen et al. 2002, §7, figure 12."""
    by_name = {line.name: line.ours for line in ALL}
    steps = [by_name[f"NFD-S delta {d:.2f}: E(T_MR)"] for d in (1.5, 2.0, 2.5)]
    assert steps[0] == pytest.approx(steps[1], rel=1e-8)
    assert steps[2] / steps[0] == pytest.approx(100, rel=1e-6)
