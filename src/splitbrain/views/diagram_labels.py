"""The words of a space-time diagram, for both the plot and the viewer."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from splitbrain._runtime.text import truncate
from splitbrain.report.run_timeline.values import format_data

_YES_OR_NO = ("yes", "no")
_ANSWERS = {
    "commit": ("commit", "abort"),
    "yes": _YES_OR_NO,
    "granted": _YES_OR_NO,
    "vote_granted": _YES_OR_NO,
    "success": ("ok", "rejected"),
}
"""The boolean fields that hold a message's answer, with the words for True and False."""
ANSWER_WORDS = sorted({word for words in _ANSWERS.values() for word in words})
DETAIL_FIELDS = (*_ANSWERS, "command", "outcome", "entries", "last_log_term", "rumors", "needed")
"""A message with none of these fields has no detail."""
_MAX_DETAIL = 24

LOSS_WORDS = {"loss": "lost", "message": "lost", "destination down": "down"}
"""Why a message was dropped, where the trace's own word is unclear beside an arrow."""

STATE_LABELS = {
    "suspicion": ("suspects {}", "{}"),
    "doubt": ("in doubt about {}", "in doubt"),
    "rumor": ("knows {}", "{}"),
    "leader": ("leader, {}", "leader"),
}
"""The labels of each kind of `lane_states`, longest first. ``{}`` stands for a period's text."""


def message_detail(value: Any) -> str:
    """Return what follows a traced message's type in its label: ``yes`` for ``Vote(yes)``.

    Fields are recognized by name, so a user's protocol gets the labels of a bundled one.
    """
    message = _fields_of(value)
    for field, (if_true, if_false) in _ANSWERS.items():
        if isinstance(message.get(field), bool):
            return if_true if message[field] else if_false
    return truncate(_describe_content(message), _MAX_DETAIL)


def message_variant(value: Any) -> str:
    """Return ``refusal``, ``no entries`` or ``no rumors`` if a message is one, and else ""."""
    message = _fields_of(value)
    if any(message.get(field) is False for field in _ANSWERS if field != "commit"):
        return "refusal"
    return next((f"no {field}" for field in ("entries", "rumors") if message.get(field) == []), "")


def _fields_of(value: Any) -> Mapping[str, Any]:
    while isinstance(value, dict) and value.get("$") == "Inner":
        value = value.get("value")
    return value if isinstance(value, dict) else {}


def _describe_content(message: Mapping[str, Any]) -> str:
    match message:
        case {"outcome": {"kind": "ok", "value": result}}:
            return "ok" if result is None else f"ok: {format_data(result)}"
        case {"outcome": {"kind": str(kind), "value": reason}}:
            return reason if isinstance(reason, str) else kind
        case {"command": command} | {"entries": [{"command": command}]}:
            return _describe_command(command)
        case {"entries": [_, _, *_] as entries}:
            return f"{len(entries)} entries"
        case {"last_log_term": _, "term": int(term)}:
            return f"term {term}"
        case {"rumors": list(rumors)}:
            return format_data(rumors)
        case {"needed": list(needed), "known": list()}:
            return "new" if needed else "known"
    return ""


def _describe_command(command: Any) -> str:
    match command:
        case {"command": inner}:  # a log entry holds the client's whole request
            return _describe_command(inner)
        case {"$": "Put", "key": key, "value": value}:
            return f"Put {format_data(key)}={format_data(value)}"
        case {"$": "Get", "key": key}:
            return f"Get {format_data(key)}"
        case {"$": str(name)}:
            return name
    return "" if command is None else format_data(command)
