"""Operation-based CRDTs converge, provided that delivery is causal and exactly-once."""

from __future__ import annotations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from splitbrain.protocols.api import Context, NodeId, inner, on, process
from splitbrain.protocols.broadcast.fifo import Data, FifoBroadcast
from splitbrain.protocols.client import ok
from splitbrain.protocols.replication.commutative import Add, Commutative, Erase, Insert, Read
from splitbrain.protocols.replication.text import START, Erased, Text, Typed
from splitbrain.protocols.seeded_bugs.commutative import OverFifo
from splitbrain.protocols.step import Invoke, Reply, Start, step
from tests.protocols.broadcast.group import EVENTS, Group

EDITS = (Insert("ab", 0), Insert("c", 1), Insert("xyz"), Erase(0, 2), Erase(1), Insert("d", 2))


def replicas(kind, cls=Commutative):
    return Group(lambda me, peers, members: cls(me=me, peers=peers, kind=kind))


def values(group):
    return [one.data if one.kind == "counter" else one.data.value for one in group.nodes.values()]


# -- random schedules -----------------------------------------------------------------------------


@pytest.mark.slow
@settings(max_examples=25)
@given(events=EVENTS)
def test_text_replicas_converge_with_every_character(events) -> None:
    group = replicas("text")
    group.play(events, lambda number: EDITS[number % len(EDITS)])
    group.settle()
    one, two, three = (node.data for node in group.nodes.values())
    assert one == two == three
    assert len(one.letters) == sum(node.added for node in group.nodes.values())


@pytest.mark.moderate
@settings(max_examples=25)
@given(events=EVENTS)
def test_counter_replicas_converge_to_the_sum(events) -> None:
    group = replicas("counter")
    group.play(events, lambda number: Add(number - 20))
    group.settle()
    assert values(group) == [sum(node.added for node in group.nodes.values())] * 3


# -- delivery assumptions -------------------------------------------------------------------------


@process
class Repeats(FifoBroadcast):
    """A broken broadcast that neither orders nor deduplicates."""

    @on(Data)
    def receive_data(self, ctx: Context, src: NodeId, m: Data) -> None:
        self.accept_next_message(ctx, m.sender, m.content)


@process
class OverRepeats(Commutative):
    causal: FifoBroadcast = inner(lambda own: Repeats(me=own.me, peers=own.peers))


@pytest.mark.parametrize(("cls", "there"), [(Commutative, 5), (OverRepeats, 10)])
def test_an_operation_that_is_delivered_twice_counts_twice(cls, there) -> None:
    """Unlike state merges, operations are not idempotent."""
    group = replicas("counter", cls)
    group.run("n1", Invoke(1, Add(5)))
    group.deliver(again=True)
    group.deliver()
    assert values(group) == [5, there, 0]


@pytest.mark.parametrize(("cls", "there"), [(Commutative, "abc"), (OverFifo, "ac")])
def test_insertion_before_its_predecessor_arrives_is_lost(cls, there) -> None:
    """n2 types b after the a of n1, and n3 hears of b first."""
    group = replicas("text", cls)
    group.run("n1", Invoke(1, Insert("c")))
    group.deliver()
    group.deliver()
    group.run("n1", Invoke(2, Insert("a", 0)))
    group.deliver()  # to n2
    group.run("n2", Invoke(3, Insert("b", 1)))
    group.deliver(2)  # to n3
    group.settle()
    assert values(group) == ["abc", "abc", there]


# -- the text -------------------------------------------------------------------------------------


def test_edits_translate_indexes_to_character_ids() -> None:
    text = Text().apply(Typed(START, (1, "n1"), "ac"))
    assert text.prepare_insert("n2", 1, "b") == Typed((1, "n1"), (3, "n2"), "b")
    assert text.prepare_insert("n2", 99, "d").after == (2, "n1")
    assert text.prepare_delete(1, 5) == Erased(((2, "n1"),))
    assert (
        text.apply(text.prepare_insert("n2", 1, "b")).apply(text.prepare_delete(0, 1)).value == "bc"
    )


@given(st.permutations(["n1", "n2", "n3"]))
def test_concurrent_insertions_are_not_interleaved(order) -> None:
    words = {me: Text().prepare_insert(me, 0, 3 * me[1]) for me in order}
    text = Text()
    for me in order:
        text = text.apply(words[me])
    assert text.value == "333222111"


@pytest.mark.parametrize(
    ("kind", "call"), [("counter", Insert("a")), ("text", Add(1)), ("counter", Add("x"))]
)
def test_operation_of_the_wrong_kind_is_rejected(kind, call) -> None:
    replica = Commutative(me="n1", peers=(), kind=kind)
    step(replica, Start())
    (refused,) = step(replica, Invoke(1, call))
    assert refused.outcome.kind == "fail"
    assert step(replica, Invoke(2, Read())) == (Reply(2, ok("" if kind == "text" else 0)),)
