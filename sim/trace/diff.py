"""Compares two traces to find the first differing event and the input that caused it.

A run is determined by its header and RNG streams. All events before the divergence are equal, so
the cause of the first differing event (a send or a timer) is in both traces, and its outcome can be
looked up in each.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import zip_longest
from typing import Any

import msgspec

from splitbrain.sim.trace.compressed_events import PackedEvents, iter_events_from
from splitbrain.sim.trace.divergence_cause import explain_divergence
from splitbrain.sim.trace.format_events import format_chain, format_event, format_value
from splitbrain.sim.trace.query import causal_chain
from splitbrain.sim.trace.read import Trace
from splitbrain.sim.trace.validate import Event

CONTEXT = 5
_MAX_DIFFERENCES = 12
_WIDTH = 160
_encode = msgspec.json.Encoder().encode


class _Missing:
    """The type of the `MISSING` sentinel."""

    def __repr__(self) -> str:
        return "nothing"


MISSING = _Missing()
"""Placeholder in a :class:`Difference` for a field that one trace does not have."""


@dataclass(frozen=True)
class Difference:
    """A field that differs between two traces: its ``path``, such as ``plan[0].at``, and values."""

    path: str
    a: Any
    b: Any


@dataclass(frozen=True)
class Divergence:
    """The first point at which two traces differ.

    Attributes:
        header: Differences in the headers and end times.
        at: Id of the first differing event, or None if all events are equal.
        a: That event in the first trace, or None if the trace has ended. Likewise ``b``.
        fields: The fields in which the two events differ.
        before: The last common events.
        chain_a: Event ``a`` followed by its causes. Likewise ``chain_b``.
        reason: A one-sentence explanation.
    """

    header: tuple[Difference, ...]
    at: int | None
    a: Event | None
    b: Event | None
    fields: tuple[Difference, ...]
    before: tuple[Event, ...]
    chain_a: tuple[Event, ...]
    chain_b: tuple[Event, ...]
    reason: str


def diff(a: Trace, b: Trace, *, context: int = CONTEXT) -> Divergence | None:
    """Return the first divergence between two traces, or None if they are byte-identical.

    Values are compared by their JSON encoding, so ``1``, ``1.0`` and ``true`` differ, and key order
    matters. ``context`` is the number of preceding common events to include.
    """
    header = (*json_differences(a.header, b.header), *_diff_trace_end_times(a, b))
    at = _first_differing_event_id(a.events, b.events)
    if at is None:
        if not header and a.digest == b.digest:
            return None
        return Divergence(
            header=header,
            at=None,
            a=None,
            b=None,
            fields=(),
            before=(),
            chain_a=(),
            chain_b=(),
            reason=_explain_non_event_difference(header),
        )
    event_a = a.events[at] if at < len(a.events) else None
    event_b = b.events[at] if at < len(b.events) else None
    fields = () if event_a is None or event_b is None else json_differences(event_a, event_b)
    return Divergence(
        header=header,
        at=at,
        a=event_a,
        b=event_b,
        fields=fields,
        before=tuple(a.events[max(0, at - context) : at]),
        reason=explain_divergence(a, b, at, [difference.path for difference in fields]),
        chain_a=() if event_a is None else tuple(causal_chain(a, at)),
        chain_b=() if event_b is None else tuple(causal_chain(b, at)),
    )


def _diff_trace_end_times(a: Trace, b: Trace) -> Iterator[Difference]:
    if a.end_us != b.end_us:
        yield Difference("end.t", *(MISSING if t.end_us is None else t.end_us for t in (a, b)))


def _explain_non_event_difference(header: Sequence[Difference]) -> str:
    if header:
        return "all events are the same"
    return "the same content in different bytes (spaces, escapes)"


def _first_differing_event_id(a: Sequence[Event], b: Sequence[Event]) -> int | None:
    same = 0
    if isinstance(a, PackedEvents) and isinstance(b, PackedEvents):
        same = a.common_prefix_lower_bound(b)
    pairs = zip(iter_events_from(a, same), iter_events_from(b, same), strict=False)
    for number, (event_a, event_b) in enumerate(pairs, same):
        if event_a is not event_b and _encode(event_a) != _encode(event_b):
            return number
    return None if len(a) == len(b) else min(len(a), len(b))


# -- values -----------------------------------------------------------------------------------


def json_differences(a: Any, b: Any, path: str = "") -> tuple[Difference, ...]:
    """Compare two JSON values recursively and list the nested fields that differ.

    Differences are listed in the key order of ``a``.
    """
    return tuple(_iter_json_differences(a, b, path))


def _iter_json_differences(a: Any, b: Any, path: str) -> Iterator[Difference]:
    if isinstance(a, Mapping) and isinstance(b, Mapping):
        yield from _iter_mapping_differences(a, b, path)
    elif isinstance(a, list) and isinstance(b, list):
        for index, (item_a, item_b) in enumerate(zip_longest(a, b, fillvalue=MISSING)):
            yield from _iter_json_differences(item_a, item_b, f"{path}[{index}]")
    elif type(a) is not type(b) or repr(a) != repr(b):
        yield Difference(path, a, b)


def _iter_mapping_differences(
    a: Mapping[str, Any], b: Mapping[str, Any], path: str
) -> Iterator[Difference]:
    prefix = f"{path}." if path else ""
    keys = dict.fromkeys((*a, *b))
    parts = [
        part
        for key in keys
        for part in _iter_json_differences(
            a.get(key, MISSING), b.get(key, MISSING), f"{prefix}{key}"
        )
    ]
    if not parts and list(a) != list(b):
        name = f"{path} (order of keys)" if path else "(order of keys)"
        parts.append(Difference(name, list(a), list(b)))
    yield from parts


# -- formatting -------------------------------------------------------------------------------


def format_divergence(
    divergence: Divergence | None, names: tuple[str, str] | None = None, width: int = _WIDTH
) -> str:
    """Format a divergence as a report, truncating each event to ``width`` characters.

    The traces are labelled a and b; ``names`` gives the files or runs they came from.
    """
    if divergence is None:
        return "the traces are the same"
    lines = [f"a is {names[0]}, b is {names[1]}"] if names else []
    lines.extend(_format_differences("the headers differ:", divergence.header))
    if divergence.at is None:
        return "\n".join([*lines, divergence.reason])
    lines.append(f"the first different event is #{divergence.at}: {divergence.reason}")
    a, b = divergence.a, divergence.b
    if a and b and all(a[name] == b[name] for name in ("kind", "node", "cause")):
        lines.extend(_format_differences("differing fields:", divergence.fields))
    if divergence.before:
        lines.append("preceding events in both traces:")
        lines.extend(f"  {format_event(event, width)}" for event in divergence.before)
    for name, chain in (("a", divergence.chain_a), ("b", divergence.chain_b)):
        events = format_chain(chain, width) if chain else "the trace has ended"
        lines.extend([f"in {name}:", *(f"  {line}" for line in events.splitlines())])
    return "\n".join(lines)


def divergence_to_json(found: Divergence) -> Mapping[str, Any]:
    """Convert a divergence to JSON data, omitting values that are missing on one side."""
    return {
        "reason": found.reason,
        "event": found.at,
        "a": found.a,
        "b": found.b,
        "header": list(map(_difference_to_json, found.header)),
        "fields": list(map(_difference_to_json, found.fields)),
    }


def _difference_to_json(difference: Difference) -> dict[str, Any]:
    sides = {"a": difference.a, "b": difference.b}
    present = {side: value for side, value in sides.items() if value is not MISSING}
    return {"path": difference.path, **present}


def _format_differences(title: str, items: Sequence[Difference]) -> Iterator[str]:
    if not items:
        return
    yield title
    for item in items[:_MAX_DIFFERENCES]:
        a, b = map(_format_truncated, _skip_long_common_prefix(item.a, item.b))
        yield f"  {item.path}: {a} in a, {b} in b"
    if len(items) > _MAX_DIFFERENCES:
        yield f"  and {len(items) - _MAX_DIFFERENCES} more"


def _skip_long_common_prefix(a: Any, b: Any) -> tuple[Any, Any]:
    """Shorten two strings, such as log lines, so that truncation does not hide their difference."""
    if not (isinstance(a, str) and isinstance(b, str)):
        return a, b
    differences = (i for i, (x, y) in enumerate(zip(a, b, strict=False)) if x != y)
    common = next(differences, min(len(a), len(b)))
    if common < 50:
        return a, b
    return f"...{a[common - 30 :]}", f"...{b[common - 30 :]}"


def _format_truncated(value: Any) -> str:
    text = ascii(value) if isinstance(value, str) else format_value(value)
    return text if len(text) <= 60 else f"{text[:59]}…"
