"""Formats transaction values in EDN style: ``[1 2]``, ``:x``, ``nil``."""

from __future__ import annotations

import json
from typing import Any

from splitbrain.sim.history.csv_format import parse_literal
from splitbrain.sim.history.operations import stable_repr


def format_edn(value: Any) -> str:
    """Format a value as EDN, omitting the quotes around unambiguous strings."""
    if value is None:
        return "nil"
    if isinstance(value, tuple):
        return f"[{' '.join(map(format_edn, value))}]"
    if isinstance(value, str):
        plain = value.isprintable() and " " not in value and parse_literal(value) == value
        return value if plain and value else json.dumps(value)
    return stable_repr(value)
