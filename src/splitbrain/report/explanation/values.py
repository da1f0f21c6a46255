"""Formats a trace value on one line, keeping the parts that concern a violation."""

from __future__ import annotations

import math
import re
from collections.abc import Iterable, Mapping
from functools import partial
from typing import Any, Literal, NamedTuple, get_args

from splitbrain._runtime.text import truncate
from splitbrain.report.explanation.facts import PACKET, Fact, facts_in, own_type, payload, type_name
from splitbrain.report.sanitize import one_line
from splitbrain.sim.programs.json_messages import find_type_field, with_leading_field
from splitbrain.sim.programs.output import strip_ansi_colours
from splitbrain.sim.trace.format_events import format_value

ABSENT = object()
"""The value of a map key or log index that does not exist."""
REMOVED = {"$": "absent"}
"""Stands for `ABSENT` in the deltas that `app_state` adds to a trace, which are JSON."""
Subject = Mapping[Fact, float]
Detail = Literal["bare", "flat", "full"]
"""How much to show of an object; see `Phrase`."""
INCIDENTAL = 0.3
"""The weight of a fact that a witness event merely has, as opposed to a key or a value."""
FILE_OPERATIONS = {
    "FileWrite": "write {size} bytes to {path}",
    "FileTruncate": "truncate {path} to {size} bytes",
    "FileSync": "fsync {path}",
    "DirectoryChange": "{operation}",
}
_MIN_WIDTH = 30
_TIMESTAMP = re.compile(
    r" ?(\d{4}[-/]\d\d[-/]\d\d[ T]|\d\d \w{3} \d{4} )\d\d:\d\d:\d\d([.,]\d+)?Z? "
)


class Phrase(NamedTuple):
    """A text in which objects have no fields, only those that are no collections, or all."""

    bare: str
    flat: str
    full: str

    @classmethod
    def of(cls, value: Any, width: int, subject: Subject) -> Phrase:
        """Format a value in each of the three ways."""
        return cls(*(format_payload(value, width, subject, one) for one in get_args(Detail)))

    @classmethod
    def join(cls, parts: Iterable[Phrase | str], joint: str = "") -> Phrase:
        """Concatenate phrases and plain texts."""
        phrases = [cls(part, part, part) if isinstance(part, str) else part for part in parts]
        return cls(*(joint.join(texts) for texts in zip(*phrases, strict=True)))


def format_payload(value: Any, width: int, subject: Subject, detail: Detail = "full") -> str:
    """Format a value in about ``width`` characters, keeping what concerns ``subject``."""
    value, fit = payload(value) or value, partial(_fit, subject=subject, detail=detail)
    if type_name(value) == PACKET:
        return _quote(_fit_typed_message(value["text"], width) or fit(value["text"], width))
    match own_type(value), value:
        case "Request", {"session": session, "sequence": number, "command": command}:
            numbered = number if session == 1 else f"{session}.{number}"
            return f"request {numbered} {fit(command, width)}"
        case "Response", {"sequence": number, "outcome": {"kind": kind, "value": result}}:
            return f"response {number} ({kind}, {fit(result, width)})"
        case "TcpControl", {"kind": kind}:
            return f"TCP {kind}"
        case "Output", {"stream": "simulator", "text": text}:
            return fit(text, 2 * width)
        case "Output", {"text": str(text)}:
            return _quote(fit(_without_time(strip_ansi_colours(text)), width))
        case "RecordedCall", {"op": op, "key": key, "value": argument}:
            given = [part for part in (key, argument) if part is not None]
            return f"{op}({fit(given, width)[1:-1]})"
        case name, _ if name in FILE_OPERATIONS:
            return one_line(FILE_OPERATIONS[name].format_map(value))
    return "absent" if value is ABSENT else truncate(fit(value, width), 3 * width)


def _fit_typed_message(text: str, width: int) -> str:
    """Shorten a JSON message, but keep its type. Return "" if it fits, or has no type."""
    field = find_type_field(text) if len(text) > width else ""
    if not field:
        return ""
    reordered = one_line(with_leading_field(text, field))
    through_field = reordered.find(field) + len(field)
    return truncate(reordered, max(width, through_field + len(", …")))


