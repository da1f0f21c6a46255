"""A run cannot pass if its cluster records a reason to doubt it."""

import pytest

import splitbrain as sb
from splitbrain.scenarios.runner import run_scenario
from splitbrain.search.campaign.tally import evidence_fields

pytestmark = pytest.mark.moderate


async def main(node):
    node.app = 1


def holds(state):
    return True


def fails(state):
    return False


@pytest.mark.parametrize(
    ("checks", "expected"), [([holds], "unknown"), ([], "unknown"), ([fails], "violated")]
)
def test_reason_replaces_every_verdict_but_a_violation(checks, expected):
    checks = [{"finally": {"that": check}} for check in checks]
    scenario = sb.load({"protocol": main, "nodes": 1, "duration": "1s", "checks": checks})
    run = run_scenario(scenario, 1, prepare=lambda c: c.inconclusive.update(started="n1 is idle"))
    assert run.verdict.verdict == expected
    if expected == "unknown":
        assert run.verdict.why == "n1 is idle"
        assert {"check": "", "rule": "started"} in evidence_fields(run)["undecided"]
