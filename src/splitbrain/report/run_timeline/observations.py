"""The observations that no other part of the timeline covers, as facts."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from splitbrain.protocols.contract import kind_of
from splitbrain.report.run_timeline.facts import (
    Fact,
    first_fitting,
    format_nodes,
    format_repeats,
    group_by,
    nodes_of,
    with_verb,
)
from splitbrain.report.run_timeline.values import as_data
from splitbrain.sim.check.observation_kinds import TRANSACTION_KINDS, documented_kind
from splitbrain.sim.check.stream import NodeEvent


def observation_facts(
    stream: Iterable[tuple[int, str, Any, int]], has_transactions: bool
) -> Iterator[Fact]:
    """Yield the observations that no other fact covers, such as those that users define."""
    for at, node, seen, _ in stream:
        known = documented_kind(seen)
        is_covered = known and (has_transactions or known not in TRANSACTION_KINDS)
        if not is_covered and type(seen) is not NodeEvent:
            data = as_data(seen)
            kind = "a message" if type(data) is str else kind_of(seen)
            text = repr(data) if type(data) is str else kind + _format_fields(data)
            yield Fact(at, "observation", _describe_observations, (node,), text, kind, label=kind)


def _format_fields(data: object) -> str:
    """Format the scalar fields only, to keep the line short."""
    values = [*data.items()][1:] if isinstance(data, dict) and "$" in data else []
    shown = [f"{name}={v!r}" for name, v in values if type(v) in (bool, int, float, str)]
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
    return first_fitting(listed(group_by(facts, lambda fact: fact.text)), listed(kinds), total)
