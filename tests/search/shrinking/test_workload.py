"""Expansion of a workload into single operations."""

from __future__ import annotations

import pytest

from splitbrain.search.shrinking.workload import expand_workload, with_lowest_client_numbers

pytestmark = pytest.mark.moderate


def test_expanded_operations_are_pinned_to_their_nodes() -> None:
    """Two workload entries interleave, and the second targets random nodes."""
    one = {"at": "1s", "every": "2s", "times": 2, "node": "n1", "invoke": "Put"}
    other = {"at": "2s", "node": {"random": 1}, "invoke": "Get", "with": {"key": "k{i}"}}
    made = [(1_000_000, "n1"), (2_000_000, "n3"), (3_000_000, "n1")]
    expected = [
        {"at": "1s", "node": "n1", "invoke": "Put"},
        {"at": "2s", "node": "n3", "invoke": "Get", "with": {"key": "k1"}},
        {"at": "3s", "node": "n1", "invoke": "Put"},
    ]
    assert expand_workload([one, other], made) == expected
    assert expand_workload([one, other])[1]["node"] == {"random": 1}
    assert expand_workload([{**one, "times": 1_000}]) == [{**one, "times": 1_000}]


def test_renumbered_clients_stay_distinct_and_keep_their_servers() -> None:
    calls = [{"client": name} for name in ("c7", "c5", "c4", "c7")]
    unpinned = with_lowest_client_numbers(calls, period=1)
    assert [call["client"] for call in unpinned] == ["c3", "c2", "c1", "c3"]
    pinned = with_lowest_client_numbers(calls, period=3)
    assert [call["client"] for call in pinned] == ["c4", "c2", "c1", "c4"]
