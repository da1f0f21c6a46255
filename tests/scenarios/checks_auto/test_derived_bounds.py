"""``auto`` never convicts a correct protocol, and each of its checks can fail."""

from dataclasses import dataclass

import pytest

import splitbrain as sb
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.detectors.timeouts import FixedTimeout
from splitbrain.protocols.dissemination.rumor import RumorMongering
from tests.laws.convictions import conviction
from tests.scenarios.checks_auto.generated import PROTOCOLS, runs_of


@pytest.mark.filterwarnings("ignore::UserWarning")  # some timings are unwise on purpose
@pytest.mark.parametrize(
    ("first", "last"),
    [
        pytest.param(1, 150, marks=pytest.mark.slow),
        pytest.param(151, 1000, marks=pytest.mark.long),
    ],
)
def test_generated_scenarios_never_convict_a_correct_protocol(first, last):
    held = dict.fromkeys(PROTOCOLS, 0)
    hopeless = set()
    for number in range(first, last + 1):
        for scenario, run in runs_of(number):
            # Only a check without a bound may be missed, as listed accuracy is under loss.
            violated = {name for name, result in run.checks if result == "violated"}
            assert violated <= run.conclusion.outcomes["control"].details.keys(), (number, scenario)
            if conviction(run):  # no class could meet it: a plain miss, or a control has said so
                hopeless.add(number)
            has_bound = any("bound_us" in spec.parameters for spec in run.scenario.checks)
            held[scenario["protocol"]] += run.passed and has_bound
    assert len(hopeless) < (last - first) / 10, hopeless
    # Leaving liveness out would pass too, so demand it in a quarter of each protocol's runs.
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
def test_atomic_commit_catches_a_participant_left_in_doubt():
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


def crash_of_leader(at):
    return {"at": at, "crash": "leader"}


ELECTED = {"observes": "BecameLeader"}
LOST_WRITES = [
    {"at": "1s", "for": "2s", "disk": "all", "fault": "lose-unsynced"},
    {"at": "2s", "for": "500ms", "crash": "all"},
]
LATE_CRASH = {"at": "27s", "crash": "n1"}
NFD_S = {"detectors": {"nfd-s": {}}}
BROKEN_ASSUMPTIONS = {
    "nemesis loses writes": ("2pc", {"nemesis": {"kinds": ["disk:torn", "crash"]}}, "disk:torn"),
    "full disks": (
        "raft",
        {"faults": [{"at": "1s", "for": "2s", "disk": "all", "fault": "full"}]},
        "majority",
    ),
    "every leader crashes": (
        "raft",
        {"faults": [{"at": "0s", "after": ELECTED, "repeat": "all", "crash": "trigger"}]},
        "majority",
    ),
    "two paused leaders": (
        "raft",
        {
            "faults": [
                {"at": "1s", "for": "5s", "pause": "leader"},
                {"at": "2s", "for": "5s", "pause": "leader"},
                crash_of_leader("3s"),
            ]
        },
        "majority",
    ),
    "slow leader": (
        "raft",
        {
            "nodes": 3,
            "faults": [
                {"at": "1s", "for": "5s", "slow": "leader", "factor": 10000},
                crash_of_leader("3s"),
            ],
        },
        "majority",
    ),
    "leader that has just rejoined": (
        "raft",
        {
            "nodes": 3,
            "parameters": {"check_quorum": False},
            "faults": [
                {"at": "1s", "for": "2s", "partition": {"isolate": "leader"}},
                crash_of_leader("3001ms"),
            ],
        },
        "majority",
    ),
    "leader paused by a trigger": (
        "raft",
        {
            "nodes": 3,
            "faults": [
                {"at": "0s", "after": ELECTED, "for": "2s", "pause": "trigger"},
                crash_of_leader("2100ms"),
            ],
        },
        "majority",
    ),
    "recovery before the crash": (
        "raft",
        {
            "nodes": 3,
            "faults": [
                {"at": "1s", "crash": "n1", "escape": 1},
                {"at": "1001ms", "recover": "n1"},
                {"at": "1s", "crash": "n2"},
            ],
        },
        "majority",
    ),
    "pauses at every heartbeat": (
        "phi-accrual",
        {
            "faults": [
                {
                    "at": "5s",
                    "after": {"sends": "Heartbeat", "node": "n1"},
                    "repeat": "all",
                    "for": "10s",
                    "pause": "trigger",
                },
                LATE_CRASH,
            ]
        },
        "repeats until the end",
    ),
    "early heartbeats": (
        "heartbeat",
        {
            "parameters": NFD_S,
            "faults": [
                {"at": "1s", "every": "10ms", "times": 5, "fire": "n1", "type": "BeatDue"},
                {"at": "5s", "crash": "n1"},
            ],
        },
        "early",
    ),
}


@pytest.mark.moderate
@pytest.mark.parametrize("protocol", ["raft", "2pc"])
def test_lost_writes_violate_safety_and_no_deadline(protocol):
    run = sb.run({"protocol": protocol, "faults": LOST_WRITES, "checks": "auto"}, trace=False)
    violated = [result for _, result in run.checks if result == "violated"]
    assert violated and not any(result.obligation.liveness for result in violated)
    assert any("durable data is never lost" in note for note in run.notes)


@pytest.mark.moderate
@pytest.mark.parametrize("case", BROKEN_ASSUMPTIONS)
def test_auto_does_not_convict_a_protocol_whose_assumption_is_broken(case):
    protocol, sections, reason = BROKEN_ASSUMPTIONS[case]
    run = sb.run({"protocol": protocol, **sections, "checks": "auto"}, trace=False)
    assert run.verdict != "violated"
    omitted = (omission.why for omission in run.scenario.completion.omitted)
    assert any(reason in why for why in (*omitted, run.verdict.why))


@pytest.mark.moderate
def test_first_heartbeat_that_is_too_late_for_ever_is_a_plain_miss():
    parameters = {**NFD_S, "first_beat": "5s"}
    run = sb.run({"protocol": "heartbeat", "parameters": parameters, "checks": "auto"}, trace=False)
    assert run.verdict == "violated" and any("`delta`" in note for note in run.notes)


def test_default_duration_leaves_time_for_a_fault_that_counts_messages():
    drops = {"at": "1s", "message": {"from": "n1", "to": "n2"}, "does": "drop", "times": 5}
    assert sb.run({"protocol": "heartbeat", "faults": [drops], "checks": "auto"}).passed


@dataclass(frozen=True)
class WaitsForYears(FixedTimeout):
    def heartbeat(self, sequence, now_us):
        return WaitsForYears(last_us=now_us)

    def deadline_us(self):
        return None if self.last_us is None else self.last_us + 10**15


@dataclass(frozen=True)
class FailsLater(FixedTimeout):
    def heartbeat(self, sequence, now_us):
        if sequence > 50:
            raise OverflowError
        return FailsLater(last_us=now_us)


@pytest.mark.parametrize(
    ("estimator", "reason"), [("WaitsForYears", "10,000 intervals"), ("FailsLater", "Overflow")]
)
def test_faulty_estimator_gets_no_bound_and_a_short_run(estimator, reason):
    detectors = {"mine": {"use": f"{__name__}:{estimator}"}}
    raw = {"protocol": "heartbeat", "parameters": {"detectors": detectors}, "checks": "auto"}
    scenario = sb.load(raw)
    assert all(spec.has_unknown_bound for spec in scenario.checks)
    assert scenario.duration_us < 60 * sb.SECOND
    assert reason in dict(scenario.completion.omitted)["eventually-perfect"]
