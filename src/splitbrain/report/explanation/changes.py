"""Finds the parts in which two values of a field differ, and puts such a difference into words."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterator
from typing import Any, Literal, NamedTuple

from splitbrain.report.explanation.facts import Cell, type_name
from splitbrain.report.explanation.values import ABSENT, Phrase

# A tuple of names and integers as Python writes it, such as ('n1', 2).
_TUPLE = re.compile(r"\((?:'[\w.-]*'|-?\d+)(?:, (?:'[\w.-]*'|-?\d+))+\)")
# Up to these sizes, both values are shown whole.
_SHORT_ITEMS = 3
_SHORT_TEXT = 48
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
    old_entries = entries_of(old)
    new_entries = entries_of(new)
    if old_entries is not None and new_entries is not None:
        yield from _entry_differences(cell, name, old_entries, new_entries)
    elif _reads_better_by_field(old, new):
        path, key = cell
        for field in _differing_fields(old, new):
            inner = (f"{path}.{field}", None) if key is None else cell
            yield from differences(inner, f"{name}.{field}", old.get(field, ABSENT), new[field])
    else:
        yield _shortened(Change(cell, name, old, new))


def _entry_differences(
    cell: Cell, name: str, old: dict[str, Any], new: dict[str, Any]
) -> Iterator[Change]:
    removed = [key for key in old if key not in new]
    added = [key for key in new if key not in old]
    if max(len(removed), len(added)) > _FEW_ENTRIES:
        yield Change(cell, name, old=removed, new=added, part="keys")
    path, outer_key = cell
    for key in {**old, **new}:
        # The entries of a map within an entry belong to that entry's cell.
        inner = (path, key) if outer_key is None else cell
        old_entry = old.get(key, ABSENT)
        new_entry = new.get(key, ABSENT)
        yield from differences(inner, subscript(name, key), old_entry, new_entry)


def _reads_better_by_field(old: Any, new: Any) -> bool:
    """Return whether two objects of one class hold a map or a log, or differ in few fields."""
    if not type_name(new) or type_name(new) != type_name(old):
        return False
    differing_count = len(_differing_fields(old, new))
    field_count = len(new) - 1  # without the key "$"
    return differing_count == 1 or 2 * differing_count < field_count or has_containers(new)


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
    if common and old[:common] == new[:common]:  # one is a prefix of the other
        part: Any = "suffix" if isinstance(old, str) else "last"
        return change._replace(old=old[common:], new=new[common:], part=part)
    if isinstance(old, str):
        return change
    if new and old[-common:] == new:  # items were removed from the front
        return change._replace(old=old[:-common], new=[], part="first")
    removed = _without(old, new)
    added = _without(new, old)
    if not removed and not added:
        return _reordered_span(change)
    if common and len(removed) == len(old):  # the two have nothing in common
        return change
    return change._replace(old=removed, new=added, part="items")


def _reordered_span(change: Change) -> Change:
    """Reduce a change of only the order of a list to the span in which items moved."""
    old, new = change.old, change.new
    moved = [index for index in range(len(old)) if old[index] != new[index]]
    start = moved[0]
    stop = moved[-1] + 1
    if start == 0 and stop == len(old):
        return change
    name = f"{change.name}[{start}:{stop}]"
    return change._replace(name=name, old=old[start:stop], new=new[start:stop])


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
    old = text(change.old)
    new = text(change.new)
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
    fields = _differing_fields(change.old, change.new)
    if not fields:
        return whole
    field = fields[0]
    old_field = text(change.old.get(field)).bare
    new_field = text(change.new[field]).bare
    return whole._replace(bare=f"{name}.{field} {old_field} → {new_field}, …")


def describe_removal(change: Change, text: Callable[[Any], Phrase]) -> str:
    """Say in a few words what a step removed, without the value of a map's entry."""
    if change.new is ABSENT:
        return f"removes {change.name}"
    if not change.part:  # a short list, whose change has both values whole
        change = change._replace(old=_without(change.old, change.new), part="items")
    removed = change.old
    if len(removed) == 1 and change.part == "items":
        return f"{change.name} loses {text(removed[0]).bare}"
    return f"{change.name} {_describe_part('loses', change, removed, text).bare}"


def _describe_part(verb: str, change: Change, items: Any, text: Callable[[Any], Phrase]) -> Phrase:
    count = len(items)
    shown = text(items[0] if count == 1 else items)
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
