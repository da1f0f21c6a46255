"""SWIM and memberlist results are reproduced, and the comparison detects a changed protocol."""

from __future__ import annotations

import pytest

from splitbrain.reproduce import membership

pytestmark = pytest.mark.moderate


@pytest.mark.slow
def test_membership_results_match() -> None:
    found = [*membership.memberlist_rows(), *membership.detection_rows(runs=40, size=30)]
    assert [row.name for row in found if not row.ok] == []


def test_comparison_detects_faster_probing(monkeypatch) -> None:
    class Hurried(membership.Swim):
        def protocol_period_us(self):
            return self.interval_us * 2 // 3

    monkeypatch.setattr(membership, "Swim", Hurried)
    loads = [row for row in membership.detection_rows(runs=2, size=12) if "messages" in row.name]
    assert loads and not any(row.ok for row in loads)
