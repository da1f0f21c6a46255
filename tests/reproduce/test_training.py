"""Simulated training jobs agree with formulas, published values and each other."""

from __future__ import annotations

import pytest

from splitbrain.reproduce.comparison_table import Source
from splitbrain.reproduce.registry import reproduce
from splitbrain.reproduce.training import both_models, compare

pytestmark = pytest.mark.moderate


@pytest.mark.parametrize(
    ("samples", "ok"), [([99.9, 100, 100.1], True), ([90, 100, 110], False), ([103, 103], False)]
)
def test_row_needs_agreement_and_a_narrow_interval(samples: list[float], ok: bool) -> None:
    assert compare(Source("formula"), "value", 100, samples).ok == ok


@pytest.mark.parametrize("detection", ["heartbeat", "timeout"])
def test_models_agree_on_a_machine_and_a_rack_failure(detection: str) -> None:
    detailed, coarse = both_models([(38.5, [2]), (130.5, [0, 1])], detection, 200)
    assert coarse["interruptions"] == detailed["interruptions"] == 2
    assert coarse["lost"] == pytest.approx(detailed["lost"], abs=0.01)


@pytest.mark.slow
@pytest.mark.parametrize("quick", [True, pytest.param(False, marks=pytest.mark.long)])
def test_all_rows_agree(quick: bool) -> None:
    rows = [row for _, rows in reproduce("training", quick=quick) for row in rows]
    assert len(rows) == (3 if quick else 27)
    assert [row for row in rows if not row.ok] == []
