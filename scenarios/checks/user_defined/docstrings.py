"""Turns the docstring of a user's check into a sentence for reports."""

from __future__ import annotations

import re
from collections.abc import Mapping

_CODE = r"(?::[\w:]+:)?`+~?(?P<code>[^`]+)`+"  # ``x``, `x` or :func:`~x`
_BARE_NAME = r"\b(?P<name>[a-z][a-z0-9]*_\w+)"  # without an underscore, it may be a plain word
_CODE_OR_NAME = re.compile(f"{_CODE}|{_BARE_NAME}")
_EMPHASIS = re.compile(r"(?<![\w*])(\*{1,2})(\w(?:[^*]*\w)?)\1(?![\w*])")


def without_markup(text: str, replacements: Mapping[str, str] | None = None) -> str:
    """Remove inline reStructuredText and Markdown, and replace the given names.

    With ``{"limit": "24"}``, "at most `limit` messages" becomes "at most 24 messages".
    """
    known = replacements or {}

    def replace_name(match: re.Match[str]) -> str:
        name = match["code"] or match["name"]
        return known.get(name, name)

    unemphasized = _EMPHASIS.sub(r"\2", text)
    return _CODE_OR_NAME.sub(replace_name, unemphasized).replace("`", "")
