"""The outcomes that a worker reports, and the grades that its parent computes from them."""

from __future__ import annotations

from typing import Literal

from msgspec import Struct

from splitbrain.classroom.grading.assignment import Visibility
from splitbrain.report.explanation.model import Explanation


class Outcome(Struct, frozen=True):
    """The result of a stage.

    ``rejected`` applies to all stages of the submission. ``error`` is a fault of the grader or the
    assignment. ``running`` announces a run, so that the parent can name it if the worker dies.
    """

    status: Literal["passed", "failed", "rejected", "error", "running"]
    property: str = ""
    reason: str = ""
    counterexample: str = ""  # the explanation as text
    scenario: str = ""  # YAML that reproduces the failure
    evaluated: str = ""  # for a pass: how many runs, and how many instances of each rule
    explanation: Explanation | None = None


class StageGrade(Struct, frozen=True):
    """The score of a stage; None if it could not be graded."""

    name: str
    score: int | None
    max_score: int
    visibility: Visibility
    outcome: Outcome


class Grade(Struct, frozen=True):
    """The score of a submission; None if a stage could not be graded."""

    name: str
    score: int | None
    max_score: int
    stages: list[StageGrade]
