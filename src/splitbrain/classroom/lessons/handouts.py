"""Renders a lesson as plain text: teacher's notes with answers, and a student handout."""

from __future__ import annotations

import textwrap
from collections.abc import Iterator, Sequence
from string import ascii_lowercase

from splitbrain.classroom.lessons.lesson import PATHS, Lesson
from splitbrain.classroom.lessons.runner import check_claim, extra_chapters, measure_number, steps
from splitbrain.classroom.lessons.scene import Scene
from splitbrain.views.viewer.guide import Chapter, Guide, Question

WIDTH = 92
VARIATION_MINUTES, EXERCISE_MINUTES = 5, 20
"""Minutes of class time allotted to each scenario variation and to the exercise."""


def plan(lesson: Lesson, scene: Scene, minutes: int) -> list[tuple[int, Chapter]]:
    """Schedule a lesson of ``minutes`` minutes, returning (start minute, chapter) pairs.

    Scenario variations and the exercise get a fixed time, and the other chapters share the rest. A
    chapter with a quiz question gets twice the time of a chapter without.
    """
    first, more = list(steps(lesson, scene, minutes)), []
    if minutes == PATHS[-1]:
        more = list(extra_chapters(lesson))
    last = [*[VARIATION_MINUTES] * len(lesson.knobs), EXERCISE_MINUTES][: len(more)]
    parts = [1 + (chapter.question is not None) for chapter in first]
    left = minutes - sum(last)
    begins = [left * sum(parts[:place]) // sum(parts) for place in range(len(first))]
    begins += [left + sum(last[:place]) for place in range(len(more))]
    return list(zip(begins, (*first, *more), strict=True))


def notes(lesson: Lesson, scene: Scene, changes: Sequence[str] = ()) -> Iterator[str]:
    """Yield the lines of the teacher's notes, with values filled in from this run.

    ``changes`` are the overrides that the run was made with. If the run does not demonstrate the
    claim, the lesson's answers would be wrong, so the notes only report the outcome.
    """
    verdict = check_claim(lesson, scene)
    yield f"{lesson.name}: {lesson.title}"
    yield from _wrapped(lesson.claim)
    if changes:
        yield from _wrapped(f"Changed: {', '.join(changes)}.")
    yield from _wrapped(f"In this run: {verdict.why}.")
    for knob in lesson.knobs:
        if knob.changes == tuple(changes):
            yield from ("", *_answer_lines(knob.title or "This change", knob.question))
    if verdict.verdict != "ok":
        yield from ("", *_wrapped("This run does not show the claim, so no chapter applies to it."))
        return
    if lesson.number is not None:
        number, (theirs, ours) = lesson.number, measure_number(lesson.number)
        yield from ("", *_wrapped(f"{number.says}. {number.source}: {theirs}. Measured: {ours}."))
    for minutes in PATHS:
        yield from ("", f"{minutes} minutes")
        yield from (f"  {at:2} min  {one.title}" for at, one in plan(lesson, scene, minutes))
    yield from ("", "Questions and answers")
    for _, chapter in plan(lesson, scene, PATHS[-1]):
        if chapter.question:
            yield from _answer_lines(chapter.title, chapter.question)
    if lesson.exercise is not None:
        yield from ("", "Exercise", *_wrapped(lesson.exercise.task), "  One solution:")
        yield from textwrap.indent(lesson.exercise.solution.rstrip(), "    ").splitlines()
    yield from _bullet_list("What to expect", lesson.notes)
    yield from _terms_and_sources(lesson)


def handout(way: Guide) -> Iterator[str]:
    """Yield the lines of a plain-text student handout, with the answers at the end."""
    yield way.title
    answers: list[str] = []
    for number, chapter in enumerate(way.chapters, 1):
        yield from ("", f"{number}. {chapter.title}", *_paragraphs(chapter.text))
        if (asked := chapter.question) is not None:
            letters = zip(ascii_lowercase, asked.options, strict=False)
            options = [f"{letter}) {text}" for letter, text in letters]
            yield from ("", *_wrapped(asked.text))
            yield from (line for option in options for line in _wrapped(option, "    "))
            answers += _wrapped(f"{number}. {options[asked.answer]}. {asked.why}")
    if answers:
        yield from ("", "Answers", *answers)
    yield from ("", "What it shows", *_paragraphs(way.claim))
    if way.number is not None:
        yield "  {}: {}. Measured: {}.".format(way.source, *way.number)
    yield from _terms_and_sources(way)


def _terms_and_sources(lesson: Lesson | Guide) -> Iterator[str]:
    yield from _bullet_list("Key terms", [f"{term}: {meaning}" for term, meaning in lesson.terms])
    yield from _bullet_list("Sources", lesson.sources)


def _bullet_list(title: str, texts: Sequence[str]) -> Iterator[str]:
    if texts:
        yield from ("", title)
        yield from (line for text in texts for line in _wrapped(text, "  - "))


def _paragraphs(text: str) -> Iterator[str]:
    for number, paragraph in enumerate(text.split("\n\n")):
        if number > 0:
            yield ""
        yield from _wrapped(paragraph)


def _answer_lines(title: str, question: Question) -> Iterator[str]:
    yield from _wrapped(f"{title}. {question.text}", "  ")
    yield from _wrapped(f"{question.options[question.answer]}. {question.why}", "    > ")


def _wrapped(text: str, first: str = "  ") -> list[str]:
    return textwrap.wrap(
        " ".join(text.split()).replace(" %", "\N{NO-BREAK SPACE}%"),
        WIDTH,
        initial_indent=first,
        subsequent_indent=" " * len(first),
        break_on_hyphens=False,  # keep scenario names intact
    )
