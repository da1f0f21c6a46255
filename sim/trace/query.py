"""Trace queries: filter events and follow an event's chain of causes.

>>> Filter.parse("node=n1,n2 kind=drop t=1s..2s").text
'node=n1,n2 kind=drop t=1s..2s'
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from typing import NamedTuple, TypeGuard

from splitbrain.sim.trace.format_events import format_event
from splitbrain.sim.trace.read import Trace
from splitbrain.sim.trace.validate import KINDS, Event
from splitbrain.sim.units import parse_duration
from splitbrain.sim.validation import FieldError, did_you_mean, unknown_name_error

Test = Callable[[Event], bool]


class FilterError(FieldError):
    """A validation error in an event filter expression."""


# -- causes -----------------------------------------------------------------------------------


def causal_chain(trace: Trace, number: int) -> list[Event]:
    """Return an event, its cause, that event's cause and so on, back to an event with no cause."""
    chain = [trace.event(number)]
    while (cause := chain[-1]["cause"]) is not None:
        chain.append(trace.events[cause])
    return chain


# -- filters ----------------------------------------------------------------------------------


@dataclass(frozen=True)
class Filter:
    """Selects the events that match all terms of an expression; an empty one matches everything.

    ========================  ================================================================
    ``node=n1,n2``            occurred at one of these nodes (for a drop, the destination)
    ``src=n1``                is a message from this sender
    ``kind=drop,message``     has one of these kinds
    ``type=Ping``             the message, timer or operation has this class
    ``field=term``            the step changed this field
    ``t=1s..2s``              inclusive time range; also ``t=1s..``, ``t=..2s`` and ``t=1s``
    ``id=10..20``             inclusive range of event ids
    ``text="no quorum"``      the :func:`format_event` line contains this text, ignoring case
    ========================  ================================================================

    ``!=`` negates a term. Quote values that contain spaces.
    """

    text: str
    _tests: tuple[Test, ...] = field(repr=False, compare=False)
    _terms: tuple[_Term, ...] = field(default=(), repr=False, compare=False)

    @classmethod
    def parse(cls, text: str) -> Filter:
        """Parse a filter expression, or raise FilterError naming the invalid term."""
        terms = tuple(_parse_terms(text))
        return cls(text, tuple(map(_term_predicate, terms)), terms)

    def matches(self, event: Event) -> bool:
        """Return whether the event matches all terms."""
        return all(test(event) for test in self._tests)

    def select(self, events: Iterable[Event]) -> Iterator[Event]:
        """Yield the matching events in order."""
        return filter(self.matches, events)

    def unknown_name_warnings(self, events: Iterable[Event]) -> list[str]:
        """Warn of likely typos: node, type or field names in the filter that occur in no event.

        The warnings are returned, not printed.
        """
        names_by_key = {
            term.key: term.value.split(",") for term in self._terms if term.key in _NAME_GETTERS
        }
        if not names_by_key:
            return []
        # These dicts serve as ordered sets.
        seen: dict[str, dict[str, None]] = {key: {} for key in names_by_key}
        missing = {(key, name): None for key, names in names_by_key.items() for name in names}
        for event in events:
            for key, names in seen.items():
                for name in _NAME_GETTERS[key](event):
                    names[name] = None
                    missing.pop((key, name), None)
            if not missing:
                return []
        warnings = []
        for key, wanted_names in names_by_key.items():
            for name in wanted_names:
                if name not in seen[key]:
                    guess = did_you_mean(name, seen[key])
                    hint = f"; {guess}" if guess else ""
                    warnings.append(f"{key}={name} matches no event{hint}")
        return warnings


class _Term(NamedTuple):
    key: str
    negative: bool
    value: str


_TERM = re.compile(r'(?P<key>[^\s=!"]+)(?P<not>!?)=(?P<value>"[^"]*"|[^\s"]+)(?=\s|$)')
_FORM = 'space-separated terms such as node=n1,n2 or text="no quorum"'


def _parse_terms(text: str) -> Iterator[_Term]:
    rest = text.strip()
    while rest:
        match = _TERM.match(rest)
        if match is None:
            raise FilterError(rest, _FORM, hint=_syntax_hint(rest))
        yield _Term(match["key"], bool(match["not"]), match["value"].strip('"'))
        rest = rest[match.end() :].lstrip()


