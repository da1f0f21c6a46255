"""Cluster basics: running, operation history, joins and leaves, and tie-breaking."""

from __future__ import annotations

import pytest

from splitbrain.protocols.api import (
    MS,
)
from splitbrain.sim.cluster import Cluster
from tests.sim.cluster.alarms import Alarms
from tests.sim.talkers import Due, Say, mesh, talkers


def test_events_up_to_and_including_the_end_are_processed() -> None:
    cluster = talkers(mesh(2))
    cluster.start()
    due = [cluster.nodes[n].timers[Due()].due for n in ("n1", "n2")]
    cluster.run_until(min(due) - 1)
    assert cluster.network.sent == 0
    cluster.run_until(min(due))
    assert cluster.network.sent == 1
    assert cluster.now == min(due)


def test_operations_are_recorded_with_their_outcome() -> None:
    cluster = talkers()
    cluster.start()
    cluster.run_until(300 * MS)
    cluster.invoke("n2", Say("hi"))
    cluster.crash("n3")
    cluster.invoke("n3", Say("ho"))
    first, second = cluster.history
    assert first.outcome is not None and first.outcome.kind == "ok"
    assert (first.invoked_us, first.completed_us) == (300 * MS, 300 * MS)
    assert second.outcome is not None
    assert (second.outcome.kind, second.outcome.value) == ("fail", "n3 is down")


def test_nodes_join_and_leave_a_running_cluster() -> None:
    cluster = talkers(mesh(2))
    cluster.start()
    cluster.run_until(300 * MS)
    talker = type(cluster.nodes["n1"].process)
    cluster.join("n9", talker(me="n9", peers=("n1", "n2")))
    cluster.run_until(600 * MS)
    assert cluster.nodes["n1"].process.last["n9"] == 1
    assert cluster.nodes["n9"].process.pongs > 0
    cluster.leave("n9")
    sent = cluster.network.sent
    cluster.run_until(900 * MS)
    assert cluster.network.sent > sent
    assert "n9" not in cluster.nodes
    with pytest.raises(ValueError, match="already"):
        cluster.add("n1", talker(me="n1", peers=()))
    with pytest.raises(ValueError, match="no node 'n8'"):
        cluster.crash("n8")


def test_random_ties_change_the_order_but_not_the_draws() -> None:
    def order(random_ties: bool, seed: int) -> tuple[str, ...]:
        cluster = Cluster(seed=seed, topology=mesh(1), random_ties=random_ties)
        cluster.add("n1", Alarms(me="n1"))
        cluster.start()
        cluster.run_until(30 * MS)
        rung: tuple[str, ...] = cluster.nodes["n1"].process.rung
        return rung

    assert order(False, 1) == order(False, 2) == ("late", "b", "a")
    both = {("late", "b", "a"), ("late", "a", "b")}
    assert {order(True, seed) for seed in range(20)} == both
    assert order(True, 5) == order(True, 5)
