"""Guided tours for the viewer: chapters tied to points in a run, with optional quiz questions.

Text supports blank lines between paragraphs, code in `backticks` and *emphasis*; it is never
interpreted as HTML. Fields are validated on construction, and references to the run by
:meth:`Guide.check`.
"""

from __future__ import annotations

from collections.abc import Container, Iterator
from dataclasses import dataclass
from typing import Any

import msgspec

from splitbrain.sim.validation import FieldError, FieldErrors, unknown_name_error

__all__ = ["Chapter", "Finding", "Guide", "Question"]

MAX_CHAPTERS = 99
PANELS = (
    *("diagram", "logs", "topology", "events", "history", "charts", "compare"),
    *("ring", "merkle", "quorums"),
    *("about", "node", "guide", "live", "inboxes", "output"),
)
"""Ids of the viewer panels that a chapter can open."""
_TEXT = "a non-empty string"


class _JsonMixin:
    __slots__ = ()

    def to_json(self) -> dict[str, Any]:
        """Convert the object to JSON-compatible values."""
        data: dict[str, Any] = msgspec.json.decode(msgspec.json.encode(self))
        return data


@dataclass(frozen=True, slots=True)
class Question(_JsonMixin):
    """A multiple-choice question. ``answer`` indexes the correct option; ``why`` explains it."""

    text: str
    options: tuple[str, ...]
    answer: int
    why: str

    def __post_init__(self) -> None:
        """Validate the question's fields, raising FieldError."""
        path = ("Question",)
        _check_text(self.text, *path, "text")
        _check_text(self.why, *path, "why")
        allowed = "a tuple of at least two distinct strings"
        _check_texts(self.options, allowed, *path, "options")
        if len(self.options) < 2 or len(set(self.options)) < len(self.options):
            raise FieldError(self.options, allowed, path=(*path, "options"))
        last = len(self.options) - 1
        _check_int(self.answer, last, f"the index of an option, 0 to {last}", *path, "answer")


@dataclass(frozen=True, slots=True)
class Chapter(_JsonMixin):
    """One step of a guided tour: a text, and the point in the run that it explains.

    Attributes:
        at_us: The time to seek to. Mutually exclusive with ``event``; with neither, the position is
            unchanged.
        event: The id of the trace event to seek to.
        nodes: Nodes to highlight.
        panels: Panel ids from `PANELS`. The first is shown next to the text, and the others open in
            the full viewer. Defaults to the guide's ``picture``.
        question: A question to answer before continuing.
        window_us: The width of the diagrams' time window, or None to keep the zoom level.
        beside: (event id, label) annotations for the space-time diagram.
        variant: The index of the lesson variation that this chapter offers to run.
        exercise: Whether this chapter offers the lesson's exercise.
        until_us: The time at which the window ends at the latest.
        playground: The core protocol whose playground this chapter offers to open.
    """

    title: str
    text: str
    at_us: int | None = None
    event: int | None = None
    nodes: tuple[str, ...] = ()
    panels: tuple[str, ...] = ()
    question: Question | None = None
    window_us: int | None = None
    beside: tuple[tuple[int, str], ...] = ()
    variant: int | None = None
    exercise: bool = False
    until_us: int | None = None
    playground: str = ""

    def __post_init__(self) -> None:
        """Validate the chapter's fields, raising FieldError."""
        _check_text(self.title, "Chapter", "title")
        path = f"Chapter({self.title!r})"
        _check_text(self.text, path, "text")
        if self.at_us is not None and self.event is not None:
            hint = "set only one of them; an event already determines the time"
            raise FieldError((self.at_us, self.event), "at_us or event", path=(path,), hint=hint)
        for name in ("at_us", "event", "window_us", "variant", "until_us"):
            if (value := getattr(self, name)) is not None:
                _check_int(value, None, "a non-negative integer or None", path, name)
        _check_texts(self.nodes, "a tuple of node names", path, "nodes")
        _check_texts(self.panels, "a tuple of panel ids", path, "panels")
        for panel in self.panels:
            _check_panel(panel, path, "panels")
        for event, text in self.beside:
            _check_int(event, None, "a non-negative integer", path, "beside")
            _check_text(text, path, "beside")
        if not isinstance(self.question, Question | None):
            raise FieldError(self.question, "a Question, or None", path=(path, "question"))


