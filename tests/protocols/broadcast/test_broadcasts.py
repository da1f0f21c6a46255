"""FIFO, causal and total order broadcast, by step and under loss, duplication and restarts."""

from __future__ import annotations

from dataclasses import replace

import pytest
from hypothesis import given, settings

from splitbrain.protocols.api import Map
from splitbrain.protocols.broadcast.causal import CausalBroadcast, Stamped
from splitbrain.protocols.broadcast.fifo import AskDue, Data, FifoBroadcast, Have
from splitbrain.protocols.broadcast.observations import Broadcast, Delivered, Sent
from splitbrain.protocols.broadcast.sequencer import Next, SequencedBroadcast
from splitbrain.protocols.client import ok
from splitbrain.protocols.step import Fire, Invoke, Observe, Receive, Reply, Send, SetTimer, step
from splitbrain.scenarios.loader import load
from splitbrain.scenarios.process.seeded_bugs import SEEDED_BUGS
from splitbrain.scenarios.runner import run_scenario
from splitbrain.sim.check import broadcast as check
from tests.protocols.broadcast.group import EVENTS, Group


def fifo(me="n1"):
    return FifoBroadcast(me=me, peers=tuple(n for n in ("n1", "n2", "n3") if n != me))


# -- FIFO -----------------------------------------------------------------------------------------


def test_a_message_goes_to_all_and_is_delivered_here_at_once() -> None:
    assert step(fifo(), Invoke(7, Broadcast("hello"))) == (
        Observe(Sent(1, "hello")),
        Send("n2", Data("n1", 1, "hello")),
        Send("n3", Data("n1", 1, "hello")),
        Observe(Delivered("n1", 1, "hello")),
        Reply(7, ok(1)),
    )


def test_early_messages_are_buffered_and_duplicates_ignored() -> None:
    node = fifo("n2")
    assert step(node, Receive("n1", Data("n1", 2, "b"))) == ()
    both = step(node, Receive("n1", Data("n1", 1, "a")))
    assert both == (Observe(Delivered("n1", 1, "a")), Observe(Delivered("n1", 2, "b")))
    assert step(node, Receive("n1", Data("n1", 2, "b"))) == ()


def test_any_node_retransmits_missing_messages() -> None:
    node = fifo("n2")
    step(node, Receive("n1", Data("n1", 1, "a")))
    step(node, Receive("n1", Data("n1", 2, "b")))
    asked = step(node, Fire(AskDue()))
    assert asked == (Send("n1", Have(Map({"n1": 2}))), SetTimer(AskDue(), 200_000))
    told = step(node, Receive("n3", Have(Map({"n1": 1}))))
    assert told == (Send("n3", Data("n1", 2, "b")),)


# -- causal ---------------------------------------------------------------------------------------


def test_causal_delivery_waits_for_dependencies() -> None:
    """Step 2: delivery waits until VT(m)[k] ≤ VT(p)[k] for every other node k."""
    node = CausalBroadcast(me="n3", peers=("n1", "n2"))
    answer = Data("n2", 1, Stamped(Map({"n1": 1}), "yes"))
    assert step(node, Receive("n2", answer)) == ()
    assert step(node, Receive("n1", Data("n1", 1, Stamped(Map(), "lunch?")))) == (
        Observe(Delivered("n1", 1, "lunch?")),
        Observe(Delivered("n2", 1, "yes")),
    )
    sent = step(node, Invoke(1, Broadcast("where?")))
    stamped = Stamped(Map({"n1": 1, "n2": 1}), "where?")
    assert Send("n1", Data("n3", 1, stamped)) in sent


# -- total order ----------------------------------------------------------------------------------


def test_nothing_is_delivered_before_the_sequencer_says_so() -> None:
    node = SequencedBroadcast(me="n2", peers=("n1", "n3"), members=("n1", "n2", "n3"))
    sent = step(node, Invoke(1, Broadcast("mine")))
    assert not [e for e in sent if isinstance(e, Observe) and isinstance(e.observation, Delivered)]
    assert step(node, Receive("n1", Data("n1", 1, Next("n3", 1)))) == ()
    assert step(node, Receive("n1", Data("n1", 2, Next("n2", 1)))) == ()
    assert step(node, Receive("n3", Data("n3", 1, "first"))) == (
        Observe(Delivered("n3", 1, "first")),
        Observe(Delivered("n2", 1, "mine")),
    )


# -- random schedules -----------------------------------------------------------------------------

CLAIMS = {
    FifoBroadcast: [check.check_fifo_order],
    CausalBroadcast: [check.check_fifo_order, check.check_causal_order],
    SequencedBroadcast: [check.check_fifo_order, check.check_causal_order, check.check_total_order],
}


@pytest.mark.slow
@pytest.mark.parametrize("cls", CLAIMS, ids=lambda cls: cls.__name__)
@settings(max_examples=40)
@given(events=EVENTS)
def test_all_nodes_deliver_the_same_messages_in_the_guaranteed_order(cls, events) -> None:
    ordered = cls is SequencedBroadcast
    group = Group(
        lambda me, peers, members: cls(
            me=me, peers=peers, **{"members": members} if ordered else {}
        )
    )
    group.play(events, lambda number: Broadcast(f"text {number}"))
    group.settle()
    told = check.extract_sends_and_deliveries(group.told)
    sent = sum(step.sent for step in told)
    assert len(told) == sent + 3 * sent
    for demand in (check.check_integrity, *CLAIMS[cls]):
        assert demand(told).verdict != "violated"  # unknown: too few messages to have an order


# -- seeded bugs ----------------------------------------------------------------------------------

CASES = [
    (mistake.name, mistake.scenarios[0])
    for mistake in SEEDED_BUGS.values()
    if mistake.module.endswith((".broadcast", ".commutative")) or mistake.name == "trusts-the-links"
]


@pytest.mark.slow
@pytest.mark.parametrize(("name", "scenario"), CASES)
def test_correct_protocol_passes_and_seeded_bug_is_caught(name, scenario) -> None:
    right = load(scenario)
    assert run_scenario(right, 1, trace=False).verdict.verdict == "ok"
    wrong = run_scenario(replace(right, mistake=name), 1, trace=False)
    assert wrong.verdict.verdict == "violated"
