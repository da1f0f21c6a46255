"""The Raft and Paxos checks decide on evidence and declarations, not on the names of fields."""

from __future__ import annotations

from typing import Any
from unittest.mock import patch

import pytest

import splitbrain as sb
from splitbrain.scenarios.checks.violation_kinds import failures
from splitbrain.scenarios.runner import run_scenario
from splitbrain.sim.check import agreement, replicated_log
from splitbrain.sim.explore.log_invariants import with_log_invariants
from splitbrain.sim.validation import FieldError
from tests.scenarios.checks.scripted import Actor, Mixed, Raft, Script, play, value

MAJORITY_RULES = {"leaders are elected by majorities", "committed entries are on a majority"}
EQUAL_STATES = "equal logs give equal states"
NODES = ("n1", "n2", "n3")


@sb.process
class Cluttered(Raft):
    """Has the usual bookkeeping, and names that only sound like membership or compaction."""

    peers: tuple[sb.NodeId, ...]
    remembered_leader: str = sb.volatile("")
    config_version: int = sb.durable(0)
    first_heartbeat_us: int = sb.volatile(0)
    votes: frozenset[sb.NodeId] = sb.durable(frozenset())
    acks: frozenset[sb.NodeId] = sb.volatile(frozenset())


@sb.process
class Reconfigurable(Raft):
    group: Any = sb.volatile(NODES)
    gone: Any = sb.volatile(())


@sb.process
class WithLearners(Raft):
    core: tuple[str, ...] = ("n1",)


@sb.contract(membership="changing")
class Changing(Reconfigurable): ...


@sb.contract(membership="fixed")
class Fixed(Reconfigurable): ...


@sb.process
class Slicing(Raft):
    cut: int = sb.durable(0)


@sb.contract(snapshot=None)
class NeverCompacts(Slicing): ...


@sb.contract(current_term="term", commit_index="done", machine=None)
@sb.process
class Renamed(Actor):
    term: int = sb.durable(0)
    voted_for: Any = sb.durable(None)
    role: str = sb.volatile("follower")
    log: Any = sb.durable(())
    done: int = sb.volatile(-1)
    last_applied: int = sb.volatile(-1)
    machine: str = sb.volatile("")  # a host name


@sb.operation
class Store: ...


@sb.process
class Learner(Actor):
    chosen: Any = sb.durable(sb.Log())
    last_applied: int = sb.volatile(0)
    machine: str = sb.volatile("")

    @sb.on_operation(Store)
    def acknowledge(self, ctx, id, operation):
        ctx.reply(id, sb.ok())


@sb.process
class Serving(Raft):
    @sb.on_operation(Store)
    def acknowledge(self, ctx, id, operation):
        ctx.reply(id, sb.ok())


def elect(*commands: Any) -> Script:
    """Elect n1, and replicate the commands to n2."""
    vote, log = {"current_term": 1, "voted_for": "n1"}, tuple((1, one) for one in commands)
    return [("n2", vote), ("n1", {**vote, "role": "leader", "log": log}), ("n2", {"log": log})]


def commit_alone(command: Any = "a") -> Script:
    return [*elect(), ("n1", {"log": ((1, command),), "commit_index": 1})]


def apply(node: str, index: int, machine: Any) -> tuple[str, Any]:
    return node, {"commit_index": index, "last_applied": index, "machine": machine}


def check_log(cls: type, script: Script, **keys: Any) -> Any:
    return play(cls, script, "replicated-log", **keys).verdict


def explore(cls: type, script: Script, **keys: Any) -> Any:
    model = sb.Model(nodes={node: cls(me=node) for node in NODES[:2]}, timeouts=len(script), **keys)
    with patch.object(Actor, "script", lambda self: script):
        return sb.explore(with_log_invariants(model)).verdict


def test_names_and_tallies_do_not_excuse_a_commit_without_a_majority() -> None:
    tallies = {"votes": frozenset({"n1", "n2"}), "acks": frozenset({"n1"}), "config_version": 1}
    script = [*commit_alone(value("Put", reply_via="n1")), ("n1", tallies)]
    found = check_log(Cluttered, [*script, ("n2", {"remembered_leader": "n1"})])
    assert (found.verdict, found.rule) == ("violated", "committed entries are on a majority")


@pytest.mark.parametrize(
    ("cls", "script", "field"),
    [
        (Reconfigurable, [("n1", {"group": ("n1",)}), *commit_alone()], "group"),
        (Reconfigurable, [*commit_alone(), ("n2", {"gone": ("n3",)})], "gone"),
        (
            Reconfigurable,
            [("n1", {"group": ("n1",)}), *commit_alone(), ("n1", {"group": NODES})],
            "group",
        ),
        (
            Reconfigurable,
            [("n1", {"group": sb.Map({n: n == "n1" for n in NODES})}), *commit_alone()],
            "group",
        ),
        (Raft, commit_alone(value("Remove", server="n3")), "log"),
        (WithLearners, commit_alone(), "core"),
    ],
)
def test_evidence_of_other_voters_makes_a_lacking_majority_unknown(cls, script, field) -> None:
    found = check_log(cls, script)
    assert found.verdict == "unknown"
    assert f"`{field}`" in found.why and 'membership="changing"' in found.why
    assert dict(found.skipped).keys() >= MAJORITY_RULES


