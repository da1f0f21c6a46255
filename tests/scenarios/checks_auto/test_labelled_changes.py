"""The labelled changes get the verdicts of their labels in the scenarios aimed at them."""

import pytest

import splitbrain as sb
from benchmarks.changes.cases import BLIND, UNSEEN, read_cases, read_protocol_cases
from benchmarks.changes.combined import class_of
from tests.tiers import long_except

pytestmark = pytest.mark.slow

CASES = {case.name: case for case in read_cases()}
IN_CI = [
    *("DropsStaleAppends", "UnlocksOnlyOnCommit", "ReplicatesToQuorumFirst", "BacksOffInquiries"),
    *("AcknowledgesWholeLog", "ComparesSequenceOnly", "BeatsAtStart"),
]
# It starves one client while the others are served, and `recovers` is about types of operation.
MISSED = "AdmitsOneWritePerClient"


@pytest.mark.parametrize("name", long_except(IN_CI, [name for name in CASES if name != MISSED]))
def test_aimed_scenario_is_violated_only_if_the_class_is_broken(name):
    verdict = sb.run(dict(CASES[name].aimed), trace=False).verdict.verdict
    assert verdict == {"broken": "violated", "correct": "ok"}[CASES[name].label]


SCRATCH = {case.name: case for case in read_protocol_cases()}
FAILING_SEEDS = {"CasPaxos": ("ReadsSkipAccept", 1), "PresumedCommit": ("UnforcedCollecting", 1)}


@pytest.mark.parametrize("correct", FAILING_SEEDS)
def test_search_tells_a_protocol_written_from_scratch_from_its_bug(correct):
    broken, seed = FAILING_SEEDS[correct]
    assert sb.run(SCRATCH[correct].path, seed, trace=False).passed
    assert sb.run(SCRATCH[broken].path, seed, trace=False).verdict.verdict == "violated"


@pytest.mark.parametrize(
    ("correct", "broken"),
    [("BenOr", "MajorityOfReceived"), ("Manager", "NoConfirmation"), ("Suzuki", "QueuesTwice")],
)
def test_general_search_tells_a_protocol_from_its_bug(correct, broken):
    def fuzz(name):
        return sb.campaign(SCRATCH[name].search, 20, stop_after=1, **SCRATCH[name].settings)

    assert fuzz(correct).passed
    assert fuzz(broken).failures


@pytest.mark.parametrize(
    "name",
    [name for name, case in SCRATCH.items() if case.sample in (BLIND, UNSEEN) and case.aimed]
    + ["AcceptKeepsPromise"],
)
def test_aimed_scenario_tells_a_blind_bug_from_its_parent(name):
    broken = SCRATCH[name]
    parent = SCRATCH[class_of(broken).__base__.__name__]
    assert sb.run(dict(broken.aimed), trace=False).verdict.verdict == "violated"
    assert sb.run({**broken.aimed, "protocol": parent.path}, trace=False).passed


def test_register_holds_although_some_seeds_only_read():
    register = SCRATCH["Register"]
    assert sb.campaign(register.search, 12, **register.settings).passed
