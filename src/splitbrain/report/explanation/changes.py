"""Finds the parts in which two values of a field differ, and puts such a difference into words."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterator
from typing import Any, Literal, NamedTuple

from splitbrain.report.explanation.facts import Cell, type_name
from splitbrain.report.explanation.values import ABSENT, Phrase

_TUPLE = re.compile(r"\((?:'[\w.-]*'|-?\d+)(?:, (?:'[\w.-]*'|-?\d+))+\)")  # as Python writes it
_SHORT_ITEMS, _SHORT_TEXT = 3, 48  # up to these sizes, both values are shown whole
_FEW_ENTRIES = 2


class Change(NamedTuple):
    """A cell's value before and after a step.

    Attributes:
        cell: The part of the state that changed.
        name: That part, or a part of it, as in ``a[k].b``.
        old: The value before. With a ``part``, only what was removed.
        new: The value afterwards. With a ``part``, only what was added.
        part: What was removed and added: a sequence's ``first``, ``last`` or any ``items``, a
            string's ``suffix``, or the ``keys`` of a map or log.
        field: The field that holds the cell.
        is_durable: Whether that field survives a crash.
        spans_crash: Whether ``old`` is from before a crash, and ``new`` what the restart rebuilt.
    """

    cell: Cell
    name: str
    old: Any
    new: Any
    part: Literal["first", "last", "items", "suffix", "keys"] | None = None
    field: str = ""
    is_durable: bool = False
    spans_crash: bool = False

    @property
    def path(self) -> str:
        """The path of the cell's field, such as ``locks.held``."""
        path, _ = self.cell
        return path

    @property
    def key(self) -> str | None:
        """The cell's map key or log index, or None if the cell is a whole field."""
        _, key = self.cell
        return key

    @property
    def is_removal(self) -> bool:
        """Whether a step took an entry or an item out of a collection."""
        if self.spans_crash or self.part == "suffix":
            return False
        if self.part:
            return bool(self.old)
        if isinstance(self.old, list) and isinstance(self.new, list):
            return len(self.new) < len(self.old)
        return self.new is ABSENT and self.key is not None


def differences(cell: Cell, name: str, old: Any, new: Any) -> Iterator[Change]:
    """Yield the smallest parts that differ, after a summary if many keys are added or removed."""
    if old == new:
        return
    path, key = cell
    if (before := entries_of(old)) is not None and (after := entries_of(new)) is not None:
        removed, added = (
            [k for k in before if k not in after],
            [k for k in after if k not in before],
        )
        if max(len(removed), len(added)) > _FEW_ENTRIES:
            yield Change(cell, name, removed, added, "keys")
        for entry in {**before, **after}:
            inner = (path, entry) if key is None else cell
            was, now = before.get(entry, ABSENT), after.get(entry, ABSENT)
            yield from differences(inner, subscript(name, entry), was, now)
        return
    if type_name(new) and type_name(new) == type_name(old):
        parts = _differing_fields(old, new)
        # An object reads better whole if most of its fields change. The `- 1` skips the key "$".
        if len(parts) == 1 or 2 * len(parts) < len(new) - 1 or has_containers(new):
            for field in parts:
                inner = (f"{path}.{field}", None) if key is None else cell
                was = old.get(field, ABSENT)
                yield from differences(inner, f"{name}.{field}", was, new[field])
            return
    yield _shortened(Change(cell, name, old, new))


def _differing_fields(old: dict[str, Any], new: dict[str, Any]) -> list[str]:
    return [field for field in new if old.get(field, ABSENT) != new[field]]


def _shortened(change: Change) -> Change:
    """Reduce the change of a long sequence or string to what it removes and adds."""
    old, new = change.old, change.new
    if type(old) is not type(new) or not isinstance(old, list | str):
        return change
    has_many_items = isinstance(old, list) and max(len(old), len(new)) > _SHORT_ITEMS
    if not has_many_items and len(f"{old}{new}") <= _SHORT_TEXT:
        return change
    common = min(len(old), len(new))
    if common and old[:common] == new[:common]:
        part: Any = "suffix" if isinstance(old, str) else "last"
        return change._replace(old=old[common:], new=new[common:], part=part)
    if isinstance(old, str):
        return change
    if new and old[-common:] == new:
        return change._replace(old=old[:-common], new=[], part="first")
    removed, added = _without(old, new), _without(new, old)
    if not (removed or added):  # only the order differs
        moved = [n for n in range(common) if old[n] != new[n]]
        span = slice(moved[0], moved[-1] + 1)
        if span == slice(0, common):
            return change
        name = f"{change.name}[{span.start}:{span.stop}]"
        return change._replace(name=name, old=old[span], new=new[span])
    if common and len(removed) == len(old):  # the two have nothing in common
        return change
    return change._replace(old=removed, new=added, part="items")