def test_declared_membership_resolves_the_doubt() -> None:
    script = [("n1", {"group": ("n1",)}), *commit_alone()]
    changing = check_log(Changing, script)
    assert changing.verdict == "ok" and dict(changing.skipped).keys() >= MAJORITY_RULES
    assert MAJORITY_RULES.isdisjoint(changing.counts)
    assert check_log(Fixed, script).verdict == "violated"


@pytest.mark.parametrize(
    ("group", "rule"),
    [(("n1",), "election safety"), (NODES, "committed entries are on a majority")],
)
def test_other_rules_are_still_checked_after_a_doubtful_majority(group, rule) -> None:
    usurp = ("n3", {"current_term": 1, "voted_for": "n3", "role": "leader"})
    run = play(Reconfigurable, [("n1", {"group": group}), *commit_alone(), usurp], "replicated-log")
    assert run.verdict.rule == rule
    assert run.attached["replicated-log"].states["n3"].is_leader == (rule == "election safety")


COMMITTED = [*elect("a", "b", "c"), ("n1", {"commit_index": 2})]


@pytest.mark.parametrize(
    ("cut", "log"), [(2, ((1, "c"),)), (3, ((1, "c"),)), (2, ((1, None), (1, "c")))]
)
def test_sliced_log_is_unknown_whatever_its_offset_is_called(cut, log) -> None:
    script = [*COMMITTED, ("n1", {"cut": cut, "log": log})]
    found = check_log(Slicing, script)
    assert found.verdict == "unknown" and "Log.discard" in found.why and "`cut`" in found.why
    assert check_log(NeverCompacts, script).verdict == "violated"


def test_model_checker_rejects_a_sliced_log() -> None:
    log = tuple((1, command) for command in "abc")

    class Trims(Slicing):
        def on_start(self, ctx):
            self.current_term, self.log, self.commit_index = 1, log, 1
            super().on_start(ctx)

    script = [("n1", {"cut": 1, "log": log[1:]}), ("n2", {"commit_index": 1})]
    with pytest.raises(FieldError, match="`cut`"):
        explore(Trims, script)


def test_names_do_not_excuse_the_loss_of_committed_entries() -> None:
    erase = {"first_heartbeat_us": 5000, "config_version": 1, "log": ((1, "a"),)}
    assert check_log(Cluttered, [*COMMITTED, ("n1", erase)]).verdict == "violated"


def test_declared_roles_are_read_like_the_documented_names() -> None:
    vote = {"term": 1, "voted_for": "n1", "log": ((1, "a"),)}
    script = [("n2", vote), ("n1", {**vote, "role": "leader"})]
    script += [(node, {"done": 0, "last_applied": 0, "machine": node}) for node in ("n1", "n2")]
    found = check_log(Renamed, script)
    assert (found.verdict, found.counts["commit"]) == ("ok", 1)
    assert EQUAL_STATES in dict(found.skipped)


def test_election_safety_cites_both_leaders() -> None:
    usurp = ("n3", {"current_term": 1, "voted_for": "n3", "role": "leader"})
    run = play(Raft, [*elect(), usurp], "replicated-log")
    ((kind, found),) = failures(run)
    assert kind == "replicated-log: election safety (§5.2)"
    assert found.counterexample.nodes == ("n1", "n3")
    first, second = found.counterexample.event_ids
    assert first < second


def test_log_matching_cites_the_other_log() -> None:
    found = check_log(Raft, [*elect("a"), ("n3", {"current_term": 1, "log": ((1, "b"),)})])
    assert (found.rule, found.counterexample.nodes) == ("log matching", ("n1", "n3"))


def test_counts_are_of_steps_that_could_have_failed() -> None:
    script = [*elect("a"), apply("n1", 1, "a"), apply("n2", 1, "a")]
    counts = check_log(Raft, script).counts
    assert counts["election safety"] == counts["committed entries are on a majority"] == 1
    assert counts["log matching"] == 1
    assert counts["leader completeness"] == 0
    assert counts[EQUAL_STATES] > 0


@pytest.mark.parametrize("protocol", ["raft", "multi-paxos"])
def test_counts_do_not_depend_on_recording(protocol) -> None:
    keys = {"traffic": {"clients": 1, "think": "20ms"}, "duration": "1500ms"}
    recorded = play(Actor, [], "replicated-log", protocol=protocol, **keys)
    unrecorded = run_scenario(recorded.scenario, 1, trace=False)
    assert recorded.passed and recorded.verdict.counts[EQUAL_STATES] > 0
    assert recorded.verdict.counts == unrecorded.verdict.counts
    assert recorded.verdict.counts.keys() <= {one.id for one in replicated_log.OBLIGATIONS}


