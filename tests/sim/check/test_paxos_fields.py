"""The Paxos checkers recognize the fields of users' processes."""

from __future__ import annotations

from typing import Any

import pytest

import splitbrain as sb
from tests.scenarios.checks.scripted import Actor, Mixed, Raft, play, value
from tests.sim.check.paxos_scripts import WAIT_FOR_FSYNC, choose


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


@sb.process
class ForgetfulAcceptor(Actor):
    promised: Any = sb.volatile(None)
    accepted: Any = sb.durable(None)


@sb.process
class VolatileProperty(Actor):
    highest: Any = sb.volatile(None)
    accepted: Any = sb.durable(None)

    @property
    def promised(self):
        return self.highest


@sb.process
class DurableProperty(Actor):
    """Retires its promise on recovery, which is correct once it has learned the value."""

    highest: Any = sb.durable(None)
    accepted: Any = sb.durable(None)
    promised = VolatileProperty.promised

    def on_start(self, ctx):
        self.highest = None
        Actor.on_start(self, ctx)


@sb.process
class ProposingAcceptor(Proposer):
    ballot: Any = sb.durable(None)
    promised: Any = sb.durable(None)


@sb.process
class BareLearner(Actor):
    chosen: sb.Log = sb.durable(sb.Log())


@pytest.mark.parametrize("disk", [{}, {"disk": {"sync": "50ms"}}])
@pytest.mark.parametrize(("node", "why"), [("n1", "no other"), ("n2", "from ballot 1 to None")])
def test_promise_may_be_cleared_only_after_learning(node, why, disk) -> None:
    script = [*choose("promised", "n1", "n2"), (node, {"promised": None})]
    verdict = play(Mixed, script, "agreement", **disk).verdict
    assert why in verdict.why
    assert not verdict.skipped


@pytest.mark.parametrize("disk", [{}, {"disk": {"sync": "50ms"}}])
@pytest.mark.parametrize("retired", [False, True])
def test_learning_does_not_excuse_a_promise_lost_in_a_crash(retired, disk) -> None:
    script = [*choose("promised", "n1", "n2"), ("n1", {"promised": None} if retired else {})]
    crash = [{"at": "500ms", "until": "600ms", "crash": "n1"}]
    verdict = play(ForgetfulAcceptor, script, "agreement", faults=crash, **disk).verdict
    assert ("no other" if retired else "n1 went back from ballot 1 to None") in verdict.why


@pytest.mark.moderate
@pytest.mark.parametrize(
    ("acceptor", "why"), [(VolatileProperty, "went back"), (DurableProperty, "no other")]
)
def test_promise_behind_a_property_is_as_durable_as_its_field(acceptor, why) -> None:
    crash = [{"at": "500ms", "until": "600ms", "crash": "n1"}]
    run = play(acceptor, choose("highest", "n1", "n2"), "agreement", faults=crash)
    assert why in run.verdict.why


@pytest.mark.parametrize("disk", [{}, {"disk": {"sync": "50ms"}}])
def test_tuple_promise_is_not_compared_with_the_proposers_ballot(disk) -> None:
    ballot = ("1", "n1")
    script = [
        ("n1", value("Proposed", value="v")),
        ("n2", {"ballot": ("1", "n2"), "promised": ballot}),
        *[(node, {"promised": ballot, "accepted": (ballot, "v")}) for node in ("n1", "n2")],
        *WAIT_FOR_FSYNC,
        ("n1", value("Chosen", value="v")),
    ]
    verdict = play(ProposingAcceptor, script, "agreement", **disk).verdict
    assert (verdict.verdict, verdict.skipped) == ("ok", ())


@pytest.mark.moderate
def test_volatile_tuple_can_be_a_ballot() -> None:
    script = [("n1", {"promised": (1, "n2")}), ("n1", {"promised": ()})]
    assert "went back" in play(Proposer, script, "agreement").verdict.why


