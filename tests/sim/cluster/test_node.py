"""Node semantics: timing and order of events, pauses, crashes and handler errors."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.protocols.api import (
    MS,
    SECOND,
    Context,
    NodeId,
    on_timer,
    process,
)
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.node import RunError
from tests.sim.cluster.alarms import Alarms, Poke
from tests.sim.talkers import Due, Ping, mesh, nodes, talkers


def test_a_message_arrives_after_the_latency_and_is_answered() -> None:
    cluster = talkers(mesh(2))
    heard: list[tuple[int, NodeId, Any]] = []
    cluster.observers.append(lambda t, n, o: heard.append((t, n, o)))
    cluster.start()
    cluster.run_until(SECOND)
    first = {n: next(t for t, m, _ in heard if m == n) for n in ("n1", "n2")}
    # Each talker pings every 100 ms from a start drawn in 0..100 ms; a ping takes 5 ms.
    pings = sum((SECOND - 5 * MS - (t - 5 * MS)) // (100 * MS) + 1 for t in first.values())
    assert len(heard) == pings
    pongs = sum(node.process.pongs for node in cluster.nodes.values())
    late = sum(1 for t, _, _ in heard if t + 5 * MS > SECOND)
    assert pongs == pings - late


def one(process_: Any) -> Cluster:
    cluster = Cluster(seed=1, topology=mesh(1))
    cluster.add("n1", process_)
    return cluster


def test_equal_timers_replace_each_other_and_ties_go_by_the_last_setting() -> None:
    cluster = one(Alarms(me="n1"))
    cluster.start()
    cluster.run_until(30 * MS)
    assert cluster.nodes["n1"].process.rung == ("late", "b", "a")
    cluster.run_until(110 * MS)
    assert cluster.nodes["n1"].process.rung == ("late", "b", "a", "c")
    cluster.run_until(SECOND)
    assert len(cluster.nodes["n1"].process.rung) == 4


def test_a_paused_node_catches_up_in_order() -> None:
    cluster = one(Alarms(me="n1"))
    cluster.start()
    cluster.pause("n1")
    cluster.run_until(7 * MS)
    cluster.nodes["n1"].ctx.send("n1", Poke())  # to itself: arrives at once
    cluster.run_until(40 * MS)
    assert cluster.nodes["n1"].process.rung == ()
    cluster.resume("n1")
    # Due while paused: late 5, poke 7, b and a 10, c 20; b moves c away before its turn.
    assert cluster.nodes["n1"].process.rung == ("late", "poke", "b", "a")
    cluster.run_until(140 * MS)
    assert cluster.nodes["n1"].process.rung[-1] == "c"


def test_a_crash_loses_memory_timers_and_inbox_but_not_the_disk() -> None:
    cluster = talkers()
    cluster.start()
    cluster.run_until(500 * MS)
    seen = list(cluster.nodes["n1"].process.seen)
    assert seen
    assert cluster.crash("n1")
    assert not cluster.crash("n1")
    node = cluster.nodes["n1"]
    assert (node.process.pongs, len(node.timers), list(node.process.seen)) == (0, 0, seen)
    cluster.run_until(700 * MS)
    assert list(node.process.seen) == seen
    assert cluster.network.drop_counts_by_reason()["destination down"] > 0
    assert cluster.recover("n1")
    assert node.process.boots == 2
    cluster.run_until(SECOND)
    assert len(node.process.seen) > len(seen)


def test_service_time_lets_events_wait_and_slows_the_node() -> None:
    def pongs(service_us: int) -> int:
        cluster = talkers(mesh(2))
        if service_us:
            for node in cluster.nodes.values():
                node.service = lambda: service_us
        cluster.start()
        cluster.run_until(SECOND)
        return sum(n.process.pongs for n in cluster.nodes.values())

    assert pongs(0) == pongs(100) > pongs(60 * MS) > 0


def test_a_pause_in_the_middle_of_a_slow_step_starts_it_again() -> None:
    cluster = one(Alarms(me="n1"))
    cluster.nodes["n1"].service = lambda: 4 * MS
    cluster.start()
    cluster.run_until(2 * MS)
    cluster.pause("n1")
    cluster.run_until(20 * MS)
    assert cluster.nodes["n1"].timers == {}  # on_start has not run
    cluster.resume("n1")
    cluster.run_until(40 * MS)
    assert cluster.nodes["n1"].process.rung


def test_a_bug_in_a_handler_names_node_time_event_and_seed() -> None:
    @process
    class Broken:
        me: NodeId

        def on_start(self, ctx: Context) -> None:
            ctx.set_timer(Due(), after=3 * MS)

        @on_timer(Due)
        def tick(self, ctx: Context, t: Due) -> None:
            raise KeyError("oops")

    cluster = one(Broken(me="n1"))
    cluster.start()
    with pytest.raises(RunError, match=r"KeyError: 'oops' \(node n1, t = 3000 µs, seed 1, at Fire"):
        cluster.run_until(SECOND)


@pytest.mark.parametrize("recorded", [False, True])
def test_a_message_without_handler_or_to_nowhere_is_an_error(recorded: bool) -> None:
    from splitbrain.sim.cluster.recorder import Recorder

    @process
    class Lost:
        me: NodeId
        to: NodeId

        def on_start(self, ctx: Context) -> None:
            ctx.send(self.to, Ping(1))

    for to, says in (("n1", "no handler for the message Ping"), ("n7", "unknown node 'n7'")):
        cluster = Cluster(seed=1, topology=mesh(1))
        if recorded:
            cluster.attach_recorder(Recorder())
        cluster.add("n1", Lost(me="n1", to=to))
        with pytest.raises(RunError, match=says):
            cluster.start()
            cluster.run_until(SECOND)


def test_nodes_are_numbered_in_order() -> None:
    assert nodes(3) == ("n1", "n2", "n3")


def test_invalid_field_is_detected_by_the_end_of_the_run() -> None:
    """An idle node takes no further step that would trigger sampled validation."""
    cluster = talkers(mesh(2))
    cluster.start()
    cluster.run_until(SECOND)
    cluster.validate_final_states()
    cluster.nodes["n2"].process.pongs = [1]
    with pytest.raises(RunError, match=r"pongs = \[1\]: a list is mutable.*node n2, t = 1000000"):
        cluster.validate_final_states()
