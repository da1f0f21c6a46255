"""Expands ``{name}``, ``{index+5001}`` and ``{peers:{address}|;}`` in a command's parameters.

A brace that is not followed by a name stands for itself, so JSON needs no escapes.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache

from splitbrain.sim.validation import did_you_mean

FIELDS = ("name", "index", "number", "ip", "host", "port", "address")
# The start of a placeholder, but not of a shell's ${name}. The groups are its name, its offset, and
# the character that follows: the closing brace, ":" before an item, or "|" before a separator.
_START = re.compile(r"(?<!\$)\{([A-Za-z_][\w.]*(?:-[A-Za-z_][\w.]*)*)([+-]\d+)?([}:|])")


@dataclass(frozen=True, slots=True)
class Placeholder:
    """A field of a node plus ``offset``, or a list of nodes that are each written as ``item``."""

    name: str
    offset: int | None = None
    item: Template | None = None
    separator: str | None = None


Template = tuple[str | Placeholder, ...]


@lru_cache(maxsize=256)  # a configuration file is long, and is expanded at every boot
def parse_template(text: str) -> Template:
    """Split a text into literal characters and placeholders; raise ValueError if malformed."""
    return _parse(text, 0, "")[0]


def _parse(text: str, at: int, stops: str) -> tuple[Template, int]:
    """Parse up to the first of ``stops`` that is outside all braces, and return its position."""
    parts: list[str | Placeholder] = []
    depth = 0  # of literal braces
    while at < len(text) and (depth or text[at] not in stops):
        if text.startswith(("\\{", "\\}"), at):
            parts.append(text[at + 1])
            at += 2
        elif start := _START.match(text, at):
            placeholder, at = _parse_placeholder(text, start)
            parts.append(placeholder)
        else:
            if text[at] == "{":
                depth += 1
            elif text[at] == "}" and depth:
                depth -= 1
            parts.append(text[at])
            at += 1
    return tuple(parts), at


def _parse_placeholder(text: str, start: re.Match[str]) -> tuple[Placeholder, int]:
    item, separator, at = None, None, start.start(3)
    if text[at] == ":":
        item, at = _parse(text, at + 1, "|}")
    if text.startswith("|", at):
        separator = text[at + 1 :].partition("}")[0]
        at += 1 + len(separator)
    if at == len(text):
        raise ValueError(f"{text[start.start() :]} lacks its closing brace")
    return Placeholder(start[1], int(start[2]) if start[2] else None, item, separator), at + 1


def names_in_template(template: Template) -> Iterator[str]:
    """Yield the names of all placeholders, also of those inside lists."""
    for part in template:
        if isinstance(part, Placeholder):
            yield part.name
            yield from names_in_template(part.item or ())


@dataclass(frozen=True, slots=True)
class Scope:
    """The values of the placeholders.

    Attributes:
        lists: The nodes that each name of a list stands for.
        field: Returns one of the `FIELDS`, given a node and the field's name.
    """

    lists: Mapping[str, Sequence[str]]
    field: Callable[[str, str], str | int]

    def expand(self, text: str, node: str) -> str:
        """Replace the placeholders for ``node``; raise ValueError if one is invalid."""
        return self._render(parse_template(text), node)

    def _render(self, template: Template, node: str) -> str:
        return "".join(one if isinstance(one, str) else self._value(one, node) for one in template)

    def _value(self, one: Placeholder, node: str) -> str:
        value: str | int
        if one.name in FIELDS:
            if one.item is not None or one.separator is not None:
                raise ValueError(f"{{{one.name}}} is no list, so it takes no format or separator")
            value = self.field(node, one.name)
        elif one.name in self.lists:
            item = (Placeholder("name"),) if one.item is None else one.item
            separator = "," if one.separator is None else one.separator
            value = separator.join(self._render(item, other) for other in self.lists[one.name])
        else:
            known = [*FIELDS, *self.lists]
            advice = did_you_mean(one.name, known) or f"there are {', '.join(known[:16])};"
            raise ValueError(
                f"{{{one.name}}} is no placeholder: {advice} Write \\{{ for a literal brace"
            )
        if one.offset is None:
            return str(value)
        if not isinstance(value, int):
            raise ValueError(f"{{{one.name}}} is no number; add to index, number or port")
        return str(value + one.offset)
