"""Stale reads under partial quorums, and Merkle tree comparison costs."""

from __future__ import annotations

import pytest

from splitbrain.reproduce.replication import hashes_compared, misses, quorum_rows

pytestmark = pytest.mark.moderate


def test_intersecting_quorums_never_miss_a_write() -> None:
    assert misses(3, 2, 2, 50) == misses(3, 1, 3, 20) == 0
    assert 20 < misses(3, 1, 1, 50) < 46  # two in three


@pytest.mark.slow
def test_replication_results_match_the_formulas() -> None:
    assert all(row.ok for row in quorum_rows(100))


def test_nodes_compare_two_hashes_a_level_and_the_root() -> None:
    assert hashes_compared(3, keys=5) == 7
