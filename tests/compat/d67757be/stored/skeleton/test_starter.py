"""Tests of Starter: single steps, then a simulated cluster with faults."""

from __future__ import annotations

from pathlib import Path

import pytest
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


@pytest.mark.parametrize("seed", range(1, 6))
def test_all_nodes_agree_in_the_end(seed: int) -> None:
    run = sb.run(SCENARIO, seed)
    assert run.verdict.verdict == "ok", run.verdict.why


def test_the_same_seed_gives_the_same_run() -> None:
    scenario = sb.load(SCENARIO)
    assert sb.run(scenario, 1).digest == sb.run(scenario, 1).digest
