"""Maelstrom's broadcast results for 25 nodes."""

from __future__ import annotations

import pytest

from splitbrain.protocols.values import MS
from splitbrain.reproduce.flooding import flood, latency_rows, message_rows
from splitbrain.sim.links.latency import Constant

pytestmark = pytest.mark.slow


def test_each_link_carries_a_message_once_or_twice() -> None:
    """Every node sends it on all its links but one: 2 · 40 links - 24 in a grid of 5 by 5."""
    counts = [flood(name, Constant(MS), seconds=1).messages for name in ("line", "grid", "total")]
    assert counts == [24, 2 * 40 - 24, 2 * 300 - 24]


def test_flooding_matches_maelstrom() -> None:
    rows = [*message_rows(), *latency_rows(10)]
    assert len(rows) == 14
    assert [row for row in rows if not row.ok] == []