def learn(node: str, slots: int, machine: str) -> tuple[str, Any]:
    return node, {"chosen": sb.Log(range(slots)), "last_applied": slots, "machine": machine}


@pytest.mark.parametrize(
    ("cls", "script"),
    [
        (Learner, [learn("n1", 1, "a"), learn("n1", 2, "ab"), learn("n2", 1, "")]),
        (
            Learner,
            [
                learn(n, s, m)
                for s, ms in ((1, "aa"), (17, "bc"))
                for n, m in zip(NODES, ms, strict=False)
            ],
        ),
        (Raft, [*elect("a", "b"), apply("n1", 1, "a"), apply("n1", 2, "ab"), apply("n2", 1, None)]),
    ],
)
def test_state_machines_are_compared_between_the_samples(cls, script) -> None:
    found = check_log(cls, script)
    assert (found.verdict, found.rule) == ("violated", EQUAL_STATES)
    assert found.counterexample.nodes == ("n1", "n2")


@pytest.mark.parametrize(
    ("cls", "script"),
    [
        (Learner, [learn("n1", 1, ""), learn("n2", 1, "")]),
        (Serving, [*elect("a"), apply("n1", 1, None), apply("n2", 1, None)]),
    ],
)
def test_state_machines_that_discard_a_write_are_unknown(cls, script) -> None:
    assert check_log(cls, script).verdict == "ok"  # nothing was written
    found = check_log(cls, script, workload=[{"at": "1ms", "node": "n1", "invoke": "Store"}])
    assert (found.verdict, found.rule) == ("unknown", EQUAL_STATES)


def test_state_machine_that_only_the_leader_updates_is_unknown() -> None:
    found = check_log(Raft, [*elect("a"), apply("n1", 1, "a")])
    assert (found.verdict, found.rule) == ("unknown", EQUAL_STATES)


@pytest.mark.parametrize(
    ("machines", "verdict"), [("aa", "ok"), ("ab", "violated"), (("", ""), "unknown")]
)
def test_model_checker_compares_state_machines_as_a_run_does(machines, verdict) -> None:
    script = [learn("n1", 1, machines[0]), learn("n2", 1, machines[1])]
    assert explore(Learner, script, operations={"n1": (Store(),)}).verdict == verdict


def test_model_checker_needs_a_commit_if_a_client_writes() -> None:
    script = [("n1", {"current_term": 1, "role": "leader"})]
    assert explore(Serving, script).verdict == "ok"
    assert explore(Serving, script, operations={"n1": (Store(),)}).verdict == "unknown"


PROPOSED, CHOSEN = ("n1", value("Proposed", value="v")), ("n1", value("Chosen", value="v"))
ACCEPTED = [(node, {"promised": 1, "accepted": (1, "v")}) for node in ("n1", "n2")]


@pytest.mark.parametrize(
    ("other", "verdict", "rule"), [("v", "unknown", "validity"), ("w", "violated", "agreement")]
)
def test_agreement_is_checked_without_proposals(other, verdict, rule) -> None:
    records = [(0, *CHOSEN, -1), (1, "n2", value("Chosen", value=other), -1)]
    found = agreement.check_agreement_and_validity(records)
    assert (found.verdict, found.rule) == (verdict, rule)


@sb.contract(emits="Proposed")
class Instrumented(Mixed): ...


@pytest.mark.parametrize(("cls", "verdict"), [(Mixed, "unknown"), (Instrumented, "violated")])
def test_value_that_nobody_proposed_is_invalid_if_proposals_are_declared(cls, verdict) -> None:
    found = play(cls, [*ACCEPTED, CHOSEN], "agreement").verdict
    assert (found.verdict, found.rule) == (verdict, "validity")


@pytest.mark.parametrize("disk", [{}, {"disk": {"sync": "1ms"}}])
def test_value_learned_before_a_majority_accepts_it_is_a_violation(disk) -> None:
    found = play(Mixed, [PROPOSED, ACCEPTED[0], CHOSEN, ACCEPTED[1]], "agreement", **disk).verdict
    assert (found.verdict, found.rule) == ("violated", "a majority accepted the chosen value")


@pytest.mark.parametrize("disk", [{}, {"disk": {"sync": "1ms"}}])
def test_learner_may_complete_the_majority_in_the_same_step(disk) -> None:
    assert play(LearnsOnAccepting, [PROPOSED, *ACCEPTED], "agreement", **disk).passed


class LearnsOnAccepting(Mixed):
    def act(self, ctx, cue):
        if self.me == "n2":
            ctx.observe(CHOSEN[1])
        super().act(ctx, cue)


def test_acceptor_that_becomes_unreadable_is_named() -> None:
    script = [PROPOSED, *ACCEPTED, ("n3", {"accepted": "v"}), CHOSEN]
    ((rule, needs),) = play(Mixed, script, "agreement").verdict.skipped
    assert rule == "a majority accepted the chosen value" and "n3 had" in needs
