"""Exercises in the lab's backend. tests/browser/test_site.py solves them in the page."""

from __future__ import annotations

import json
from typing import Any

import pytest

from splitbrain.classroom.lessons.catalogue import lesson
from splitbrain.classroom.lessons.exercise import exercise_of
from splitbrain.classroom.site.browser_backend import Lab
from splitbrain.classroom.site.fault_examples import EXAMPLES
from splitbrain.scenarios.loader import from_bytes
from tests.classroom.site.attempts import wrong_attempt

pytestmark = pytest.mark.moderate


def grade(attempt: str) -> Any:
    return json.loads(
        Lab().answer(json.dumps({"do": "grade", "name": "clocks", "attempt": attempt}))
    )


@pytest.mark.slow
def test_attempt_is_graded_and_a_forbidden_one_is_an_error() -> None:
    assert grade(exercise_of(lesson("clocks")).solution)["verdict"] == "solved"
    assert grade(wrong_attempt(lesson("clocks")))["verdict"] != "solved"
    assert "nodes: given 9" in grade("nodes: 9")["mistakes"][0]["text"]
    assert grade("\nfaults: ]")["mistakes"][0]["line"] == 2


@pytest.mark.parametrize("kind", EXAMPLES)
def test_fault_example_is_valid(kind: str) -> None:
    text = (
        f"{{name: a, title: a, protocol: raft, nodes: 3, duration: 2s, faults: [{EXAMPLES[kind]}]}}"
    )
    assert kind in from_bytes(text.encode()).raw["faults"][0]