def _syntax_hint(rest: str) -> str:
    word = rest.split()[0]
    if rest.count('"') % 2:
        return 'a " is missing'
    if "=" not in word:
        return f"to look for {word!r} write text={word}"
    return f"{word} needs a value" if word.endswith("=") else ""


def _term_predicate(term: _Term) -> Test:
    make = _TESTS.get(term.key)
    if make is None:
        error: FieldError = unknown_name_error(term.key, _TESTS, "the keys of a filter")
        raise FilterError(error.given, error.allowed, hint=error.hint)
    try:
        test = make(term.value)
    except FieldError as error:
        raise FilterError(error.given, error.allowed, path=(term.key,), hint=error.hint) from None
    return (lambda event: not test(event)) if term.negative else test


def _parse_names(value: str) -> frozenset[str]:
    names = value.split(",")
    if not all(names):
        raise FieldError(value, "comma-separated names")
    return frozenset(names)


def _node_predicate(value: str) -> Test:
    names = _parse_names(value)
    return lambda event: event["node"] in names


def _source_predicate(value: str) -> Test:
    names = _parse_names(value)
    return lambda event: event.get("src") in names


def _kind_predicate(value: str) -> Test:
    names = _parse_names(value)
    for name in value.split(","):
        if name not in KINDS:
            raise unknown_name_error(name, KINDS, "kinds of events")
    return lambda event: event["kind"] in names


def _type_predicate(value: str) -> Test:
    names = _parse_names(value)

    def matches(event: Event) -> bool:
        value = event.get("value")
        return value_type_name(value) in names or (
            "Inner" in names and _is_inner_message_wrapper(value)
        )

    return matches


def _is_inner_message_wrapper(value: object) -> TypeGuard[dict[str, object]]:
    return isinstance(value, dict) and value.get("$") == "Inner" and "part" in value


def value_type_name(value: object) -> str | None:
    """Return the class name of a trace value, looking inside ``Inner`` envelopes, or None."""
    while _is_inner_message_wrapper(value):
        value = value.get("value")
    name = value.get("$") if isinstance(value, dict) else None
    return name if isinstance(name, str) else None


_NAME_GETTERS: dict[str, Callable[[Event], Iterable[str]]] = {
    "node": lambda event: [event["node"]] if event["node"] else [],
    "src": lambda event: [event["src"]] if "src" in event else [],
    "type": lambda event: [name] if (name := value_type_name(event.get("value"))) else [],
    "field": lambda event: event.get("delta", ()),
}
"""For each filter key, a function that extracts the corresponding names from an event."""


def _changed_field_predicate(value: str) -> Test:
    names = _parse_names(value)
    return lambda event: any(name in names for name in event.get("delta", ()))


def _text_predicate(value: str) -> Test:
    wanted = value.casefold()
    return lambda event: wanted in format_event(event).casefold()


def _time_predicate(value: str) -> Test:
    allowed = "a time or a range of times with units, such as 150ms, 1s..2s, 1s.. or ..2s"
    low, high = _parse_range(value, parse_duration, allowed)
    return lambda event: low <= event["t"] <= high


def _id_predicate(value: str) -> Test:
    low, high = _parse_range(
        value, _parse_id, "an id or a range of ids, such as 7, 10..20, 10.. or ..20"
    )
    return lambda event: low <= event["id"] <= high


def _parse_id(text: object) -> int:
    if isinstance(text, str) and re.fullmatch("[0-9]{1,18}", text):
        return int(text)
    raise FieldError(text, "a whole number")


def _parse_range(value: str, read: Callable[[object], int], allowed: str) -> tuple[float, float]:
    first, dots, last = value.partition("..")
    try:
        if not dots:
            return read(value), read(value)
        low = read(first) if first else float("-inf")
        high = read(last) if last else float("inf")
    except FieldError as error:
        raise FieldError(value, allowed, hint=error.hint) from None
    if low > high or not (first or last):
        hint = "the range is empty" if first else "give at least one end"
        raise FieldError(value, allowed, hint=hint)
    return low, high


_TESTS: dict[str, Callable[[str], Test]] = {
    "node": _node_predicate,
    "src": _source_predicate,
    "kind": _kind_predicate,
    "type": _type_predicate,
    "field": _changed_field_predicate,
    "t": _time_predicate,
    "id": _id_predicate,
    "text": _text_predicate,
}
