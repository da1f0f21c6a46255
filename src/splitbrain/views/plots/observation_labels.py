"""Puts an observation into words for a plot, where there may be room for only some of them."""

from __future__ import annotations

from typing import Any

from splitbrain.report.run_timeline.values import format_data

_MAX_LENGTH = 44


def observation_labels(kind: str, data: Any) -> tuple[str, ...]:
    """Return the labels of a traced observation, from the longest to the shortest.

    They are like ``Decided(value=1, round=3)``, ``Decided(1, 3)`` and ``Decided``.
    """
    if isinstance(data, dict):
        fields = {name: value for name, value in data.items() if name != "$"}
    else:
        fields = {"value": data}
    # A field that is unset or is a map has no short form.
    values = {name: text for name, value in fields.items() if (text := _format_field(value))}
    named = ", ".join(f"{name}={text}" for name, text in values.items())
    bare = ", ".join(values.values())
    arguments = [named, bare] if len(values) > 1 else [bare]
    labels = (f"{kind}({one})" for one in arguments if one)
    return (*(label for label in labels if len(label) <= _MAX_LENGTH), kind)


def _format_field(value: Any) -> str:
    text = "" if value is None else format_data(value)
    if text == "…":
        return ""
    return f"[{text}]" if text and isinstance(value, list) else text
