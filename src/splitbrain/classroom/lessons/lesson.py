"""The data types from which a lesson is defined.

Lesson text supports blank lines between paragraphs, `code` and *emphasis*; other line breaks are
ignored. Placeholders in braces are filled from the lesson's ``facts``, which are computed from the
run, so that the text stays true for other seeds and settings.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field

from splitbrain._runtime.text import join_with_and
from splitbrain.classroom.lessons.scene import Find, Scene, at_end
from splitbrain.reproduce.comparison_table import Row
from splitbrain.sim.check.result import Result
from splitbrain.views.viewer.guide import Question

__all__ = ["PATHS", "Exercise", "Facts", "Knob", "Lesson", "Number", "Step", "join_node_names"]

PATHS = (5, 15, 50)
"""The supported lesson durations, in minutes."""

Facts = Mapping[str, object]


def join_node_names(nodes: Sequence[str]) -> str:
    """Join node names for use in prose: "n1, n2 and n3"."""
    return join_with_and(nodes) if nodes else "nobody"


@dataclass(frozen=True, slots=True)
class Step:
    """One chapter of a lesson: the event to stop at, the text and an optional question.

    For ``nodes`` and ``panels``, see `splitbrain.views.viewer.guide.Chapter`.

    Attributes:
        path: The shortest lesson duration (one of `PATHS`) that includes this step.
        window_us: The width of the displayed time window, or None for the whole run.
        beside: Returns diagram labels by event id, such as clock readings.
        looks_ahead: Whether the window may extend past the next question. By default it ends there,
            because what follows usually gives the answer away.
    """

    title: str
    text: str
    find: Find
    path: int = 15
    question: Question | None = None
    nodes: tuple[str, ...] = ()
    panels: tuple[str, ...] = ()
    window_us: int | None = None
    beside: Callable[[Scene], Mapping[int, str]] | None = None
    looks_ahead: bool = False


@dataclass(frozen=True, slots=True)
class Knob:
    """A variation of a lesson's scenario whose outcome students are asked to predict.

    Attributes:
        changes: Overrides in the syntax of `--set`.
        shows: Returns whether the modified run confirms the question's answer.
        find: Finds the event at which to show the result.
        title: The title of the variation's chapter. Defaults to a list of ``changes``.
    """

    changes: tuple[str, ...]
    question: Question
    shows: Callable[[Scene], bool]
    find: Find = at_end
    title: str = ""


@dataclass(frozen=True, slots=True)
class Number:
    """A quantity that the teacher's notes measure and compare with a reference value.

    Attributes:
        says: A description of the quantity.
        rows: A function that runs the measurements and yields comparison rows; the notes show the
            first row. If its argument is true, the function runs fewer trials.
        source: The origin of the reference value, or "Calculated" if no paper states it.
    """

    says: str
    unit: str
    rows: Callable[[bool], Iterable[Row]]
    source: str = "The source"


@dataclass(frozen=True, slots=True)
class Exercise:
    """An exercise in which the student edits a scenario to violate a property.

    If the protocol has a seeded bug, the correct protocol must survive the same attempt.

    Attributes:
        changes: Overrides applied to the lesson's scenario before the attempt is merged in.
        max_faults: The maximum number of faults.
        solution: A sample solution for the teacher.
        may: The scenario keys that the attempt may change.
        faults: The permitted fault kinds. Empty permits all.
        broken: Checks the run. A violation solves the exercise.
        advice: Says what happened instead of the goal, in an attempt whose faults took effect. By
            default, the feedback quotes the run's timeline.
        seed: The seed of the attempts, if it is not the lesson's.
    """

    task: str
    changes: tuple[str, ...]
    max_faults: int
    solution: str
    hint: str
    may: tuple[str, ...] = ("faults",)
    faults: tuple[str, ...] = ()
    broken: Callable[[Scene], Result] | None = None  # None: the checks of the scenario
    advice: Callable[[Scene], str] | None = None
    seed: int | None = None


@dataclass(frozen=True, slots=True)
class Lesson:
    """A guided tour of a scenario that demonstrates one claim about distributed systems.

    Attributes:
        title: The lesson's subject and the question that it asks.
        claim: The answer to that question.
        holds: Checks whether a run demonstrates the claim.
        notes: Common misconceptions and how to address them, for the teacher.
        sources: The papers that the lesson is based on, with section numbers.
        picture: The panel shown next to steps that do not specify one.
        terms: (term, definition) pairs, shown with ``sources`` at the end of the lesson.
        previous: An earlier edition with a different run, used to resume classes stored with it.
        message_fields: Fields whose values the space-time diagram adds to the names of messages.
        playground: A core protocol, and what to try in its playground in the last chapter.
    """

    name: str
    title: str
    claim: str
    scenario: str
    steps: tuple[Step, ...]
    holds: Callable[[Scene], Result]
    number: Number | None = None
    knobs: tuple[Knob, ...] = ()
    exercise: Exercise | None = None
    notes: tuple[str, ...] = ()
    sources: tuple[str, ...] = ()
    facts: Callable[[Scene], Facts] = field(default=lambda scene: {})
    changes: tuple[str, ...] = ()
    seed: int = 1
    picture: str = "diagram"
    terms: tuple[tuple[str, str], ...] = ()
    previous: Lesson | None = None
    message_fields: tuple[str, ...] = ()
    playground: tuple[str, str] | None = None

    @property
    def exercise_seed(self) -> int:
        """The seed with which attempts at the exercise are run."""
        own = None if self.exercise is None else self.exercise.seed
        return self.seed if own is None else own
