"""The labelled changes get the verdicts of their labels in the scenarios aimed at them."""

import pytest

import splitbrain as sb
from benchmarks.changes.cases import read_cases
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
