"""Twins: message routing, state and timers of two copies that share a node identity."""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.api import MS, SECOND, Context, NodeId, durable, message, on, process
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.recorder import Recorder
from splitbrain.sim.faults import faults as f
from splitbrain.sim.faults.inject import Injector
from tests.sim.talkers import Due, Pong, mesh, talkers


@message
class Ask:
    pass


@message
class Vote:
    given: str


@process
class Voter:
    """Grants its only vote to the first requester."""

    me: NodeId
    voted: str = durable("")
    votes: tuple[tuple[NodeId, str], ...] = durable(())

    @on(Ask)
    def receive_ask(self, ctx: Context, src: NodeId, m: Ask) -> None:
        self.voted = self.voted or src
        ctx.send(src, Vote(self.voted))

    @on(Vote)
    def receive_vote(self, ctx: Context, src: NodeId, m: Vote) -> None:
        self.votes = (*self.votes, (src, m.given))


def named(*nodes: str) -> f.Targets:
    return tuple(f.Target("node", node) for node in nodes)


def twin(node: str, at_us: int = 0, until_us: int | None = None, **sides: Any) -> f.Twin:
    sides = {side: named(*who.split()) for side, who in sides.items()}
    return f.Twin(at_us=at_us, until_us=until_us, targets=named(node), **sides)


def voters(*plan: f.Fault, asks: tuple[tuple[int, str, str], ...], n: int = 4) -> Cluster:
    """Run a cluster in which nodes request votes at the given times (ms)."""
    cluster = Cluster(topology=mesh(n))
    for node in cluster.topology.nodes:
        cluster.add(node, Voter(me=node))
    cluster.attach_recorder(Recorder())
    Injector(cluster, plan)
    cluster.start()
    for at, src, dst in asks:
        ask = lambda way: cluster.nodes[way[0]].ctx.send(way[1], Ask())  # noqa: E731
        cluster.engine.call_at(at * MS, ask, (src, dst))
    cluster.run_until(SECOND)
    return cluster


def votes(cluster: Cluster, node: str) -> Any:
    return cluster.nodes[node].process.votes


def test_twinned_node_votes_twice_under_one_identity() -> None:
    asks = ((10, "n2", "n1"), (20, "n3", "n1"), (30, "n4", "n1"))
    honest = voters(asks=asks)
    assert [votes(honest, n) for n in ("n2", "n3", "n4")] == [(("n1", "n2"),)] * 3
    run = voters(twin("n1", talks_to="n3"), asks=asks)
    assert [votes(run, n) for n in ("n2", "n3", "n4")] == [
        *((("n1", "n2"),), (("n1", "n3"),), (("n1", "n2"),))
    ]


def test_peer_of_both_copies_receives_from_both_and_the_trace_names_the_copy() -> None:
    plan = (twin("n1", talks_to="n3", both_talk_to="n4"),)
    run = voters(*plan, asks=((10, "n2", "n1"), (20, "n3", "n1"), (30, "n4", "n1")))
    assert votes(run, "n4") == (("n1", "n2"), ("n1", "n3"))
    assert run.recorder is not None
    events = run.recorder.events()
    heard = [event for event in events if event["kind"] == "message" and event["node"] == "n4"]
    assert [event["src"] for event in heard] == ["n1", "n1"]
    assert [events[event["cause"]]["node"] for event in heard] == ["n1", "n1.twin"]
    (joined,) = [event for event in events if event["kind"] == "join"]
    assert (joined["node"], joined["twin_of"]) == ("n1.twin", "n1")
    assert run.network.sent + run.network.duplicated == run.delivered_count


def test_twin_starts_from_durable_state_and_leaves_when_the_fault_ends() -> None:
    plan = (twin("n1", 50 * MS, 90 * MS, talks_to="n3 n4"),)
    asks = ((10, "n2", "n1"), (60, "n3", "n1"), (100, "n4", "n1"))
    run = voters(*plan, asks=asks)
    assert [votes(run, n) for n in ("n3", "n4")] == [(("n1", "n2"),)] * 2
    assert not run.twins.copies
    assert not run.network.rules


def test_latest_twin_fault_determines_routing() -> None:
    plan = (
        twin("n1", talks_to="n3"),
        twin("n1", 50 * MS, 100 * MS, talks_to="n2"),
    )
    asks = ((10, "n2", "n1"), (20, "n3", "n1"), (60, "n2", "n1"), (110, "n2", "n1"))
    run = voters(*plan, asks=asks)
    assert votes(run, "n2") == (("n1", "n2"), ("n1", "n3"), ("n1", "n2"))


def test_two_twinned_nodes_connect_corresponding_copies() -> None:
    plan = (twin("n1", talks_to="n3"), twin("n2", talks_to="n3"))
    asks = ((10, "n3", "n1"), (20, "n4", "n2"), (30, "n1", "n2"))
    run = voters(*plan, asks=asks)
    assert votes(run, "n1") == (("n2", "n4"),)
    copy = run.twins.copies["n1"]
    run.engine.call_later(0, lambda _: copy.ctx.send("n2", Ask()), None)
    run.run_until(2 * SECOND)
    assert copy.process.votes == (("n2", "n1"),)  # the second copy of n2 had not voted


def test_message_to_a_peer_of_the_other_copy_is_dropped_and_counted() -> None:
    run = voters(twin("n1", talks_to="n3"), asks=((10, "n1", "n3"), (20, "n1", "n2")))
    assert run.network.drop_counts_by_reason() == {"twin": 1}
    assert votes(run, "n1") == (("n2", "n1"),)


def test_each_copy_has_its_own_timers_and_random_stream() -> None:
    cluster = talkers(mesh(3))
    Injector(cluster, [twin("n1", both_talk_to="n2 n3")])
    cluster.start()
    cluster.run_until(0)
    first, second = cluster.nodes["n1"], cluster.twins.copies["n1"]
    assert first.timers[Due()].due != second.timers[Due()].due
    cluster.run_until(SECOND)
    assert first.process.pongs == second.process.pongs > 0
    cluster.crash("n1")
    assert second.up


def test_a_copy_that_sends_to_its_own_name_hears_itself() -> None:
    cluster = talkers(mesh(3))
    Injector(cluster, [twin("n1", talks_to="n2")])
    cluster.start()
    first, second = cluster.nodes["n1"], cluster.twins.copies["n1"]
    cluster.run_until(0)
    second.ctx.send("n1", Pong(1))
    cluster.run_until(0)
    assert (first.process.pongs, second.process.pongs) == (0, 1)
