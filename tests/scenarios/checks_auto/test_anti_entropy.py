"""``checks: auto`` gives anti-entropy conflicting writes and a deletion, which must converge."""

import pytest

import splitbrain as sb

pytestmark = pytest.mark.moderate

PARTITION = {"at": "3s", "for": "5s", "partition": {"isolate": "n1"}}


def run(seed=1, **sections):
    return sb.run({"protocol": "anti-entropy", "checks": "auto", **sections}, seed, trace=False)


@pytest.mark.parametrize(
    "sections",
    [
        {},
        {"nodes": 2, "duration": "5s"},
        {"faults": [PARTITION], "parameters": {"mode": "push", "exchange": "digest"}},
        {"faults": [{"at": "0s", "crash": "n1"}]},
        {"faults": [{"at": "1s", "for": "4s", "crash": "n5"}], "link": {"loss": "10%"}},
        {"nodes": 8, "topology": "ring"},
        {"nemesis": "auto"},
    ],
)
def test_correct_protocol_converges(sections):
    result = run(**sections)
    assert result.passed
    assert dict(result.checks)["converged"].counts["acknowledged-updates"]


@pytest.mark.parametrize("mistake", ["keeps-own-on-tie", "deletes-without-certificate"])
def test_seeded_bug_violates_convergence(mistake):
    assert dict(run(mistake=mistake).checks)["converged"].verdict == "violated"


def test_partition_that_never_heals_is_no_violation():
    result = run(faults=[{"at": "3s", "partition": {"isolate": "n1"}}])
    assert result.verdict == "unknown"
    assert [omission.guarantee for omission in result.scenario.completion.omitted] == ["converged"]
