"""Exercises reject attempts that break something other than what the task asks for."""

from __future__ import annotations

import pytest

from splitbrain.classroom.lessons.catalogue import lesson
from splitbrain.classroom.lessons.exercise import grade_attempt, read_attempt

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("name", "faults", "reason"),
    [
        ("raft-election", "{at: 0s, crash: [n1, n2]}", "no term has two leaders"),
        ("raft-figure-8", "{at: 0s, twin: n1, talks_to: [n2]}", "the same one"),
        ("merkle-trees", "{at: 3s, partition: [[n1, c1], [n2]]}", "must end before"),
        ("cap", "{at: 5s, until: 8999ms, crash: n3}", "reads 'new'"),
        ("consistent-hashing", "{at: 0s, until: 13s, crash: web}", "only caches"),
        ("gossip-spread", "{at: 0s, until: 24900ms, partition: [[n1]]}", "not died out"),
        ("gossip-spread", "{at: 0s, for: 20s, link: {from: all, to: n7}, delay: 60s}", "in flight"),
        ("blocked-commit", "{at: 1025ms, for: 3s, partition: [[n1], [n2, n3, n4]]}", "no two"),
        ("three-phase-commit", "{at: 1005ms, crash: n1}", "no two"),
        ("snapshots", "{at: 2s, pause: n3}", "does not complete"),
        ("bully", "{at: 15990ms, crash: n5}", "at most one node"),
        ("paxos", "{at: 1025ms, for: 1500ms, partition: [[n1]]}", "at most one value"),
        (
            "pbft",
            "{at: 0s, twin: n1, talks_to: [n4, c2]}, {at: 0s, twin: n3, talks_to: [n4, c2]}",
            "must stay correct",
        ),
    ],
)
def test_near_miss_is_not_a_solution(name: str, faults: str, reason: str) -> None:
    one = lesson(name)
    grade = grade_attempt(one, read_attempt(one, f"faults: [{faults}]".encode()))
    assert grade.verdict == "not yet"
    assert reason in grade.why
