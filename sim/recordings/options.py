"""The choices that resolve an ambiguous recording."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial

from splitbrain.sim.validation import FieldError, Fields

OPTION_KEYS = (
    *("host", "columns", "date_order", "rtt_unit"),
    *("reply_text", "loss_text", "ignore_text"),
)
ROLES = ("rtt", "arrival", "sent", "date", "sequence", "status", "loss", "host")
DATE_ORDERS = ("dmy", "mdy", "ymd")
RTT_UNITS = ("s", "ms", "us", "ns")


@dataclass(frozen=True)
class ReadOptions:
    """What a file does not say about itself. Names and texts are compared without case.

    Attributes:
        host: The destination to read from a file with several, or ``*`` for all as one link.
        columns: A column's name or number (from 1) by role. An empty name leaves the role unused.
        date_order: One of `DATE_ORDERS`, for dates such as 03/02/2026.
        reply_texts: The statuses of a reply in a table, or a text in each of ping's replies.
        loss_texts: Cells of a table, or texts in ping's lines, that mean a lost probe.
        ignore_texts: Lines that contain one of these are skipped.
        warn: Receives each doubt that has a likely reading, which is then used. Without it, such a
            file is refused.
        rtt_unit: One of `RTT_UNITS`, for a table's round trips.
    """

    host: str | None = None
    columns: Mapping[str, str] = field(default_factory=dict)
    date_order: str | None = None
    reply_texts: tuple[str, ...] = ()
    loss_texts: tuple[str, ...] = ()
    ignore_texts: tuple[str, ...] = ()
    warn: Callable[[str], None] | None = None
    rtt_unit: str | None = None


def parse_read_options(fields: Fields) -> ReadOptions:
    """Read `OPTION_KEYS` from a scenario's ``recording``. ``fields`` collects the errors."""
    return ReadOptions(
        host=fields.read_optional("host", str, None),
        columns=fields.read_optional("columns", _parse_columns, dict[str, str]()),
        date_order=fields.read_optional("date_order", partial(_parse_choice, DATE_ORDERS), None),
        reply_texts=fields.read_optional("reply_text", _parse_texts, ()),
        loss_texts=fields.read_optional("loss_text", _parse_texts, ()),
        ignore_texts=fields.read_optional("ignore_text", _parse_texts, ()),
        rtt_unit=fields.read_optional("rtt_unit", partial(_parse_choice, RTT_UNITS), None),
    )


def _parse_columns(value: object) -> dict[str, str]:
    if not isinstance(value, Mapping) or not all(role in ROLES for role in value):
        raise FieldError(value, f"a mapping from {', '.join(ROLES)} to a column's name or number")
    return {role: "" if name is None else str(name) for role, name in value.items()}


def _parse_choice(choices: tuple[str, ...], value: object) -> str:
    if value not in choices:
        raise FieldError(value, f"one of {', '.join(choices)}")
    return str(value)


def _parse_texts(value: object) -> tuple[str, ...]:
    texts = value if isinstance(value, list | tuple) else [value]
    if not all(isinstance(text, str) and text for text in texts):
        raise FieldError(value, "a non-empty text, or a list of them")
    return tuple(map(str, texts))


def contains_any(line: str, texts: tuple[str, ...]) -> bool:
    """Return whether the lower-case ``line`` contains one of ``texts``."""
    return bool(texts) and any(text.lower() in line for text in texts)
