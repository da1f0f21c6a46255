"""Seeded commit, register and consensus bugs are caught where the correct protocol passes."""

from __future__ import annotations

from dataclasses import replace

import pytest

from splitbrain.scenarios.loader import load
from splitbrain.scenarios.process.seeded_bugs import SEEDED_BUGS
from splitbrain.scenarios.runner import run_scenario

PROTOCOLS = ("two-phase-commit", "paxos-commit", "abd", "paxos", "ben-or")
SEEDS = {
    "believes-one-acceptor": 6,
    "accepts-late-votes": 5,
    "promises-not-forced": 6,
    "reads-without-writing-back": 2,
    "copies-not-durable": 3,
    "takes-first-vote": 11,
    "accepts-any-ballot": 3,
    "last-to-arrive": 2,
    "decides-on-one-proposal": 5,
    "counts-only-reports": 4,
    "no-resend-after-recovery": 2,
}
IN_HUNTS = {
    ("prefers-its-own", "hunt-ballots"): 2,
    ("decides-on-one-proposal", "hunt-coins"): 3,
    ("counts-only-reports", "hunt-coins"): 12,
    ("reads-without-locks", "hunt-isolation"): 6,
    ("aborts-at-takeover", "hunt-paxos-commit"): 2,
    ("aborts-at-takeover", "fuzz-paxos-commit"): 2,
    ("fixed-ballot-periods", "hunt-paxos-commit"): 15,
}
CASES = [
    (mistake.name, scenario, IN_HUNTS.get((mistake.name, scenario), SEEDS.get(mistake.name, 1)))
    for mistake in SEEDED_BUGS.values()
    if mistake.protocol in PROTOCOLS
    for scenario in mistake.scenarios
]


def test_enough_seeded_bugs_are_covered() -> None:
    counts = {p: sum(m.protocol == p for m in SEEDED_BUGS.values()) for p in PROTOCOLS}
    assert counts["two-phase-commit"] >= 6 and counts["abd"] >= 2 and counts["paxos"] >= 2


@pytest.mark.slow
@pytest.mark.long
@pytest.mark.parametrize(("name", "scenario", "seed"), CASES)
def test_correct_protocol_passes_and_seeded_bug_is_caught(
    name: str, scenario: str, seed: int
) -> None:
    right = load(scenario)
    assert run_scenario(right, seed, trace=False).verdict.verdict == "ok"
    wrong = run_scenario(replace(right, mistake=name), seed, trace=False)
    assert wrong.verdict.verdict == "violated"
