"""Figure 16 of the Raft paper, and the comparison's sensitivity to wrong settings."""

from __future__ import annotations

from pathlib import Path

import pytest

from splitbrain.reproduce import raft_lan
from splitbrain.reproduce.comparison_table import Source
from splitbrain.reproduce.raft_lan import (
    BOTTOM,
    ONE_WAY_US,
    TOP,
    TimeoutRange,
    downtimes,
    long_write,
)
from tests.reproduce.mismatches import wrong

pytestmark = pytest.mark.moderate


WAY = ONE_WAY_US / 1_000


def test_equal_timeouts_never_elect_anybody() -> None:
    assert downtimes(TimeoutRange(150, 150), 2) == (float("inf"),) * 2


@pytest.mark.slow
def test_downtime_respects_its_lower_bound() -> None:
    """The bound is half the minimum timeout plus four one-way delays."""
    for line in (BOTTOM[0], BOTTOM[-1]):
        assert min(downtimes(line, 40)) >= line.low / 2 + 4 * WAY


def test_trials_are_deterministic_and_prefix_stable() -> None:
    line = TimeoutRange(25, 50)
    first = downtimes(line, 3)
    raft_lan._downtime_cache.clear()
    assert downtimes(line, 6)[:3] == first
    assert len(set(downtimes(line, 6))) == 6
    assert downtimes(line, 3, seed=2) != first


@pytest.mark.slow
def test_more_randomness_makes_shorter_downtimes() -> None:
    medians = [sorted(downtimes(line, 20))[10] for line in (TOP[1], TOP[2], TOP[4])]
    assert medians[0] > 1_000 > medians[1]
    assert medians == sorted(medians, reverse=True)


def test_two_of_four_survivors_cannot_win() -> None:
    """All logs stay different until the crash, so that the longest and the next can win only."""
    for seed in range(4):
        cluster, leader, now = raft_lan._settled_cluster(TimeoutRange(150, 300), seed)
        assert cluster.now == now
        lengths = [node.process.last_index for node in cluster.nodes.values()]
        assert sorted(lengths) == [1, 2, 3, 4, 5]
        assert cluster.nodes[leader].process.last_index >= 3


@pytest.mark.slow
def test_comparison_rejects_ten_millisecond_writes() -> None:
    """With the caption's 15 ms the mean at 12-24 ms is far from 35; in 100 trials that shows."""
    samples = downtimes(BOTTOM[0], 100, write=long_write)
    line = Source("s", theirs=1_000).mean("x", 35.0, samples)
    assert line.ours > 50
    assert not line.ok


@pytest.mark.slow
def test_comparison_rejects_a_slow_network(monkeypatch: pytest.MonkeyPatch) -> None:
    """5 ms one way instead of 2.6: split votes at 150-155 ms last far longer than 287 ms."""
    monkeypatch.setattr(raft_lan, "ONE_WAY_US", 5_000)
    monkeypatch.setattr(raft_lan, "_downtime_cache", {})
    samples = downtimes(TOP[2], 100)
    line = Source("s", theirs=1_000).quantile("x", 287.0, samples, 0.5)
    assert not line.ok


@pytest.mark.slow
def test_few_trials_agree_with_what_is_published() -> None:
    rows = [*raft_lan.text_rows(60, 0), *raft_lan.curve_rows(60)]
    assert wrong(rows) == []
    assert len(rows) == 1 + 1 + 1 + 5 + 4


@pytest.mark.slow
def test_the_figure_is_drawn(tmp_path: Path) -> None:
    pytest.importorskip("matplotlib")
    target = raft_lan.draw(tmp_path / "figure.svg", 6)
    text = target.read_text()
    assert text.startswith("<?xml")
    again = raft_lan.draw(tmp_path / "again.svg", 6)
    assert again.read_bytes() == target.read_bytes()


@pytest.mark.slow
@pytest.mark.long
def test_figure_16_matches_at_full_size() -> None:
    rows = [*raft_lan.text_rows(), *raft_lan.curve_rows()]
    assert wrong(rows) == []
    assert len(rows) == 1 + 1 + 2 + 1 + 5 + 4
