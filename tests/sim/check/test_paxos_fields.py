"""The Paxos checkers recognize the fields of users' processes."""

from __future__ import annotations

from typing import Any

import pytest

import splitbrain as sb
from tests.scenarios.checks.scripted import Actor, Mixed, Raft, Script, play, value


@sb.process
class Proposer(Actor):
    ballot: int = sb.durable(0)
    accepted: Any = sb.durable(None)
    promised: tuple[str, ...] = sb.volatile(())


@sb.process
class Learner(Actor):
    chosen: Any = sb.durable(())
    last_applied: int = sb.volatile(0)
    machine: str = sb.volatile("")


def choose(field: str, *acceptors: str) -> Script:
    votes = [(node, {field: 1, "accepted": (1, "v")}) for node in acceptors]
    return [("n1", value("Proposed", value="v")), *votes, ("n1", value("Chosen", value="v"))]


def test_promise_forgotten_after_accepting_is_a_violation() -> None:
    script = [*choose("promised", "n1", "n2"), ("n1", {"promised": None})]
    assert "went back from ballot 1 to None" in play(Mixed, script, "agreement").verdict.why


@pytest.mark.parametrize(("acceptors", "why"), [(("n1", "n2"), "no other"), (("n1",), "majority")])
def test_tuple_of_received_promises_is_not_a_ballot(acceptors: tuple[str, ...], why: str) -> None:
    promises = [("n1", {"promised": ("n2", "n3")}), ("n1", {"promised": ()})]
    verdict = play(Proposer, [*promises, *choose("ballot", *acceptors)], "agreement").verdict
    assert why in verdict.why
    assert not verdict.skipped


def test_machines_are_compared_when_applied_after_the_choice() -> None:
    chosen = [(node, {"chosen": tuple(range(16))}) for node in ("n1", "n2")]
    applied = [(node, {"last_applied": 16, "machine": node}) for node in ("n1", "n2")]
    assert (
        "machine that differs" in play(Learner, [*chosen, *applied], "replicated-log").verdict.why
    )


def test_client_field_named_chosen_does_not_disable_the_raft_invariants() -> None:
    run = play(
        Raft,
        [("w1", {"chosen": ("n1",)}), ("n1", {"current_term": 2}), ("n1", {"current_term": 1})],
        "replicated-log",
        protocol={"server": f"{Raft.__module__}:Raft", "worker": f"{Mixed.__module__}:Mixed"},
        nodes={"server": ["n1", "n2"], "worker": ["w1"]},
    )
    assert run.verdict.verdict == "violated"
