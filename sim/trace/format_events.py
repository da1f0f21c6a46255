"""Formats trace events as single lines, for display and text search.

``#7 150ms n2 message Ping(number=1) from n1 | term=2 | send Pong(number=1) to n1`` shows the id,
time, node, kind, payload, changed fields and effects. Control characters are escaped.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any

from splitbrain.sim.trace.fold_repeats import Repetition, collapse_chain_repeats
from splitbrain.sim.trace.validate import ENVIRONMENT, STEPS, WIRE, Event
from splitbrain.sim.units import format_duration

_DEPTH = 100  # maximum nesting depth, the same as in the trace reader


def format_event(event: Event, width: int | None = None) -> str:
    """Format an event as one line, truncated with "…" to ``width`` characters."""
    node = f" {event['node']}" if event["node"] is not None else ""
    head = _escape_unprintable(f"#{event['id']} {format_duration(event['t'])}{node}")
    line = f"{head} {format_event_body(event)}"
    return line if width is None or len(line) <= width else line[: max(width - 1, 0)] + "…"


def format_event_body(event: Event) -> str:
    """Format an event as one line, without its id, time and node."""
    where = ["(in the kernel)"] if event.get("kernel") else []
    parts = [" ".join([event["kind"], *_format_details(event), *where])]
    if event.get("delta"):
        parts.append(", ".join(f"{k}={format_value(v)}" for k, v in event["delta"].items()))
    if event.get("effects"):
        parts.append("; ".join(map(_format_effect, event["effects"])))
    return _escape_unprintable(" | ".join(parts))


def format_output_line(event: Event, text: str) -> str:
    """Format a line that a program printed, after the time and the node of its event."""
    return _escape_unprintable(f"{format_duration(event['t']):>10} {event['node']}  {text}")


def format_chain(events: Iterable[Event], width: int | None = None) -> str:
    """Format a causal chain, most recent event first, with repetitions collapsed."""
    lines = [
        f"  ({link})" if isinstance(link, Repetition) else f"  because {format_event(link, width)}"
        for link in collapse_chain_repeats(tuple(events))
    ]
    return "\n".join([lines[0].removeprefix("  because "), *lines[1:]]) if lines else ""


def _format_details(event: Event) -> list[str]:
    """Format an event's payload and details, excluding state changes and effects."""
    kind = event["kind"]
    if kind in ENVIRONMENT:
        return [f"{event['fault']}: {event['text']}"]
    if kind == "message" or kind in WIRE:
        return [
            format_value(event["value"]),
            f"from {event['src']}",
            *_format_network_details(event),
        ]
    if kind in STEPS:
        number = [f"{event['operation']}:"] if "operation" in event else []
        return number + ([format_value(event["value"])] if "value" in event else [])
    return _format_node_details(event)


def _format_network_details(event: Event) -> list[str]:
    words = [f"by {format_duration(event['by'])}"] if "by" in event else []
    if event["kind"] == "duplicate" and words:
        words = [f"{format_duration(event['by'])} later"]
    return words + ([f"({event['reason']})"] if "reason" in event else _format_reason(event))


def _format_node_details(event: Event) -> list[str]:
    extra = [f"{name}={format_value(event[name])}" for name in event if name not in _PLAIN_KEYS]
    return extra + _format_reason(event)


_PLAIN_KEYS = ("id", "t", "node", "kind", "cause", "why", "delta")


def _format_reason(event: Event) -> list[str]:
    return [f"({format_value(event['why'])})"] if event.get("why") else []


def _format_effect(effect: dict[str, Any]) -> str:
    if "send" in effect:
        return f"send {format_value(effect['value'])} to {effect['send']}"
    if "set" in effect:
        return f"set {format_value(effect['set'])} after {format_duration(effect['after'])}"
    if "cancel" in effect:
        return f"cancel {format_value(effect['cancel'])}"
    if "observe" in effect:
        return f"observe {format_value(effect['observe'])}"
    return f"reply {effect['outcome']} {format_value(effect['value'])} to {effect['reply']}"


# -- values -----------------------------------------------------------------------------------


def format_value(value: Any, depth: int = _DEPTH) -> str:
    """Format a trace value in Python-like notation: ``Ping(number=1)``, ``{k: v}``, ``[1, 2]``.

    Deltas (:mod:`splitbrain.sim.cluster.state_diff`) show only the changed parts.
    """
    if isinstance(value, str):
        return value
    if isinstance(value, (dict, list)):
        if not depth:
            return "…"
        inner = depth - 1
        return (
            _format_object(value, inner)
            if isinstance(value, dict)
            else f"[{_format_list(value, inner)}]"
        )
    return repr(value)


def _format_list(values: Sequence[Any], depth: int) -> str:
    return ", ".join(format_value(value, depth) for value in values)


def _format_pairs(pairs: Iterable[tuple[str, Any]], joint: str, depth: int) -> str:
    return ", ".join(f"{name}{joint}{format_value(value, depth)}" for name, value in pairs)


def _format_object(value: dict[str, Any], depth: int) -> str:
    # "$" holds a class name. Keys that start with "~" mark a delta: of an object's fields, of a
    # map, or of a log (see docs/trace.md).
    name = value.get("$")
    if isinstance(name, str):
        fields = ((k, v) for k, v in value.items() if k != "$")
        return f"{name}({_format_pairs(fields, '=', depth)})"
    if isinstance(value.get("~fields"), dict):
        return f"({_format_pairs(value['~fields'].items(), '=', depth)})"
    if isinstance(value.get("~set"), dict):
        return _format_map_change(value, depth)
    if isinstance(value.get("~entries"), list):
        return f"[from {value.get('~from')}: {_format_list(value['~entries'], depth)}]"
    return f"{{{_format_pairs(value.items(), ': ', depth)}}}"


def _format_map_change(value: dict[str, Any], depth: int) -> str:
    deleted_keys = value.get("~del")
    parts = [
        _format_pairs(((k, _value_after_change(v)) for k, v in value["~set"].items()), ": ", depth)
    ]
    if isinstance(deleted_keys, list):
        parts.extend(f"-{format_value(key, depth)}" for key in deleted_keys)
    return f"{{{', '.join(filter(None, parts))}}}"


def _value_after_change(part: Any) -> Any:
    """Unwrap the change of one key of a map: ``{"=": new value}`` or ``{"~": delta}``."""
    if isinstance(part, dict) and len(part) == 1:
        return part.get("=", part.get("~", part))
    return part


def _escape_unprintable(text: str) -> str:
    if text.isprintable():
        return text
    return "".join(c if c.isprintable() else c.encode("unicode_escape").decode() for c in text)
