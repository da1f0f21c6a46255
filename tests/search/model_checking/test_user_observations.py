"""Model checking must not pass on observations that leave a simulated run inconclusive."""

import pytest

import splitbrain as sb
from splitbrain.protocols.machines.kv import Get, Put
from splitbrain.sim.explore.history_properties import (
    atomic_commit_property,
    consistent,
    snapshot_property,
)
from splitbrain.sim.explore.log_invariants import with_log_invariants
from splitbrain.sim.validation import FieldError
from tests.scenarios.checks.scripted import Actor, Mixed, Raft, value

pytestmark = pytest.mark.moderate


NODES = ("n1", "n2")


@sb.observation
class Began:
    participants: tuple = NODES


@sb.observation
class Decided:
    commit: object


@sb.observation
class Recorded:
    snapshot: int = 1
    balance: int = 0
    arrived: int = 0


@pytest.fixture
def verdict(monkeypatch):
    def check(required, *script):
        monkeypatch.setattr(Actor, "script", lambda self: script)
        nodes = {node: Actor(me=node) for node in NODES}
        model = sb.Model(nodes=nodes, timeouts=len(script), properties=(required,))
        return sb.explore(model).verdict.verdict

    return check


@pytest.mark.parametrize(("other", "expected"), [(False, "ok"), (True, "violated")])
def test_commit_needs_began_but_no_transaction_id(verdict, other, expected):
    decisions = ("n1", Decided(False)), ("n2", Decided(other))
    assert verdict(atomic_commit_property(), *decisions) == "unknown"
    assert verdict(atomic_commit_property(), ("n1", Began()), *decisions) == expected


def test_unreadable_decision_is_an_error(verdict):
    with pytest.raises(FieldError, match="global-commit"):
        verdict(atomic_commit_property(), ("n1", Began()), ("n2", Decided("global-commit")))


def test_snapshot_needs_every_node(verdict):
    assert verdict(snapshot_property(NODES, 0), ("n1", Recorded()), ("n1", Recorded())) == "unknown"
    assert verdict(snapshot_property(NODES, 0), ("n1", Recorded()), ("n2", Recorded())) == "ok"


def test_commit_needs_a_participants_decision(verdict):
    assert verdict(atomic_commit_property(), ("n1", Began()), ("n1", Decided(False))) == "unknown"


def test_false_pair_is_no_witness(verdict):
    assert verdict(sb.witness("leader", lambda state: (False, "no leader"))) == "unknown"


@sb.process
class Refuser:
    @sb.on_operation(Get)
    def get(self, ctx, op, call):
        ctx.reply(op, sb.fail("busy"))


def test_linearizability_needs_a_successful_operation():
    calls, required = {"n1": (Get("x"),)}, sb.linearizable("kv")
    model = sb.Model(nodes={"n1": Refuser()}, operations=calls, properties=(required,))
    assert "successfully" in sb.explore(model).verdict.why


@sb.process
class Amnesiac:
    chosen: sb.Log = sb.volatile(sb.Log())

    def on_start(self, ctx):
        self.chosen = self.chosen.append(ctx.choose(("a", "b")))


@pytest.mark.parametrize(("crashable", "expected"), [("n1", "violated"), ("n2", "ok")])
def test_slot_keeps_its_value_across_a_crash_unless_byzantine(crashable, expected):
    nodes = {node: Amnesiac() for node in (*NODES, "twin")}
    model = sb.Model(nodes=nodes, twins={"twin": "n2"}, crashes=1, crashable=(crashable,))
    assert sb.explore(with_log_invariants(model)).verdict.verdict == expected


def test_client_field_named_chosen_does_not_disable_the_raft_invariants(monkeypatch):
    script = [(node, {"current_term": 1, "role": "leader"}) for node in NODES]
    monkeypatch.setattr(Actor, "script", lambda self: script)
    nodes = {node: Raft(me=node) for node in NODES} | {"c1": Mixed(me="c1")}
    model = with_log_invariants(sb.Model(nodes=nodes, timeouts=1))
    assert "election safety" in sb.explore(model).verdict.why


