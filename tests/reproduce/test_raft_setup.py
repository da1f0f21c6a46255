"""Clusters for reproductions of Raft: their logs, elections and seeds."""

from __future__ import annotations

import pytest

from splitbrain.protocols.values import MS
from splitbrain.reproduce.raft_setup import (
    Elections,
    bare,
    make_cluster,
    seeds,
)
from splitbrain.sim.links.latency import Constant

pytestmark = pytest.mark.moderate


def test_derived_seeds_are_deterministic_and_differ_by_label() -> None:
    assert list(seeds(1, "a", 3)) == list(seeds(1, "a", 3))
    assert list(seeds(1, "a", 5))[:3] == list(seeds(1, "a", 3))
    assert not set(seeds(1, "a", 3)) & set(seeds(1, "b", 3))


def test_servers_start_with_the_given_logs() -> None:
    cluster = make_cluster(3, Constant(MS), bare((100 * MS, 200 * MS)), 1, log_lengths=(1, 2, 3))
    elections = Elections(cluster)
    cluster.start()
    won = elections.next(10 * MS, 10_000 * MS)
    assert won is not None
    assert won[1] in ("n2", "n3")  # a majority has a longer log than n1
    assert won[2] >= 2  # they were in term 1
    assert elections.next(10 * MS, cluster.now + 1_000 * MS) is None  # it stays the leader
