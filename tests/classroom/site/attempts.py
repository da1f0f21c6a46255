"""Attempts at the exercise of a lesson."""

from __future__ import annotations

from typing import Any

from splitbrain.classroom.lessons.exercise import base_of, exercise_of, starter_yaml
from splitbrain.classroom.lessons.lesson import Lesson
from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.reading.yaml import read_yaml, yaml_text


def wrong_attempt(one: Lesson) -> str:
    """Return a permitted attempt that fails: the solution's first fault, too late to matter."""
    solution: Any = read_yaml(exercise_of(one).solution.encode()).value
    if "faults" not in solution:
        return starter_yaml(one)
    fault = {
        key: value for key, value in solution["faults"][0].items() if key not in ("for", "until")
    }
    late_us = from_value(base_of(one)).duration_us - 1000
    return yaml_text({"faults": [{**fault, "at": f"{late_us}us"}]})
