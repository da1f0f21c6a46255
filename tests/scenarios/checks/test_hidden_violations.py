"""Reused numbers, omitted voters and crashes do not hide a violation behind a pass."""

from __future__ import annotations

from typing import Any

import pytest

import splitbrain as sb
from splitbrain.scenarios.loader import scenario_of
from splitbrain.search.model_checking.checks import with_checks
from splitbrain.sim.check.commit import check_commit_properties, collect_transactions
from splitbrain.sim.check.consistency import check_consistency
from splitbrain.sim.check.mutual_exclusion import check_mutual_exclusion
from splitbrain.sim.check.stream import NodeEvent
from splitbrain.sim.explore import Model, explore
from splitbrain.sim.history.operations import Operation
from tests.scenarios.checks.scripted import Actor, Mixed, play, value
from tests.sim.check.paxos_scripts import choose

IN, OUT, CRASH, RECOVER = value("Entered"), value("Left"), NodeEvent.CRASH, NodeEvent.RECOVER


@pytest.mark.parametrize(
    ("rest", "verdict"),
    [
        ([(6, "n2", IN), (7, "n2", OUT), (8, "n1", OUT)], "unknown"),
        ([(3, "n2", IN), (8, "n1", OUT)], "unknown"),
        (
            [(3, "n2", IN), (4, "n2", CRASH), (6, "n2", RECOVER), (7, "n2", OUT), (8, "n1", OUT)],
            "unknown",
        ),
        ([(3, "n2", IN), (5, "n1", OUT), (8, "n2", OUT)], "ok"),
        ([(3, "n2", IN), (4, "n2", OUT), (8, "n1", OUT)], "ok"),
        ([(6, "n2", IN), (7, "n2", OUT), (8, "n1", IN), (9, "n1", OUT)], "ok"),
    ],
)
def test_exit_after_a_recovery_is_undecided_only_beside_another_holder(rest, verdict) -> None:
    script = [(1, "n1", IN), (2, "n1", CRASH), (5, "n1", RECOVER), *rest]
    assert check_mutual_exclusion([(*one, -1) for one in script], ()).verdict == verdict


@pytest.mark.parametrize(
    "check",
    [{"reliable-broadcast": {"bound": "500ms"}}, "fifo-order", "causal-order", "total-order"],
)
@pytest.mark.parametrize("deliveries", [(1, 2), (1, 2, 1)])
def test_reused_broadcast_number_is_undecided(check, deliveries) -> None:
    script = [("n1", value("Sent", number=number, content="a")) for number in (1, 2, 1)]
    for node in ("n1", "n2", "n3"):
        script += [
            (node, value("Delivered", sender="n1", number=n, content="a")) for n in deliveries
        ]
    found = play(Mixed, script, check).verdict
    assert found.verdict == "unknown" and "durable counter" in found.why


@pytest.mark.parametrize("crashes_known", [False, True])
def test_no_vote_of_an_unlisted_node_rules_out_a_commit(crashes_known) -> None:
    script = [
        ("n1", value("Began", tx=1, participants=("n2",))),
        ("n2", value("Voted", tx=1, yes=True)),
        ("n3", value("Voted", tx=1, yes=False)),
        ("n1", value("Decided", tx=1, commit=True)),
    ]
    found = collect_transactions((5, node, seen, -1) for node, seen in script)
    result = check_commit_properties(found, end_us=9, crashes_known=crashes_known)
    assert (result.verdict, result.rule) == ("violated", "AC3")


@sb.process
class VolatileValue(Actor):
    promised: Any = sb.durable(None)
    accepted: Any = sb.volatile(None)


