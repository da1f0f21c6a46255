"""Checks on observations pass only what they evaluated, and follow the order of execution."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import pytest

import splitbrain as sb
from splitbrain.protocols.commit.messages import Voted  # imported, which must not matter
from splitbrain.protocols.contract import OBSERVATION_ROLES
from splitbrain.scenarios.checks.bundled import CHECK_CONTRACTS
from splitbrain.sim.check.commit import check_commit_properties, collect_transactions
from splitbrain.sim.check.stream import NodeEvent
from tests.scenarios.checks.scripted import Actor, Mixed, play, value


def at(node, name, /, **fields):
    return node, value(name, **fields)


def restart(node, when="500ms"):
    return [{"at": when, "restart": node, "parameters": {}}]


@sb.process
class Plain(Actor):
    detector: str = "mine"


@sb.contract(emits=("Voted", "Suspect"))
@sb.process
class Declaring(Plain): ...


def test_contracts_use_the_declarable_roles() -> None:
    for contract in CHECK_CONTRACTS.values():
        for kind, fields in contract.shapes.items():
            assert set(fields) <= set(OBSERVATION_ROLES[kind])


# -- atomic commit --------------------------------------------------------------------------------

BEGAN = at("n1", "Began", tx=1, participants=("n2",))
YES, NO = ("n2", Voted(1, True)), ("n2", Voted(1, False))
COMMITS = [at(node, "Decided", tx=1, commit=True) for node in ("n1", "n2")]


@pytest.mark.parametrize("votes", [[NO, YES], [YES, NO]])
def test_no_vote_rules_out_a_commit(votes) -> None:
    found = play(Plain, [BEGAN, *votes, *COMMITS], "atomic-commit").verdict
    assert (found.verdict, found.rule) == ("violated", "AC3")
    assert len(found.counterexample.event_ids) == 2


@pytest.mark.parametrize(("crashed", "verdict"), [("n2", "ok"), ("n1", "violated")])
def test_only_its_own_crash_erases_a_no_vote(crashed, verdict) -> None:
    script = [BEGAN, NO, (crashed, NodeEvent.CRASH), YES, *COMMITS]
    found = collect_transactions((5, node, seen, -1) for node, seen in script)
    assert check_commit_properties(found, end_us=9, crashes_known=True).verdict == verdict


@pytest.mark.parametrize(("cls", "verdict"), [(Plain, "unknown"), (Declaring, "violated")])
def test_absent_votes_are_behaviour_only_if_declared(cls, verdict) -> None:
    found = play(cls, [BEGAN, *COMMITS], "atomic-commit").verdict
    assert (found.verdict, found.rule) == (verdict, "AC3")


# -- failure detectors ----------------------------------------------------------------------------


@sb.process
class Forgetful(Plain):
    members: tuple[sb.NodeId, ...] = sb.volatile(("n1", "n2", "n3"))


@sb.process
class ForgetfulProperty(Forgetful):
    @property
    def peers(self):
        return self.members


@sb.contract(monitors="members")
@sb.process
class Shrinking(Forgetful): ...


@pytest.mark.moderate
@pytest.mark.parametrize(
    ("cls", "verdict"),
    [(Forgetful, "violated"), (ForgetfulProperty, "violated"), (Shrinking, "ok")],
)
def test_dropping_a_peer_lifts_the_obligation_only_if_declared(cls, verdict) -> None:
    script = [("n2", {"members": ("n1",)}), at("n1", "Suspect", peer="n3")]
    check, faults = {"strong-completeness": {"bound": "100ms"}}, [{"at": "5ms", "crash": "n3"}]
    assert play(cls, script, check, faults=faults).verdict.verdict == verdict


def test_undeclared_monitors_in_the_state_warn() -> None:
    with pytest.warns(UserWarning, match="sb.contract"):
        assert play(Mixed, [("n1", {"monitors": ("n2",)})], "strong-accuracy").passed


@pytest.mark.parametrize("trusts", [[], [at("n1", "Trust", peer="n2")]])
@pytest.mark.parametrize(
    "check", ["strong-accuracy", {"eventual-strong-accuracy": {"bound": "1ms"}}]
)
def test_unrecognized_observation_may_be_a_suspicion(check, trusts) -> None:
    script = [*trusts, at("n1", "Accused", peer="n2")]
    found = play(Plain, script, check).verdict
    assert found.verdict == "unknown" and "Accused" in found.why
    assert play(Declaring, script, check).passed
    assert [*play(Plain, trusts, check).verdict.counts.values()] == [6]


@sb.contract("Suspect", peer="node")
@sb.observation
class Down:
    node: sb.NodeId


def test_declared_kind_reaches_checks_and_metrics() -> None:
    run = play(Plain, [("n1", Down("n2"))], "strong-accuracy", metrics=["false-suspicions"])
    assert run.verdict.verdict == "violated"
    assert run.metrics["false-suspicions"]["n1"]["whom"] == ["n2"]


# -- a crash and a recovery in one microsecond ----------------------------------------------------


@sb.process
class Rebooting(Plain):
    """n1 emits ``first`` or ``again`` when it boots. Nobody repeats the script."""

    first: str = ""
    again: str = ""
    boots: int = sb.durable(0)

    def on_start(self, ctx) -> None:
        self.boots += 1
        if self.boots == 1:
            super().on_start(ctx)
        if self.me == "n1" and (name := self.first if self.boots == 1 else self.again):
            ctx.observe(value(name, peer="n3", term=self.boots))


@pytest.mark.moderate
@pytest.mark.parametrize(("when", "verdict"), [("first", "ok"), ("again", "violated")])
def test_restart_ends_only_the_earlier_critical_section(when, verdict) -> None:
    keys = {"parameters": {when: "Entered"}, "faults": restart("n1", "5ms")}
    run = play(Rebooting, [at("n2", "Entered")], "mutual-exclusion", **keys)
    assert run.verdict.verdict == verdict


@pytest.mark.parametrize(("again", "verdict"), [("", "violated"), ("Suspect", "ok")])
def test_restart_erases_only_the_earlier_suspicions(again, verdict) -> None:
    keys = {"parameters": {"first": "Suspect", "again": again}}
    keys["faults"] = [{"at": "5ms", "crash": "n3"}, *restart("n1")]
    check = {"strong-completeness": {"bound": "100ms"}}
    run = play(Rebooting, [at("n2", "Suspect", peer="n3")], check, **keys)
    assert run.verdict.verdict == verdict


def test_tenure_that_begins_at_a_restart_lasts() -> None:
    keys = {"parameters": {"first": "BecameLeader", "again": "BecameLeader"}}
    run = play(Rebooting, [], metrics=["elections"], faults=restart("n1"), **keys)
    tenures = [(one["to_us"], one["ended"]) for one in run.metrics["elections"]["leaderships"]]
    assert tenures == [(500_000, "crashed"), (1_000_000, "")]


# -- minimum activity -----------------------------------------------------------------------------

SENT = at("n1", "Sent", number=1, content="a")
DELIVERED = at("n2", "Delivered", sender="n1", number=1, content="a")


@pytest.mark.parametrize(
    ("check", "script"),
    [
        ("mutual-exclusion", [at("n1", "Entered"), at("n1", "Left"), at("n1", "Entered")]),
        ("fifo-order", [SENT, DELIVERED]),
        ("causal-order", [SENT, DELIVERED]),
    ],
)
def test_check_without_a_pair_to_compare_is_unknown(check, script) -> None:
    found = play(Plain, script, check).verdict
    assert found.verdict == "unknown" and found.vacuous


@sb.operation
class Write: ...


@sb.process
class Replica(Actor):
    data: Any = sb.durable(0)

    @sb.on_operation(Write)
    def acknowledge(self, ctx, id, op) -> None:
        ctx.reply(id, sb.ok())


@pytest.mark.parametrize(
    ("script", "verdict"), [([], "unknown"), ([("n1", {"data": 1}), ("n1", {"data": 0})], "ok")]
)
def test_convergence_needs_a_change_and_not_just_an_acknowledgement(script, verdict) -> None:
    workload = [{"at": "1ms", "node": "n1", "invoke": "Write"}]
    assert play(Replica, script, "converged", workload=workload).verdict.verdict == verdict


@dataclass(frozen=True)
class Record:
    value: Any
    death: int


@sb.contract(death="value")
@dataclass(frozen=True)
class Certificate:
    value: int


@pytest.mark.parametrize(
    ("entry", "verdict"),
    [(Record(1, 0), "violated"), (Record(None, 0), "ok"), (Certificate(4), "ok")],
)
def test_only_tombstones_may_differ(entry, verdict) -> None:
    script = [(node, {"data": sb.Map()}) for node in ("n2", "n3")]
    script.append(("n1", {"data": sb.Map({"k": entry})}))
    assert play(Replica, script, "converged").verdict.verdict == verdict
