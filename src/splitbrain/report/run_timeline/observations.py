"""The observations that no other part of the timeline covers, as facts."""

from __future__ import annotations

from collections import Counter
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from typing import Any

from splitbrain.protocols.contract import kind_of
from splitbrain.report.run_timeline.facts import (
    TEXT_WIDTH,
    Fact,
    first_fitting,
    format_nodes,
    format_repeats,
    group_by,
    nodes_of,
    with_verb,
)
from splitbrain.report.run_timeline.model import MAX_LINES
from splitbrain.report.run_timeline.values import as_data
from splitbrain.sim.check.observation_kinds import TRANSACTION_KINDS, documented_kind
from splitbrain.sim.check.stream import NodeEvent

# The metric whose line in a report counts each of these kinds of observation.
_COUNTED_BY = {
    "Delivered": "broadcasts",
    **dict.fromkeys(("Contributed", "Reduced"), "collectives"),
    **dict.fromkeys(("Entered", "Left"), "critical-sections"),
    "JobPhase": "training",
}
_MAX_LISTED_ITEMS = 6
_SCALARS = (bool, int, float, str)


def observation_facts(
    stream: Iterable[tuple[int, str, Any, int]], has_transactions: bool, metrics: Container[str]
) -> Iterator[Fact]:
    """Yield the observations that no other fact covers, such as those that users define.

    A frequent kind is left out if one of the ``metrics`` counts it.
    """
    facts = [*_uncovered(stream, has_transactions)]
    counts = Counter(fact.label for fact in facts)
    for fact in facts:
        fact.is_minor = fact.label in _COUNTED_BY and counts[fact.label] > MAX_LINES
        if not (fact.is_minor and _COUNTED_BY[fact.label] in metrics):
            yield fact


def _uncovered(
    stream: Iterable[tuple[int, str, Any, int]], has_transactions: bool
) -> Iterator[Fact]:
    for at, node, seen, _ in stream:
        known = documented_kind(seen)
        is_covered = known and (has_transactions or known not in TRANSACTION_KINDS)
        if not is_covered and type(seen) is not NodeEvent:
            data = as_data(seen)
            kind = "a message" if type(data) is str else kind_of(seen)
            text = repr(data) if type(data) is str else kind + _format_fields(data)
            yield Fact(at, "observation", _describe_observations, (node,), text, kind, label=kind)


def _format_fields(data: object) -> str:
    """Format only the scalar fields and the short lists of names, to keep the line short."""
    values = [*data.items()][1:] if isinstance(data, dict) and "$" in data else []
    shown = []
    for name, value in values:
        is_short_list = type(value) is list and 0 < len(value) <= _MAX_LISTED_ITEMS
        if type(value) in _SCALARS:
            shown.append(f"{name}={value!r}")
        elif is_short_list and all(type(item) is str for item in value):
            shown.append(f"{name}=[{', '.join(value)}]")
    return f"({', '.join(shown)})" if shown else ""


def _describe_observations(facts: Sequence[Fact]) -> str:
    def listed(groups: Mapping[str, Sequence[Fact]]) -> str:
        return "; ".join(
            f"{with_verb(nodes_of(same), 'reports', 'report')} {text}{format_repeats(same)}"
            for text, same in groups.items()
        )

    kinds = group_by(facts, lambda fact: fact.label)
    counts = ", ".join(f"{len(same):,} × {kind}" for kind, same in kinds.items())
    total = f"{format_nodes(nodes_of(facts))}: {counts}"
    in_full = listed(group_by(facts, lambda fact: fact.text))
    if len(facts) == 2 and len(in_full) <= 2 * TEXT_WIDTH:  # counting two saves too little
        return in_full
    return first_fitting(in_full, listed(kinds), total)