@dataclass(frozen=True, slots=True)
class Guide(_JsonMixin):
    """A guided tour of a run: a sequence of chapters that demonstrates ``claim``.

    Attributes:
        number: A reference value and the measured value, both as strings with units.
        picture: The panel shown next to chapters that do not specify one.
        source: Where the reference value comes from.
        terms: (term, definition) pairs, shown after the last chapter.
        sources: Citations, shown after the terms.
        message_fields: Fields whose values the space-time diagram adds to the names of messages.
    """

    title: str
    claim: str
    chapters: tuple[Chapter, ...]
    number: tuple[str, str] | None = None
    picture: str = "diagram"
    source: str = "The source"
    terms: tuple[tuple[str, str], ...] = ()
    sources: tuple[str, ...] = ()
    message_fields: tuple[str, ...] = ()

    def __post_init__(self) -> None:
        """Validate the guide's fields, raising FieldError."""
        _check_text(self.title, "Guide", "title")
        _check_text(self.claim, "Guide", "claim")
        _check_text(self.source, "Guide", "source")
        _check_chapters(self.chapters)
        _check_panel(self.picture, "Guide", "picture")
        _check_terms(self.terms)
        _check_sources(self.sources)
        _check_texts(self.message_fields, "a tuple of field names", "Guide", "message_fields")
        if self.number is not None:
            allowed = "two strings: the reference value and the measured value"
            _check_texts(self.number, allowed, "Guide", "number")
            if len(self.number) != 2:
                raise FieldError(self.number, allowed, path=("Guide", "number"))

    def without_solutions(self) -> dict[str, Any]:
        """Convert the guide to JSON values, omitting each question's answer and explanation."""
        data = self.to_json()
        for chapter in data["chapters"]:
            if question := chapter["question"]:
                del question["answer"], question["why"]
        return data

    def check(self, nodes: Container[str], events: int, end_us: int) -> None:
        """Validate the chapters against a run's nodes, event count and end time.

        Raises:
            FieldErrors: With every node, event or time that does not exist in the run.
        """
        errors = [e for one in self.chapters for e in _reference_errors(one, nodes, events, end_us)]
        if errors:
            raise FieldErrors(errors)


@dataclass(frozen=True, slots=True)
class Finding(_JsonMixin):
    """The outcome of a live lesson run: a short summary (``says``) and an explanation (``why``).

    ``by_hand`` is true if users have intervened in the run. Otherwise the outcome is hidden until
    the end of the guide.
    """

    good: bool
    says: str
    why: str
    by_hand: bool


def _reference_errors(
    one: Chapter, nodes: Container[str], events: int, end_us: int
) -> Iterator[FieldError]:
    path = f"Chapter({one.title!r})"
    allowed = f"an event id from 0 to {events - 1}" if events else "None: the run has no events"
    if one.event is not None and one.event >= events:
        yield FieldError(one.event, allowed, path=(path, "event"))
    for event, _ in one.beside:
        if event >= events:
            yield FieldError(event, allowed, path=(path, "beside"))
    if one.at_us is not None and one.at_us > end_us:
        yield FieldError(one.at_us, f"a time in the run, 0 to {end_us} µs", path=(path, "at_us"))
    for node in one.nodes:
        if node not in nodes:
            yield FieldError(node, "a node or client of the run", path=(path, "nodes"))


def _check_text(value: object, *path: str) -> None:
    if not isinstance(value, str) or not value.strip():
        raise FieldError(value, _TEXT, path=path)
    if value.count("`") % 2:
        raise FieldError(value, _TEXT, path=path, hint="a code span has no closing backtick")


def _check_texts(value: object, allowed: str, *path: str) -> None:
    if not isinstance(value, tuple):  # a bare string would be iterated character by character
        raise FieldError(value, allowed, path=path)
    for one in value:
        _check_text(one, *path)


def _check_terms(value: object) -> None:
    allowed, path = "a tuple of (term, definition) pairs", ("Guide", "terms")
    if not isinstance(value, tuple):
        raise FieldError(value, allowed, path=path)
    for pair in value:
        _check_texts(pair, allowed, *path)
        if len(pair) != 2:
            raise FieldError(pair, allowed, path=path)


def _check_sources(value: object) -> None:
    if not isinstance(value, tuple) or not all(isinstance(one, str) for one in value):
        raise FieldError(value, "a tuple of strings", path=("Guide", "sources"))


def _check_panel(value: object, *path: str) -> None:
    if value not in PANELS:
        raise unknown_name_error(value, PANELS, "viewer panels", path)


def _check_chapters(value: object) -> None:
    good = isinstance(value, tuple) and all(isinstance(one, Chapter) for one in value)
    if not good or not 0 < len(value) <= MAX_CHAPTERS:  # type: ignore[arg-type]
        allowed = f"a tuple of 1 to {MAX_CHAPTERS} Chapters"
        raise FieldError(value, allowed, path=("Guide", "chapters"))


def _check_int(value: object, maximum: int | None, allowed: str, *path: str) -> None:
    whole = isinstance(value, int) and not isinstance(value, bool)
    if not whole or value < 0 or (maximum is not None and value > maximum):  # type: ignore[operator]
        raise FieldError(value, allowed, path=path)