def _without_time(line: str) -> str:
    """Remove a log line's date and time, which would take half of its width."""
    return _TIMESTAMP.sub(" ", line, count=1).strip() or line


def _quote(text: str) -> str:
    return text if text.startswith(('"', "{", "[")) else f'"{text}"'  # JSON needs no more quotes


def compound_ids(value: Any) -> list[tuple[str, Any]]:
    """Return the fields of an object that are flat lists or objects, such as a transaction id."""
    return [
        (name, part)
        for name, part in (value.items() if type_name(value) else ())
        if isinstance(part, list | dict) and part
        if not any(isinstance(one, list | dict) for one in _items(part))
    ]


def without_fields(value: Any, fields: list[tuple[str, Any]]) -> Any:
    """Remove the fields with these names and values from all objects within a value."""
    if isinstance(value, list):
        return [without_fields(part, fields) for part in value]
    if not isinstance(value, dict):
        return value
    kept = (item for item in value.items() if "$" not in value or item not in fields)
    return {name: without_fields(part, fields) for name, part in kept}


def _items(value: list[Any] | dict[str, Any]) -> Iterable[Any]:
    return value.values() if isinstance(value, dict) else value


def concerns(value: Any, subject: Subject, name: str = "") -> float:
    """Return the greatest weight of a fact in a value that the field ``name`` holds."""
    return max((subject.get(fact, 0) for fact in facts_in(value, name)), default=0)


def _fit(value: Any, width: int, subject: Subject, detail: Detail) -> str:
    if not isinstance(value, dict | list):
        text = one_line(format_value(value)) or "''"
        return text if len(text) <= width else f"{text[: width // 2]}…{text[-width // 2 + 1 :]}"
    name = type_name(value)
    if isinstance(value, list):
        opening, closing, parts = "[", "]", [("", "", part) for part in value]
    else:
        opening, closing, joint = (f"{name}(", ")", "=") if name else ("{", "}", ": ")
        parts = [(k, k + joint, v) for k, v in value.items() if not name or (k != "$" and v != "")]
    if name and detail != "full":
        parts = [part for part in parts if detail == "flat" and _is_scalar(part[2])]
    if name and not parts:
        return name

    def is_kept(n: int) -> bool:
        """Never omit a number or a flag: it is short, and the handler may have branched on it."""
        return bool(name) and isinstance(parts[n][2], int | float)

    def priority(n: int) -> tuple[bool, float, bool, int]:
        """Keep an object's first fields, and a collection's last items, which are the newest."""
        key, _, part = parts[n]
        weights = (subject.get(fact, 0) for fact in facts_in(part if name else [key, part], key))
        about = math.fsum(weight for weight in weights if weight > INCIDENTAL)
        return not is_kept(n), -about, not part, n if name else -n

    room, texts = width - len(opening) - 1, dict[int, str]()
    for n in sorted(range(len(parts)), key=priority):
        _, label, part = parts[n]
        share = room * 3 // 4 if len(parts) > len(texts) + 1 else room
        text = one_line(label) + _fit(_unwrap(part), max(_MIN_WIDTH, share), subject, detail)
        if len(text) <= room + _MIN_WIDTH // 2 or is_kept(n) or all(map(is_kept, texts)):
            texts[n], room = text, room - len(text) - 2
        elif not name:
            break
    shown = [texts[n] for n in sorted(texts)]
    if len(shown) < len(parts):
        shown.insert(len(shown) if name or 0 in texts else 0, "…")
    return f"{opening}{', '.join(shown)}{closing}"


def _is_scalar(value: Any) -> bool:
    """Return whether a value is neither a collection nor an object with fields."""
    return not isinstance(value, list | dict) or (bool(type_name(value)) and len(value) == 1)


def _unwrap(value: Any) -> Any:
    """Reduce a nested request to its command, and a wrapper to the value that it holds."""
    if (name := own_type(value)) in ("Request", "Signed"):
        return value["command" if name == "Request" else "value"]
    if type_name(value) and len(value) == 2 and not compound_ids(value):
        (only,) = (part for field, part in value.items() if field != "$")
        return only if isinstance(only, list | dict) else value
    return value