def _without(items: list[Any], others: list[Any]) -> list[Any]:
    """Subtract two lists as multisets. Their items may be unhashable."""
    surplus = Counter(map(repr, items)) - Counter(map(repr, others))
    kept = []
    for item in items:
        if surplus[repr(item)]:
            surplus[repr(item)] -= 1
            kept.append(item)
    return kept


def describe_change(change: Change, text: Callable[[Any], Phrase], is_aside: bool) -> Phrase:
    """Describe a change, formatting values with ``text``. ``is_aside`` omits a long old value."""
    name = change.name
    if change.part:
        edits = (("loses", change.old), ("gains", change.new))
        parts = [_describe_part(verb, change, items, text) for verb, items in edits if items]
        return Phrase.join([f"{name} ", Phrase.join(parts, " and ")])
    old, new = text(change.old), text(change.new)
    if change.spans_crash:
        both = Phrase.join([f"{name}=", new, " (", old, " before the crash)"])
        is_vague = old.bare == new.bare  # two objects of one class, without their fields
        return both._replace(bare=f"{name} is not as before the crash") if is_vague else both
    if change.old is ABSENT or (is_aside and len(old.full + new.full) > _SHORT_TEXT):
        whole = Phrase.join([f"{name}=", new])
    elif old.full == new.full:  # the difference is in a part that the texts omit
        whole = Phrase.join([f"{name} changes"])
    else:
        whole = Phrase.join([f"{name} ", old, " → ", new])
    if not type_name(change.new) or type_name(change.new) != type_name(change.old):
        return whole
    # Without their fields, the two objects would look the same.
    fields = [
        Phrase.join([f"{name}.{one} ", text(change.old.get(one)), " → ", text(change.new[one])])
        for one in _differing_fields(change.old, change.new)
    ]
    return whole._replace(bare=f"{fields[0].bare}, …") if fields else whole


def describe_removal(change: Change, text: Callable[[Any], Phrase]) -> str:
    """Say in a few words what a step removed, without the value of a map's entry."""
    if change.new is ABSENT:
        return f"removes {change.name}"
    removed = change.old if change.part else _without(change.old, change.new)
    part = change._replace(part=change.part or "items")
    if len(removed) == 1 and part.part == "items":
        return f"{change.name} loses {text(removed[0]).bare}"
    return f"{change.name} {_describe_part('loses', part, removed, text).bare}"


def _describe_part(verb: str, change: Change, items: Any, text: Callable[[Any], Phrase]) -> Phrase:
    count, shown = len(items), text(items[0] if len(items) == 1 else items)
    if change.part == "suffix":
        return Phrase.join([f"{verb} the suffix ", shown])
    if change.part == "keys":
        what = "1 entry" if count == 1 else f"{count} entries"
    elif verb == "loses" and change.part != "items":
        what = f"its {change.part} item" if count == 1 else f"its {change.part} {count} items"
    elif count == 1:
        return Phrase.join([f"{verb} ", shown])
    else:
        what = f"{count} items"
    return Phrase.join([f"{verb} {what} ", shown])._replace(bare=f"{verb} {what}")


def entries_of(value: Any) -> dict[str, Any] | None:
    """Return a map's or a log's entries by key or index, or None for any other value."""
    match value:
        case {"$": _}:
            return None
        case {"first": int(first), "entries": list(entries)}:
            return {str(index): entry for index, entry in enumerate(entries, first)}
    return value if isinstance(value, dict) else None


def has_containers(value: dict[str, Any]) -> bool:
    """Return whether an object holds a map or a log, at any depth."""
    parts = (part for part in value.values() if isinstance(part, dict))
    return any(entries_of(part) is not None or has_containers(part) for part in parts)


def subscript(name: str, key: str | None) -> str:
    """Name the entry ``key`` of a map or log."""
    if key is not None and _TUPLE.fullmatch(key):
        key = key[1:-1].replace("'", "")
    return name if key is None else f"{name}[{key}]"