@pytest.mark.parametrize("disk", [{}, {"disk": {"sync": "50ms"}}])
@pytest.mark.parametrize(
    ("cls", "clears", "why"),
    [
        (VolatileValue, (), "n1 forgot the value"),
        (VolatileValue, ("n1",), "no other"),
        (Mixed, (), "no other"),
        (Mixed, ("n2",), "n2 forgot the value"),
    ],
)
def test_only_a_learner_may_drop_its_accepted_value_and_not_in_a_crash(
    cls, clears, why, disk
) -> None:
    script = [*choose("promised", "n1", "n2"), *((node, {"accepted": None}) for node in clears)]
    crash = [{"at": "500ms", "until": "600ms", "crash": "n1"}]
    assert why in play(cls, script, "agreement", faults=crash, **disk).verdict.why


@pytest.mark.parametrize("name", ["read-your-writes", "monotonic-reads"])
@pytest.mark.parametrize(
    ("readers", "verdict"),
    [
        pytest.param(["bob", "carol"], "unknown", id="two other clients read once each"),
        pytest.param(["alice", "alice"], "ok", id="the writer reads twice"),
    ],
)
def test_session_guarantee_needs_an_instance_although_values_repeat(name, readers, verdict) -> None:
    """Alice writes 7 twice. A guarantee is tested only if a client reads after its own call."""
    calls = [("alice", "write"), ("alice", "write"), *((client, "read") for client in readers)]
    history = [
        Operation(
            id=n,
            client=client,
            op=op,
            key=None,
            value=7 if op == "write" else None,
            start=2 * n,
            end=2 * n + 1,
            kind="ok",
            result=7 if op == "read" else None,
        )
        for n, (client, op) in enumerate(calls)
    ]
    assert check_consistency(history, "register", [name])[name].verdict == verdict


@sb.message
class Ask: ...


@sb.message
class Grant: ...


@sb.message
class Release: ...


@sb.process
class Lock:
    """n1 grants the lock to one node at a time, at most ``grants`` times."""

    me: sb.NodeId
    grants: int = 2
    balance: int = sb.volatile(0)
    granted: int = sb.volatile(0)
    waiting: tuple[sb.NodeId, ...] = sb.volatile(())
    inside: bool = sb.volatile(False)

    def on_start(self, ctx) -> None:
        self.balance = 10
        if self.me != "n1":
            ctx.send("n1", Ask())

    @sb.on(Ask)
    def enqueue(self, ctx, src, message) -> None:
        self.waiting += (src,)
        if len(self.waiting) == 1:
            self.grant(ctx)

    def grant(self, ctx) -> None:
        if self.waiting and self.granted < self.grants:
            self.granted += 1
            ctx.send(self.waiting[0], Grant())

    @sb.on(Grant)
    def enter(self, ctx, src, message) -> None:
        self.inside = True
        ctx.send(self.me, Release())

    @sb.on(Release)
    def release(self, ctx, src, message) -> None:
        if self.inside:
            self.inside = False
            ctx.send("n1", Release())
        else:
            self.waiting = self.waiting[1:]
            self.grant(ctx)


def model_of_lock(check, grants=2, **options):
    raw = {"name": "x", "title": "X", "nodes": 3, "duration": "1s", "checks": [check]}
    scenario = scenario_of({**raw, "protocol": f"{__name__}:Lock"})
    model = Model(nodes={node: Lock(me=node, grants=grants) for node in scenario.nodes}, **options)
    return with_checks(model, scenario)[0]


@pytest.mark.parametrize(("symmetric", "workers"), [((), 1), (("n2", "n3"), 1), ((), 2)])
@pytest.mark.parametrize(("grants", "verdict"), [(1, "unknown"), (2, "ok")])
def test_model_checker_needs_two_entrants_in_one_execution(
    grants, verdict, symmetric, workers
) -> None:
    model = model_of_lock("mutual-exclusion", grants, symmetric=symmetric)
    found = explore(model, symmetry=bool(symmetric), workers=workers)
    assert found.verdict.verdict == verdict


def test_model_checker_does_not_take_zero_for_the_total_of_a_snapshot() -> None:
    (omitted,) = model_of_lock("snapshots").omitted
    assert omitted.required and "initial amount" in omitted.why
