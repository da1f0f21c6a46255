"""The facts from which a timeline is made, and the wording that all kinds of fact share."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import dataclass, fields, is_dataclass
from typing import TypeVar

from splitbrain.report.number_format import duration
from splitbrain.sim.node_lists import format_nodes as format_nodes

T = TypeVar("T")
K = TypeVar("K")
TEXT_WIDTH = 80
NOTICEABLE = 100
"""A wait is mentioned if it takes more than the run's duration divided by this."""


@dataclass(slots=True, eq=False)
class Fact:
    """One thing that happened.

    Attributes:
        at_us: When it happened or began.
        kind: The kind of its entry.
        describe: Puts one or more facts that have this same function into words.
        nodes: Where it happened.
        text: The fact in words, or the part of them that ``describe`` needs.
        key: Facts with different keys get separate lines, as long as there is room.
        until_us: When it ended; None if it never did, or is not a period.
        label: A category by which ``describe`` counts facts, such as a detector's name.
        is_minor: Whether it is left out before neighbouring faults are merged.
    """

    at_us: int
    kind: str
    describe: Callable[[Sequence[Fact]], str]
    nodes: tuple[str, ...] = ()
    text: str = ""
    key: Hashable = None
    until_us: int | None = None
    label: str = ""
    is_minor: bool = False


def group_by(items: Iterable[T], key: Callable[[T], K]) -> dict[K, list[T]]:
    """Group items by a key, in the order of first occurrence."""
    groups: dict[K, list[T]] = {}
    for item in items:
        groups.setdefault(key(item), []).append(item)
    return groups


def nodes_of(facts: Iterable[Fact]) -> tuple[str, ...]:
    """Return the distinct nodes of some facts."""
    return tuple(dict.fromkeys(node for fact in facts for node in fact.nodes))


def first_fitting(*texts: str) -> str:
    """Return the first wording that fits a line, or else the last."""
    return next((text for text in texts if len(text) <= TEXT_WIDTH), texts[-1])


def joined(facts: Iterable[Fact]) -> str:
    """Join the texts of some facts."""
    return "; ".join(fact.text for fact in facts)


def format_value(value: object, depth: int = 3) -> str:
    """Format a user's value, without the parts whose text may vary between processes."""
    if type(value) in (bool, int, float, str, type(None)):
        return str(value)
    if depth and isinstance(value, tuple):
        return ", ".join(format_value(item, depth - 1) for item in value)
    if not (depth and is_dataclass(value)):
        return "…"
    given = [getattr(value, one.name) for one in fields(value)]
    while given and given[-1] is fields(value)[len(given) - 1].default:
        given.pop()
    arguments = ", ".join(format_value(item, depth - 1) for item in given)
    return type(value).__name__ + f"({arguments})" * bool(arguments)


def with_verb(nodes: Sequence[str], singular: str, plural: str) -> str:
    """Name distinct nodes, followed by the form of a verb that agrees with them."""
    return f"{format_nodes(nodes)} {singular if len(nodes) == 1 else plural}"


def format_range(lengths_us: Sequence[int]) -> str:
    """Format the shortest and longest of some durations."""
    shortest, longest = (duration(us) if us else "0s" for us in (min(lengths_us), max(lengths_us)))
    if shortest == longest:
        return longest
    is_narrow = min(lengths_us) > 0.95 * max(lengths_us)
    return f"about {longest}" if is_narrow else f"{shortest} to {longest}"


def format_lengths(facts: Sequence[Fact]) -> str:
    """Say how long some periods lasted, without hiding those that never ended."""
    ended = [fact.until_us - fact.at_us for fact in facts if fact.until_us is not None]
    if not ended:
        return "until the end"
    return f"for {format_range(ended)}" + ", or until the end" * (len(ended) < len(facts))