def test_log_without_a_state_machine_is_checked_beside_raft():
    nodes = {"n1": Raft(me="n1"), "w1": Amnesiac(), "w2": Amnesiac()}
    assert "for slot 1" in sb.explore(with_log_invariants(sb.Model(nodes=nodes))).verdict.why


@sb.message
class Phase:
    name: str


@sb.process
class TwoPhase:
    """n1 coordinates and n2 always votes yes. ``flaws`` names the deviations from the contract."""

    me: sb.NodeId
    flaws: tuple[str, ...]
    decided: bool = sb.durable(False)

    def on_start(self, ctx):
        if self.me == "n1" and "fast-path" in self.flaws and ctx.choose((True, False)):
            self.decide(ctx, True)
        elif self.me == "n1":
            ctx.observe(value("Began", tx=1, participants=("n2",)))
            ctx.send("n2", Phase("prepare"))
            if "timeout" in self.flaws:
                ctx.set_timer(Phase("timeout"), 1000)

    @sb.on_timer(Phase)
    def time_out(self, ctx, timer):
        self.decide(ctx, False)

    def decide(self, ctx, commit):
        if not self.decided:
            self.decided = True
            ctx.observe(value("Decided", tx=1, commit=commit))
            ctx.send("n2", Phase("commit" if commit else "abort"))

    @sb.on(Phase)
    def receive_phase(self, ctx, src, phase):
        if phase.name == "prepare":
            ctx.observe(value("Voted", tx=1, yes=True))
            ctx.send(src, Phase("yes"))
        elif phase.name == "yes":
            commit = "aborts" not in self.flaws or ctx.choose((True, False))
            if "decides-first" in self.flaws:
                self.decide(ctx, commit)
            if "uncounted" not in self.flaws:
                ctx.observe(value("Counted", tx=1, participant=src))
            self.decide(ctx, commit)
        else:
            tx = ctx.choose((1, 2)) if "wrong-tx" in self.flaws else 1
            ctx.observe(value("Decided", tx=tx, commit=phase.name == "commit"))


@pytest.mark.parametrize("workers", [1, 2])
@pytest.mark.parametrize(
    ("flaws", "expected", "why"),
    [
        (("uncounted",), "ok", ""),
        (("timeout",), "ok", ""),
        (("aborts",), "violated", "AC4"),
        (("aborts", "decides-first"), "violated", "AC4"),
        (("fast-path",), "unknown", "committed without Began"),
        (("aborts", "uncounted"), "unknown", "needs Counted"),
        (("wrong-tx",), "unknown", "tx=2 needs Began"),
    ],
)
def test_one_complete_commit_history_does_not_excuse_the_others(
    monkeypatch, workers, flaws, expected, why
):
    monkeypatch.setattr("splitbrain.sim.explore.parallel.MIN_STATES_PER_WORKER", 1)
    nodes = {node: TwoPhase(me=node, flaws=flaws) for node in NODES}
    model = sb.Model(
        nodes=nodes, timeouts=1, properties=(atomic_commit_property(failure_free=True),)
    )
    verdict = sb.explore(model, workers=workers).verdict
    assert verdict.verdict == expected
    assert why in verdict.why


@sb.process
class Inventor:
    @sb.on_operation(Put)
    def put(self, ctx, op, call):
        ctx.reply(op, sb.ok())

    @sb.on_operation(Get)
    def get(self, ctx, op, call):
        ctx.reply(op, sb.ok(1))


@pytest.mark.parametrize(("first", "expected"), [(3, "violated"), (1, "unknown")])
def test_history_that_the_checker_cannot_decide_does_not_hold(first, expected):
    calls = {"n1": (Put("x", first), Put("x", 1), Put("x", 2), Get("x"))}
    required = consistent("kv", "causal", 4)
    model = sb.Model(nodes={"n1": Inventor()}, operations=calls, properties=(required,))
    assert sb.explore(model).verdict.verdict == expected