@pytest.mark.parametrize(("acceptors", "why"), [(("n1", "n2"), "no other"), (("n1",), "majority")])
def test_tuple_of_received_promises_is_not_a_ballot(acceptors: tuple[str, ...], why: str) -> None:
    promises = [("n1", {"promised": ("n2", "n3")}), ("n1", {"promised": ()})]
    verdict = play(Proposer, [*promises, *choose("ballot", *acceptors)], "agreement").verdict
    assert why in verdict.why
    assert not verdict.skipped


@pytest.mark.moderate
def test_machines_are_compared_when_applied_after_the_choice() -> None:
    chosen = [(node, {"chosen": tuple(range(16))}) for node in ("n1", "n2")]
    applied = [(node, {"last_applied": 16, "machine": node}) for node in ("n1", "n2")]
    why = play(Learner, [*chosen, *applied], "replicated-log").verdict.why
    assert "machine is 'n2' at n2, but 'n1' at n1" in why


@pytest.mark.moderate
def test_client_field_named_chosen_does_not_disable_the_raft_invariants() -> None:
    run = play(
        Raft,
        [("w1", {"chosen": ("n1",)}), ("n1", {"current_term": 2}), ("n1", {"current_term": 1})],
        "replicated-log",
        protocol={"server": f"{Raft.__module__}:Raft", "worker": f"{Mixed.__module__}:Mixed"},
        nodes={"server": ["n1", "n2"], "worker": ["w1"]},
    )
    assert run.verdict.verdict == "violated"


@pytest.mark.parametrize(("other", "verdict"), [("a", "unknown"), ("b", "violated")])
def test_cluster_of_raft_and_multi_paxos_does_not_hold(other, verdict) -> None:
    run = play(
        Raft,
        [("w1", {"chosen": ("a",)}), ("w2", {"chosen": (other,)})],
        "replicated-log",
        protocol={"server": f"{Raft.__module__}:Raft", "worker": f"{__name__}:Learner"},
        nodes={"server": ["n1"], "worker": ["w1", "w2"]},
    )
    assert run.verdict.verdict == verdict


@pytest.mark.moderate
def test_log_without_a_state_machine_is_checked_beside_raft() -> None:
    run = play(
        Raft,
        [(node, {"chosen": sb.Log().append(node)}) for node in ("w1", "w2")],
        "replicated-log",
        protocol={"server": f"{Raft.__module__}:Raft", "worker": f"{__name__}:BareLearner"},
        nodes={"server": ["n1"], "worker": ["w1", "w2"]},
    )
    assert "for slot 1" in run.verdict.why


@pytest.mark.moderate
def test_raft_servers_are_checked_beside_a_multi_paxos_log() -> None:
    run = play(
        Raft,
        [(node, {"current_term": 1, "voted_for": node, "role": "leader"}) for node in ("n1", "n2")],
        "replicated-log",
        protocol={"server": f"{Raft.__module__}:Raft", "worker": f"{__name__}:BareLearner"},
        nodes={"server": ["n1", "n2"], "worker": ["w1"]},
    )
    assert run.verdict.verdict == "violated"


@pytest.mark.parametrize("ballot", [("2", "n1"), ((2, 0), (1, 1))])
def test_tuple_under_which_a_value_is_accepted_is_a_ballot(ballot) -> None:
    script = [
        ("n1", value("Proposed", value="v")),
        ("n1", {"promised": ballot}),
        ("n1", {"accepted": (ballot, "v")}),
        ("n1", value("Chosen", value="v")),
    ]
    assert "no majority" in play(ForgetfulAcceptor, script, "agreement").verdict.why


@sb.message
class Filler:
    command: Any


def test_a_value_without_a_client_is_quoted_as_it_is() -> None:
    chosen = [("n1", {"chosen": (Filler(None),)}), ("n2", {"chosen": (7,)})]
    why = play(Learner, chosen, "replicated-log").verdict.why
    assert "n1 learned Filler(command=None)" in why
