"""Tests of Starter: single steps, then a simulated cluster with faults."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import splitbrain as sb

from starter import Announce, Highest, Propose, Starter

SCENARIO = Path(__file__).with_name("starter.yaml")


def node(**parameters: int) -> Starter:
    return Starter(me="n1", peers=("n2", "n3"), **parameters)


# A step takes one event and returns a tuple of effects: compare all of them.


def test_node_announces_soon_after_the_start() -> None:
    assert sb.step(node(), sb.Start()) == (sb.SetTimer(Announce(), (0, sb.SECOND)),)


def test_node_sends_its_number_to_every_peer_and_sets_the_timer_again() -> None:
    assert sb.step(node(interval_us=5), sb.Fire(Announce())) == (
        sb.Send("n2", Highest(0)),
        sb.Send("n3", Highest(0)),
        sb.SetTimer(Announce(), 5),
    )


def test_node_learns_a_higher_number_and_forgets_who_agreed() -> None:
    process = node()
    sb.step(process, sb.Receive("n2", Highest(0)))
    assert process.agreeing == {"n2"}
    sb.step(process, sb.Receive("n3", Highest(7)))
    assert (process.highest, process.agreeing) == (7, frozenset({"n3"}))


def test_a_lower_number_changes_nothing() -> None:
    process = node()
    sb.step(process, sb.Receive("n2", Highest(7)))
    sb.step(process, sb.Receive("n3", Highest(4)))
    assert (process.highest, process.agreeing) == (7, frozenset({"n2"}))


def test_a_client_gets_the_highest_number_back() -> None:
    process = node()
    sb.step(process, sb.Receive("n2", Highest(7)))
    assert sb.step(process, sb.Invoke(1, Propose(3))) == (sb.Reply(1, sb.ok(7)),)


def test_a_crash_loses_who_agreed_but_not_the_number() -> None:
    process = node()
    sb.step(process, sb.Receive("n2", Highest(7)))
    again = sb.recovered(process, sb.durable_state(process))
    assert (again.highest, again.agreeing) == (7, frozenset())


# The whole cluster: the seed decides everything random, so a seed that fails once always fails.


def test_all_nodes_agree_in_the_end() -> None:
    result = sb.campaign(SCENARIO, seeds=30, workers=1)
    assert result.passed


def keeps_proposals(state: Any) -> bool | str:
    """Check that no running node holds less than a number that it has acknowledged."""
    for op in state.operations:
        node = state[op.node]  # None while it is down
        if node and op.outcome and op.outcome.kind == "ok" and node.highest < op.call.number:
            return f"{op.node} acknowledged {op.call.number}, but holds {node.highest}"
    return True


def test_no_acknowledged_number_is_lost() -> None:
    checks = [{"always": {"that": keeps_proposals}}]
    result = sb.campaign(SCENARIO, seeds=30, workers=1, checks=checks)
    assert result.passed


def test_the_same_seed_gives_the_same_run() -> None:
    scenario = sb.load(SCENARIO)
    assert sb.run(scenario, 1).digest == sb.run(scenario, 1).digest
