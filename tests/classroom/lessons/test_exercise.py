"""Tests for validating and grading exercise attempts."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.classroom.lessons.catalogue import lesson
from splitbrain.classroom.lessons.exercise import grade_attempt, read_attempt

pytestmark = pytest.mark.moderate


def refusal(attempt: str) -> str:
    one = lesson("raft-figure-8")
    with pytest.raises(ValueError) as caught:
        grade_attempt(one, read_attempt(one, attempt.encode()))
    return str(caught.value)


@pytest.mark.parametrize(
    ("attempt", "told"),
    [
        (
            "faults: [" + "{at: 1s, crash: n1}, " * 4 + "]",
            "faults: given '4 faults', allowed: at most 3",
        ),
        ("nodes: 3", "nodes: given 3, allowed: the exercise's unchanged value, 5"),
        ("parameters: {noop: true}", "parameters: given {'noop': True}"),
        ("mistake: null", "allowed: the exercise's unchanged value, 'commits-old-terms'"),
        ("faults: [{at: 1s, crsh: n1}]", "{at: 1s, crash: n1}"),
        ("faults: {at", "allowed: YAML"),
        ("- 1", "allowed: a mapping with faults"),
        ("", "allowed: a mapping with faults"),
    ],
)
def test_invalid_attempt_is_rejected_with_the_rules(attempt: str, told: str) -> None:
    assert told in refusal(attempt)


def test_disallowed_fault_kind_is_rejected() -> None:
    one = lesson("flp")
    with pytest.raises(ValueError, match="one of these fault kinds: link, hold"):
        read_attempt(one, b"faults: [{at: 0s, crash: n1}]")


def test_a_whole_scenario_is_an_attempt_too() -> None:
    """The viewer exports the complete scenario, in which only the faults have changed."""
    from splitbrain.classroom.lessons.exercise import base_of
    from splitbrain.scenarios.reading.yaml import yaml_text

    one = lesson("two-generals")
    fault = {"at": "6500ms", "until": "7500ms", "message": {"from": "n2", "to": "n1"}}
    whole: dict[str, Any] = {**base_of(one), "faults": [{**fault, "does": "drop"}]}
    attempt = read_attempt(one, yaml_text(whole).encode())
    assert grade_attempt(one, attempt).verdict == "solved"


@pytest.mark.slow
def test_attempt_that_breaks_the_correct_protocol_does_not_count() -> None:
    """Wiping three of five disks loses committed entries even in correct Raft."""
    one = lesson("raft-figure-8")
    lost = "{at: 6s, for: 10ms, crash: [n1, n2, n3]}, {at: 6005ms, disk: [n1, n2, n3], fault: wipe}"
    checked = grade_attempt(one, read_attempt(one, f"faults: [{lost}]".encode()))
    assert checked.verdict == "not yet"


@pytest.mark.parametrize(
    ("name", "faults", "said"),
    [
        ("blocked-commit", "", "not changed faults"),
        ("blocked-commit", "{at: 2s, for: 1ms, partition: [[n2]]}", "affected no node or message"),
        ("blocked-commit", "{at: 1005ms, for: 3s, partition: [[n2]]}", "nobody commits"),
        ("blocked-commit", "{at: 1025ms, for: 3s, partition: [[n1]]}", "only the coordinator"),
        ("blocked-commit", "{at: 1025ms, for: 20ms, pause: n2}", "nobody aborts"),
        ("gossip-spread", "{at: 1s, for: 3s, partition: [[n7]]}", "once your fault has ended"),
        ("gossip-spread", "{at: 20s, for: 1s, pause: n7}", "before your fault begins"),
        ("heartbeat-v-phi", "{at: 30s, for: 1s, pause: n2}", "at 31.00 s"),
        ("three-phase-commit", "{at: 1005ms, crash: n1}", "In your run: at 1.005 s, n1"),
        pytest.param(
            "raft-election", "{at: 2s, crash: leader}", "different terms", marks=pytest.mark.slow
        ),
    ],
)
def test_feedback_says_what_the_attempt_did(name: str, faults: str, said: str) -> None:
    one = lesson(name)
    grade = grade_attempt(one, read_attempt(one, f"faults: [{faults}]".encode()))
    assert grade.verdict == "not yet"
    assert said in grade.why


@pytest.mark.parametrize("name", ["raft-election", "blocked-commit"])
def test_new_edition_of_a_lesson_keeps_its_exercise(name: str) -> None:
    """Attempts that students have saved must get the same grade."""
    new, old = lesson(name), lesson(name).previous
    assert old is not None
    assert (read_attempt(new, b"{}"), new.exercise_seed) == (read_attempt(old, b"{}"), old.seed)
