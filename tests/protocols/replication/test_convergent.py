"""State-based CRDT replicas: input validation, Byzantine peers and delta replication."""

from __future__ import annotations

import itertools

import pytest
from hypothesis import given, settings

from splitbrain.protocols.api import Map
from splitbrain.protocols.replication.convergent import (
    Add,
    Convergent,
    Merged,
    News,
    Read,
    Remove,
    SendDue,
)
from splitbrain.protocols.replication.crdts import AddWinsSet, Seen
from splitbrain.protocols.step import (
    Fire,
    Invoke,
    Receive,
    Reply,
    Send,
    Start,
    durable_state,
    recovered,
    step,
)
from splitbrain.scenarios.loader import scenario_of
from splitbrain.scenarios.runner import run_scenario
from splitbrain.sim.cluster.network import message_size
from tests.protocols.broadcast.group import EVENTS, Group


def answer(replica, operation, now_us=0):
    return next(
        e.outcome for e in step(replica, Invoke(1, operation), now_us=now_us) if type(e) is Reply
    )


@pytest.mark.parametrize(("kind", "item"), [("counter", "x"), ("set", 5), ("siblings", None)])
def test_item_of_the_wrong_type_is_rejected(kind, item) -> None:
    replica = Convergent(me="n1", peers=(), kind=kind)
    step(replica, Start())
    assert (answer(replica, Add(item)).kind, replica.added) == ("fail", 0)


def test_a_write_by_a_clock_before_zero_counts() -> None:
    replica = Convergent(me="n1", peers=(), kind="last-write")
    step(replica, Start())
    assert answer(replica, Add("x"), now_us=-10).kind == "ok"
    assert answer(replica, Read()).value == "x"


@pytest.mark.parametrize("second_us", [70, 20])
def test_later_write_at_a_replica_wins_whatever_the_clock_says(second_us) -> None:
    replica = Convergent(me="n1", peers=(), kind="last-write")
    step(replica, Start())
    answer(replica, Add("old"), now_us=70)
    peer = replica.data
    answer(replica, Add("new"), now_us=second_us)
    assert peer.merge(replica.data).value == "new"


@pytest.mark.parametrize("stored", [{}, {"changes": 0}])
def test_switch_to_deltas_sends_the_earlier_changes(stored) -> None:
    before = Convergent(me="n1", peers=("n2",), kind="set")
    step(before, Start())
    answer(before, Add("tea"))
    after = Convergent(me="n1", peers=("n2",), kind="set", send="news")
    after = recovered(after, {**durable_state(before), **stored})
    step(after, Start())
    assert sent(after) == News(before.data, 1)


@pytest.mark.parametrize(("second", "verdict"), [("2011ms", "violated"), ("4s", "ok")])
def test_wiped_counter_is_checked_against_acknowledged_increments(second, verdict) -> None:
    """An increment is lost if the replica has not yet relearned its own count."""
    adds = [{"at": at, "node": "n2", "invoke": "Add", "with": {"item": 4}} for at in ("1s", second)]
    faults = [
        {"at": "2s", "for": "10ms", "crash": "n2"},
        {"at": "2005ms", "disk": "n2", "fault": "wipe"},
    ]
    changes = {"nodes": 2, "workload": adds, "faults": faults, "duration": "6s"}
    run = run_scenario(scenario_of("counter-partition", changes), 1, trace=False)
    assert [result.verdict for _, result in run.checks] == [verdict, verdict]


@pytest.mark.moderate
def test_byzantine_replicas_do_not_corrupt_other_counts() -> None:
    twins = [
        {"at": "1s", "for": "3s", "twin": "n2", "both_talk_to": "all"},
        {"at": "2s", "for": "5s", "twin": "n3", "talks_to": "n2"},
    ]
    run = run_scenario(scenario_of("counter-partition", {"faults": twins}), 1, trace=False)
    assert (
        dict(run.checks)[
            "finally[splitbrain.protocols.replication.convergent:all_is_counted]"
        ].verdict
        == "ok"
    )


# -- deltas ---------------------------------------------------------------------------------------

CALLS = {
    "counter": lambda number: Add(number - 20),
    "set": lambda number: (Remove if number % 3 else Add)(f"item {number % 4}"),
    "siblings": lambda number: Add(f"text {number}"),
    "last-write": lambda number: Add(f"text {number}"),
}


def sent(replica):
    """Fire the gossip timer and return what the replica sends."""
    effects = step(replica, Fire(SendDue()))
    return next((effect.message for effect in effects if isinstance(effect, Send)), None)


@pytest.mark.moderate
@pytest.mark.parametrize("kind", CALLS)
@settings(max_examples=25)
@given(events=EVENTS)
def test_delta_replication_matches_full_state_replication(kind, events) -> None:
    whole, news = (
        Group(lambda me, peers, members, s=send: Convergent(me=me, peers=peers, kind=kind, send=s))
        for send in ("all", "news")
    )
    for group in (whole, news):
        group.play([event for event in events if event[0] == "call"], CALLS[kind])
        group.settle()
    assert whole.nodes["n1"].data == news.nodes["n1"].data
    lossy = Group(lambda me, peers, members: Convergent(me=me, peers=peers, kind=kind, send="news"))
    lossy.play(events, CALLS[kind])
    lossy.settle()
    one, two, three = (node.data for node in lossy.nodes.values())
    assert one == two == three


def test_acknowledged_deltas_are_not_resent_until_a_restart() -> None:
    """Algorithm 2: a delta-interval, or the whole state if the deltas are gone."""
    replica = Convergent(me="n1", peers=("n2",), kind="set", send="news")
    step(replica, Start())
    step(replica, Invoke(1, Add("a")))
    first = sent(replica)
    assert (first.data.value, first.upto) == ({"a"}, 1)
    step(replica, Invoke(2, Add("b")))
    assert sent(replica).data.value == {"a", "b"}  # n2 has not answered
    step(replica, Receive("n2", Merged(1)))
    assert sent(replica).data.value == {"b"}
    step(replica, Receive("n2", Merged(2)))
    assert sent(replica) is None
    replica = recovered(replica, durable_state(replica))
    step(replica, Start())
    assert sent(replica) == News(replica.data, 2)


def test_an_item_costs_the_same_in_a_large_set() -> None:
    """Check the message sizes that the docstring of `convergent` gives."""
    bytes_of = {}
    for send, many in itertools.product(("all", "news"), (10, 1000)):
        replica = Convergent(me="n1", peers=("n2",), kind="set", send=send)
        dots = Map((f"item {n}", frozenset({("n1", n)})) for n in range(1, many))
        replica.data, replica.changes = AddWinsSet(dots, Seen(Map({"n1": many - 1}))), many - 1
        step(replica, Start())
        step(replica, Receive("n2", Merged(many - 1)))
        step(replica, Invoke(1, Add(f"item {many}")))
        bytes_of[send, many] = message_size(sent(replica))
    assert bytes_of == {
        ("all", 10): 327,
        ("all", 1000): 26883,
        ("news", 10): 126,
        ("news", 1000): 134,
    }
