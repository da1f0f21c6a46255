"""Format trace values compactly for reports, omitting wrappers and uninformative fields."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from splitbrain.sim.trace.format_events import format_value
from splitbrain.sim.trace.validate import Event

_SHORT = 60
_NODES = 6
_CONTEXT = 10
_Path = tuple[str, ...]


def brief(value: Any) -> str:
    """Format a trace value, omitting fields that are empty strings."""
    return format_value(_drop_empty_fields(value)) or "''"


def describe_event(event: Event, on_the_way: Mapping[tuple[int, int], str]) -> str:
    """Describe a trace event: ``Ping from n2 (duplicated)``, ``PingDue (timer)``, ``crash``.

    ``on_the_way`` maps each message that the network altered to "duplicated" or "corrupted". Its
    keys are (id of the sending event, index among that event's messages).
    """
    value = event.get("value")
    if not isinstance(value, dict):
        return str(event["kind"])
    if event["kind"] != "message":
        return f"{value.get('$')} ({event['kind']})"
    label = on_the_way.get((event["cause"], event.get("index", -1)))
    return f"{value.get('$')} from {event['src']}{f' ({label})' if label else ''}"


def join_nodes(nodes: Sequence[str]) -> str:
    """Join node names, abbreviating a long list with "and N more"."""
    more = len(nodes) - _NODES
    return ", ".join(nodes) if more < 2 else f"{', '.join(nodes[:_NODES])} and {more} more"


def truncate(text: str, max_length: int) -> str:
    """Truncate ``text`` to ``max_length`` characters, ending it with "…" if it was longer."""
    return text if len(text) <= max_length else f"{text[: max_length - 1]}…"


def format_differences(values: Iterable[Any]) -> list[str]:
    """Format several trace values so that their differences are easy to see.

    If any value is long, the parts common to all values are omitted. For a client request, only the
    command is shown.
    """
    cores = [*map(_unwrap, values)]
    words = [*map(brief, cores)]
    if all(len(text) <= _SHORT for text in words):
        return words
    if all(isinstance(core, str) for core in cores):
        positions = enumerate(zip(*words, strict=False))
        prefix_length = next(
            (n for n, characters in positions if len({*characters}) > 1), min(map(len, words))
        )
        start = max(0, prefix_length - _CONTEXT)
        return [f"…{text[start:]}" for text in words] if start else words
    objects = [one for core in cores for one in (core if isinstance(core, list) else [core])]
    seen: defaultdict[_Path, list[str]] = defaultdict(list)
    for one in objects:
        for path, leaf in _parts(one, ()):
            seen[path].append(leaf)
    same = {path for path, all_ in seen.items() if len(all_) == len(objects) and len({*all_}) == 1}
    if len(same) == len(seen):
        return words
    return [brief(_without(core, same, ())) for core in cores]


def leaves(value: Any) -> Iterator[str]:
    """Yield every scalar in nested JSON data as a string.

    Each list is also yielded with its items joined by dots, to match ids such as ``n1.1.2``.
    """
    if isinstance(value, (dict, list)):
        for part in value.values() if isinstance(value, dict) else value:
            yield from leaves(part)
        if isinstance(value, list):
            yield ".".join(map(str, value))
    else:
        yield str(value)


def _parts(value: Any, path: _Path) -> Iterator[tuple[_Path, str]]:
    """Yield the path and formatted value of each leaf of nested value objects and maps."""
    if isinstance(value, dict):
        for name, part in value.items():
            if name != "$":
                yield from _parts(part, (*path, name))
    else:
        yield path, format_value(value)


def _without(value: Any, same: set[_Path], path: _Path) -> Any:
    if isinstance(value, list) and not path:
        return [_without(one, same, path) for one in value]
    if not isinstance(value, dict):
        return value
    kept = {k: _without(part, same, (*path, k)) for k, part in value.items()}
    return {k: v for k, v in kept.items() if (*path, k) not in same and (v != {} or not value[k])}


def _unwrap(value: Any) -> Any:
    """Return the informative part of a trace value, for display.

    An object with a single field is replaced by that field, and a client request by its command.
    """
    while isinstance(value, (dict, list)):
        parts = value if isinstance(value, list) else [v for k, v in value.items() if k != "$"]
        if isinstance(value, dict) and "$" not in value:
            break
        if isinstance(value, dict) and "command" in value:
            return value["command"]
        if len(parts) != 1:
            parts = [part for part in parts if _contains_request(part)]
        if len(parts) != 1 or not isinstance(parts[0], (dict, list)):
            break
        value = parts[0]
    return value


def _contains_request(value: Any) -> bool:
    return isinstance(value, dict) and (
        "command" in value or any(map(_contains_request, value.values()))
    )


def _drop_empty_fields(value: Any) -> Any:
    """Return a copy of a trace value without the fields that are empty strings."""
    if isinstance(value, list):
        return [*map(_drop_empty_fields, value)]
    if isinstance(value, dict):
        return {k: _drop_empty_fields(v) for k, v in value.items() if "$" not in value or v != ""}
    return value
