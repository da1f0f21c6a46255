"""Validates the lines of a trace: the header, each kind of event, and the end line.

The tables in this module encode the format that ``docs/trace.md`` specifies.
:mod:`splitbrain.sim.trace.read` calls :func:`check_header`, :class:`EventChecker` and
:func:`check_end_line`; each raises :class:`TraceError` without a line number, which the reader
adds.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, NamedTuple

from splitbrain.sim.validation import did_you_mean

FORMAT = 1
"""The only version of the format so far, in the header under ``splitbrain_trace``."""

STEPS = ("start", "message", "timer", "operation")
"""Kinds of events that are steps of a process."""
WIRE = ("drop", "duplicate", "delay", "hold", "corrupt")
"""Kinds of network events; their ``node`` is the destination of the message."""
NODE = ("crash", "recover", "pause", "resume", "clock", "disk", "join", "leave")
"""Kinds of events that happen to a node."""
ENVIRONMENT = ("fault", "heal")
"""Kinds of events without a node: a fault of the plan begins or ends."""
KINDS = STEPS + WIRE + NODE + ENVIRONMENT
"""All kinds of events."""

Event = dict[str, Any]
# Stands for an absent field, since None is JSON's null.
_NOTHING = object()


class TraceError(ValueError):
    """Raised for an unreadable or invalid trace.

    It holds the offending value (``given``), a description of valid values (``allowed``) and a
    suggested fix (``hint``).

    ``line`` is 1-based, or 0 if the error has no specific line. ``field`` is the dotted path of the
    offending field, or "" if there is none.
    """

    def __init__(
        self,
        problem: str,
        field: str = "",
        given: str = "",
        allowed: str = "",
        hint: str = "",
        *,
        line: int = 0,
        path: str = "",
    ) -> None:
        self.problem, self.field, self.given = problem, field, given
        self.allowed, self.hint = allowed, hint
        self.line, self.path = line, path
        self._parts = (problem, field, given, allowed, hint)
        super().__init__(self._format_message())

    def with_location(self, line: int, path: str) -> TraceError:
        """Return a copy of this error with a line number and file path."""
        return TraceError(*self._parts, line=line, path=path)

    def _format_message(self) -> str:
        place = ", ".join(filter(None, [self.path, f"line {self.line}" if self.line else ""]))
        parts = [": ".join(filter(None, [place, self.problem]))]
        if self.field:
            parts.append(f"field {self.field!r}")
        if self.given:
            parts.append(f"given {self.given}")
        if self.allowed:
            parts.append(f"allowed: {self.allowed}")
        return ", ".join(parts) + (f"; {self.hint}" if self.hint else "")

    def __reduce__(self) -> tuple[object, ...]:
        return partial(TraceError, line=self.line, path=self.path), self._parts


def summarize_json(value: object) -> str:
    """Format a JSON value for an error message, as one short printable line."""
    if value is _NOTHING:
        return "nothing"
    if isinstance(value, dict):
        return f"an object of size {len(value)}"
    if isinstance(value, list):
        return f"a list of length {len(value)}"
    if value is None or isinstance(value, bool):
        return {None: "null", True: "true", False: "false"}[value]
    text = ascii(value[:80] if isinstance(value, str) else value)
    return text if len(text) <= 80 else f"{text[:77]}..."


# -- fields -------------------------------------------------------------------------------------


class Rule(NamedTuple):
    """A constraint on a trace field: its type (None for any), a description and a predicate."""

    type: type | None
    allowed: str
    holds: Callable[[Any], bool] | None = None
    optional: bool = False


def _are_all_dicts(value: list[Any]) -> bool:
    return all(type(part) is dict for part in value)


def _are_unique_strings(value: list[Any]) -> bool:
    return all(type(name) is str for name in value) and len(dict.fromkeys(value)) == len(value)


COUNT = Rule(int, "a whole number, at least 0", lambda v: v >= 0)
INTEGER = Rule(int, "a whole number")
TEXT = Rule(str, "a string")
OBJECT = Rule(dict, "an object")
OBJECT_OR_NULL = Rule(None, "an object or null", lambda v: v is None or type(v) is dict)
OBJECTS = Rule(list, "a list of objects", _are_all_dicts)
NAMES = Rule(list, "a list of distinct names", _are_unique_strings)
ANYTHING = Rule(None, "any value")
OUTCOME = Rule(str, "ok, fail or info", lambda v: v in ("ok", "fail", "info"))

_HEADER = {
    "version": TEXT,
    "scenario": OBJECT_OR_NULL,
    "name": TEXT,
    "seed": INTEGER,
    "nodes": NAMES,
    "parameters": OBJECT,
    "plan": OBJECTS,
    "code": TEXT,
}
_STEP = {"delta": OBJECT._replace(optional=True), "effects": OBJECTS._replace(optional=True)}
_SENT = {"src": TEXT, "index": COUNT, "value": ANYTHING}
_BY = COUNT._replace(optional=True)
_FAULT = {"fault": COUNT, "text": TEXT}
_FIELDS: dict[str, dict[str, Rule]] = {
    "start": _STEP,
    "message": {**_SENT, **_STEP},
    "timer": {"value": ANYTHING, **_STEP},
    "operation": {"operation": COUNT, "value": ANYTHING, **_STEP},
    "drop": {**_SENT, "reason": TEXT},
    "duplicate": {**_SENT, "by": _BY},
    "delay": {**_SENT, "by": COUNT},
    "hold": {**_SENT, "by": _BY},
    "corrupt": _SENT,
    **{kind: {} for kind in NODE},
    "fault": _FAULT,
    "heal": _FAULT,
}
_EFFECTS: dict[str, dict[str, Rule]] = {
    "send": {"send": TEXT, "value": ANYTHING},
    "set": {"after": COUNT},
    "cancel": {},
    "observe": {},
    "reply": {"reply": COUNT, "outcome": OUTCOME, "value": ANYTHING},
}
_END = {"t": COUNT, "events": COUNT, "digest": TEXT}


def _check_fields(
    value: Mapping[str, Any], rules: Mapping[str, Rule], what: str, at: str = ""
) -> None:
    for name, (kind, allowed, holds, optional) in rules.items():
        given = value.get(name, _NOTHING)
        if given is _NOTHING and optional:
            continue
        has_right_type = type(given) is kind if kind is not None else given is not _NOTHING
        if not has_right_type or (holds is not None and not holds(given)):
            raise TraceError(what, at + name, summarize_json(given), allowed)


# -- header and end -----------------------------------------------------------------------------


def check_header(value: object) -> dict[str, Any]:
    """Validate and return a trace header, or raise TraceError."""
    if not isinstance(value, dict) or "splitbrain_trace" not in value:
        hint = "a trace begins with its header; is this file a trace?"
        raise TraceError(
            "the first line is not a trace header",
            "",
            summarize_json(value),
            'an object with "splitbrain_trace"',
            hint,
        )
    version = value["splitbrain_trace"]
    if type(version) is not int or version != FORMAT:
        newer = type(version) is int and version > FORMAT
        hint = "read it with a newer splitbrain" if newer else "record the run again"
        what = "unknown version of the trace format"
        raise TraceError(what, "splitbrain_trace", summarize_json(version), str(FORMAT), hint)
    _check_fields(value, _HEADER, "bad header")
    return value


def check_end_line(end: object, *, events: int, t: int, digest: str) -> int:
    """Check that the trace's final summary line agrees with the events that were read.

    ``t`` is the time before which the run cannot have ended. Return the run's end time, or raise
    TraceError.
    """
    if not isinstance(end, dict):
        raise TraceError(
            "the trace's final summary line is invalid", "end", summarize_json(end), OBJECT.allowed
        )
    _check_fields(end, _END, "the trace's final summary line is invalid", "end.")
    wrong = "the end line does not match the trace"
    if end["events"] != events:
        allowed = f"{events}, the number of events in the file"
        hint = "lines were lost or added"
        raise TraceError(wrong, "end.events", summarize_json(end["events"]), allowed, hint)
    if end["t"] < t:
        allowed = f"at least {t}, the time of the last event"
        raise TraceError(wrong, "end.t", summarize_json(end["t"]), allowed)
    if end["digest"] != digest:
        hint = "the file was changed after it was recorded (an editor? other line endings?)"
        allowed = f"{digest}, the digest of the lines"
        raise TraceError(wrong, "end.digest", summarize_json(end["digest"]), allowed, hint)
    return int(end["t"])


# -- events -------------------------------------------------------------------------------------


class EventChecker:
    """Validates a sequence of trace events, including their ids, times and causes."""

    def __init__(self) -> None:
        self.count = 0
        self.t = 0
        self.process_t = 0  # the time of the last step or network event
        self._stepped: list[str | None] = []  # by id: the node, if the event is a step
        self._twins: dict[str | None, str] = {}  # twin → the node under whose name it sends
        self._names: dict[str, str] = {}  # interned node names

    def check(self, event: object) -> Event:
        """Validate and return the next event, or raise TraceError."""
        if not isinstance(event, dict):
            raise TraceError("the line is not an event", "", summarize_json(event), "an object")
        self._check_order(event)
        kind = _check_kind(event)
        what = f"bad {kind} event"
        node = event.get("node", _NOTHING)
        is_named = type(node) is str and node != ""
        is_valid_node = node is None if kind in ENVIRONMENT else is_named
        if not is_valid_node:
            allowed = "null" if kind in ENVIRONMENT else "the name of a node"
            raise TraceError(what, "node", summarize_json(node), allowed)
        _check_fields(event, _FIELDS[kind], what)
        for number, effect in enumerate(event.get("effects", ())):
            _check_effect(effect, number)
        self._check_cause(event, kind, what)
        name = event["node"]
        if kind == "join" and type(event.get("twin_of")) is str:
            self._twins[name] = event["twin_of"]
        self._stepped.append(self._names.setdefault(name, name) if kind in STEPS else None)
        self.count += 1
        self.t = event["t"]
        if kind in STEPS or kind in WIRE:
            self.process_t = self.t
        return event

    def _check_order(self, event: Event) -> None:
        number = event.get("id", _NOTHING)
        t = event.get("t", _NOTHING)
        if type(number) is not int or number != self.count:
            hint = "ids count the events from 0 without gaps"
            raise TraceError(
                "the event id is out of sequence",
                "id",
                summarize_json(number),
                str(self.count),
                hint,
            )
        if type(t) is not int or t < self.t:
            allowed = f"a whole number of µs, at least {self.t}, the time of the event before"
            raise TraceError("the event's time is invalid", "t", summarize_json(t), allowed)

    def _check_cause(self, event: Event, kind: str, what: str) -> None:
        cause = event.get("cause", _NOTHING)
        if cause is None:
            return
        if type(cause) is not int or not 0 <= cause < self.count:
            before = f"the id of an earlier event (0 to {self.count - 1}) or null"
            allowed = before if self.count else "null, as there is no earlier event"
            raise TraceError(what, "cause", summarize_json(cause), allowed)
        if kind == "timer":
            self._check_caused_by_own_step(event, what, event["node"], "set the timer")
        elif kind == "message" or kind in WIRE:
            self._check_caused_by_own_step(event, what, event["src"], "sent the message")

    def _check_caused_by_own_step(self, event: Event, what: str, node: str, did: str) -> None:
        causing_node = self._stepped[event["cause"]]
        if causing_node != node and self._twins.get(causing_node) != node:
            given = (
                "no step" if causing_node is None else f"a step of {summarize_json(causing_node)}"
            )
            allowed = f"the step of {summarize_json(node)} that {did}, or null"
            raise TraceError(what, "cause", f"{event['cause']}, {given}", allowed)


def _check_kind(event: Event) -> str:
    kind = event.get("kind", _NOTHING)
    if isinstance(kind, str) and kind in _FIELDS:
        return kind
    hint = did_you_mean(kind, KINDS) if isinstance(kind, str) and len(kind) < 40 else ""
    raise TraceError("unknown kind of event", "kind", summarize_json(kind), ", ".join(KINDS), hint)


def _check_effect(effect: Event, number: int) -> None:
    field = f"effects[{number}]"
    names = [name for name in effect if name in _EFFECTS]
    if len(names) != 1:
        given = " and ".join(names) or "none of them"
        allowed = "exactly one of " + ", ".join(_EFFECTS)
        raise TraceError("bad effect", field, given, allowed)
    _check_fields(effect, _EFFECTS[names[0]], "bad effect", field + ".")
