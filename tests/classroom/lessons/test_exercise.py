"""Tests for validating and grading exercise attempts."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.classroom.lessons.catalogue import lesson
from splitbrain.classroom.lessons.exercise import grade_attempt, read_attempt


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
        ("faults: [{at: 1s, crsh: n1}]", "did you mean 'crash'?"),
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


def test_attempt_that_breaks_the_correct_protocol_does_not_count() -> None:
    """Wiping three of five disks loses committed entries even in correct Raft."""
    one = lesson("raft-figure-8")
    lost = "{at: 6s, for: 10ms, crash: [n1, n2, n3]}, {at: 6005ms, disk: [n1, n2, n3], fault: wipe}"
    checked = grade_attempt(one, read_attempt(one, f"faults: [{lost}]".encode()))
    assert checked.verdict == "not yet"
