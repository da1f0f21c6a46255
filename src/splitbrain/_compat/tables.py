"""Readers for the tables of moved modules (``modules.txt``) and renamed names (``names.txt``).

``import splitbrain`` loads this module, so it avoids slow imports such as pathlib and typing.
"""

from __future__ import annotations

import os
from functools import cache


def rows(filename: str) -> list[list[str]]:
    """Return the whitespace-separated fields of each line that is not blank or a comment."""
    with open(os.path.join(os.path.dirname(__file__), filename), encoding="utf-8") as file:
        return [line.split() for line in file if line.strip() and not line.startswith("#")]


@cache
def moved_modules() -> dict[str, str]:
    """Map each former module path to the current one."""
    return {old: new for old, new, *_flags in rows("modules.txt")}


@cache
def renamed_names() -> dict[str, dict[str, str]]:
    """Map each module to its former names, in the forms of ``names.txt``, and the current ones."""
    renamed: dict[str, dict[str, str]] = {}
    for module, old, new in rows("names.txt"):
        renamed.setdefault(module, {})[old + new if old.endswith("+") else old] = new
    return renamed
