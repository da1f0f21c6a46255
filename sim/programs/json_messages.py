"""Finds the field that tells a JSON message's type, so that a shortened message can keep it."""

from __future__ import annotations

import re

# The usual names, with the likeliest first. `command` is often the payload of an untyped message.
_NAMES = ("type", "kind", "rpc", "method", "action", "op", "operation", "event", "cmd", "command")
_FIELD = re.compile(
    rf"""["'](?:(?:msg|message|rpc|request)_?|_)?(?P<name>{"|".join(_NAMES)})["']: ?"""
    r"""(?:"[^"\\]{1,40}"|'[^'\\]{1,40}'|\d{1,9}(?=[,}]))""",
    re.IGNORECASE,
)


def find_type_field(text: str) -> str:
    """Return a field such as ``"type": "vote"``, or "". The outermost one is preferred.

    The text need not be valid JSON: it may be cut off, follow a header, or be a dict's ``repr``.
    """
    candidates: list[tuple[int, int, int, str]] = []
    depth = position = 0
    for match in _FIELD.finditer(text):
        start = match.start()
        depth += text.count("{", position, start) - text.count("}", position, start)
        position = start
        if depth > 0:
            candidates.append((depth, _NAMES.index(match["name"].lower()), start, match[0]))
    return min(candidates)[-1] if candidates else ""


def with_leading_field(text: str, field: str) -> str:
    """Put a field first in a message's text, which may have lost it when it was cut off."""
    header, brace, fields = text.partition("{")
    if not brace:
        return text
    others = re.sub(rf"{re.escape(field)}, ?|, ?{re.escape(field)}", "", fields, count=1)
    return text if fields.startswith(field) else f"{header}{{{field}, {others}"
