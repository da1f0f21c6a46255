"""Derived bounds never convict a correct protocol, and every check of ``auto`` can fail."""

import pytest

import splitbrain as sb
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.dissemination.rumor import RumorMongering
from tests.scenarios.completion.generated import PROTOCOLS, runs_of


@pytest.mark.parametrize(
    ("first", "last"),
    [
        pytest.param(1, 150, marks=pytest.mark.slow),
        pytest.param(151, 1000, marks=pytest.mark.long),
    ],
)
def test_generated_scenarios_never_convict_a_correct_protocol(first, last):
    held = dict.fromkeys(PROTOCOLS, 0)
    for number in range(first, last + 1):
        for scenario, run in runs_of(number):
            assert run.verdict.verdict != "violated", (number, scenario, run.verdict.why)
            has_bound = any("bound_us" in spec.parameters for spec in run.scenario.checks)
            held[scenario["protocol"]] += run.passed and has_bound
    # Leaving every bound out would pass too, so demand one in a quarter of each protocol's runs.
    assert min(held.values()) > (last - first) / len(PROTOCOLS) / 4, held


@sb.process(clock=True)
class StandsOnlyAtFirst(RaftServer):
    """Stands for election only in the first second."""

    def campaign(self, ctx):
        if ctx.now() < sb.SECOND:
            super().campaign(ctx)


@sb.process
class NeverInquires(TwoPhaseCommit):
    """Does not answer a participant that asks for the decision."""

    def receive_inquiry(self, ctx, src, m):
        pass


@sb.process(clock=True)
class StopsGossiping(RumorMongering):
    """Neither spreads a rumor nor asks for one after its first cycles."""

    def contact_partners(self, ctx, count):
        if self.cycle < 3:
            super().contact_partners(ctx, count)


PARTITION = {"at": "2s", "for": "4s", "partition": {"minority": "n1"}}
CUT_LEADER = {"at": "1s", "for": "2s", "partition": {"minority": "leader"}}
BUGS = {
    "eventually-perfect": {
        "protocol": "phi-accrual",
        "mistake": "never-trusts-again",
        "faults": [PARTITION],
    },
    "strong-completeness": {
        "protocol": "heartbeat",
        "mistake": "timer-not-rearmed",
        "link": {"loss": "10%"},
        "faults": [{**PARTITION, "for": "5s"}, {"at": "7900ms", "crash": "n3"}],
    },
    "delivered-to-all": {"protocol": StopsGossiping, "faults": [PARTITION]},
    "replicated-log": {
        "protocol": "raft",
        "mistake": "wins-by-half",
        "nodes": 4,
        "faults": [{"at": "0s", "for": "2s", "partition": "halves"}],
    },
    "linearizable": {
        "protocol": "raft",
        "mistake": "answers-before-commit",
        "faults": [CUT_LEADER],
    },
    "eventual-leader": {"protocol": StandsOnlyAtFirst, "faults": [{"at": "1s", "crash": "leader"}]},
    "atomic-commit": {"protocol": "2pc", "mistake": "counts-silence-as-yes", "faults": [PARTITION]},
    "atomic-transactions": {"protocol": "2pc", "mistake": "reads-zero-for-nothing"},
}


def violated(run):
    return [name for name, result in run.checks if result.verdict == "violated"]


@pytest.mark.moderate
@pytest.mark.parametrize("check", BUGS)
def test_each_check_of_auto_fails_on_a_bug(check):
    buggy = {**BUGS[check], "checks": "auto"}
    assert check in violated(sb.run(buggy, trace=False))

    protocol = buggy["protocol"]
    correct = protocol if isinstance(protocol, str) else protocol.__base__
    assert sb.run({**buggy, "protocol": correct, "mistake": None}, trace=False).passed


@pytest.mark.moderate
def test_derived_bound_of_atomic_commit_catches_a_participant_left_in_doubt():
    faults = [{"at": "1s", "for": "1s", "crash": "n1"}]
    run = sb.run({"protocol": NeverInquires, "faults": faults, "checks": "auto"}, trace=False)
    assert dict(run.checks)["atomic-commit"].obligation.id == "AC5"


@pytest.mark.slow
@pytest.mark.parametrize(
    "bug",
    [
        {"protocol": "heartbeat", "mistake": "never-trusts-again"},
        {"protocol": "phi-accrual", "mistake": "timer-not-rearmed"},
        {"protocol": StopsGossiping},
        {"protocol": "raft", "mistake": "reads-at-any-server"},
        {"protocol": "2pc", "mistake": "decides-before-all-votes"},
    ],
    ids=["heartbeat", "phi-accrual", "gossip", "raft", "2pc"],
)
def test_auto_checks_can_fail_under_the_auto_nemesis(bug):
    scenario = sb.load({**bug, "nemesis": "auto", "checks": "auto"})
    assert not scenario.completion.omitted
    assert any(violated(sb.run(scenario, seed, trace=False)) for seed in range(1, 31))
