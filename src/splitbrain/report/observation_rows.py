"""Selects and formats the protocol events (observations) that help explain a violation."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from splitbrain.protocols.canonical import to_json_data
from splitbrain.report.state_changes import LIFECYCLE_KINDS
from splitbrain.report.timeline_rows import Row, add_row, format_rows
from splitbrain.report.value_summary import brief, leaves

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.check.result import Violated

_ROWS = 12
_TOP_RANKS = 8


def observation_table(run: RunResult, rows: Sequence[Row]) -> Iterator[str]:
    """Yield a table of the events that nodes emitted, then a legend describing each event type."""
    words = [{name: brief(value) for name, value in row.values.items()} for row in rows]
    yield from format_rows(rows, words, "observation")
    shown = {text.partition("(")[0] for values in words for text in values.values()}
    for kind in dict.fromkeys(type(seen) for _, _, seen, _ in run.observations):
        meaning = " ".join((kind.__doc__ or "").partition("\n\n")[0].split())
        # A dataclass without a docstring gets a generated one that only lists its fields.
        if kind.__name__ in shown and meaning and not meaning.startswith(f"{kind.__name__}("):
            yield f"  {kind.__name__}: {meaning.replace('``', '')}"


def relevant_observations(run: RunResult, found: Violated) -> list[Row]:
    """Select the observations that share the most words with the violation's message."""
    words = {*re.findall(r"\w+", found.why), *re.findall(r"\w+(?:\.\w+)+", found.why)}
    ranked = []
    for at_us, node, seen, _ in run.observations:
        if at_us <= found.counterexample.time_us and node in run.scenario.nodes:
            value = to_json_data(seen)
            rank = (node in words) + sum(map(_weight, words & {*leaves(value)}))
            ranked.append((rank, at_us, node, value))
    ranks = sorted((rank for rank, *_ in ranked), reverse=True)[:_TOP_RANKS]
    threshold = max(ranks[0] / 2, ranks[-1] - 1) if ranks else 0
    keep_all = not any(ranks)  # nothing matches the message, so any observation may matter
    kept = [
        Row(at, [node], "", {"": value})
        for rank, at, node, value in ranked
        if rank > threshold or keep_all
    ]
    concerned = {*found.counterexample.nodes, *(row.nodes[0] for row in kept)}
    for at_us, node, kind in run.cluster.lifecycle:
        if node in concerned and kind in LIFECYCLE_KINDS and at_us <= found.counterexample.time_us:
            kept.append(Row(at_us, [node], kind, {}))
    rows: list[Row] = []
    for row in sorted(kept, key=lambda row: (row.at_us, bool(row.values))):
        add_row(rows, row)
    return rows[-_ROWS:]


def _weight(word: str) -> int:
    """Score a word that occurs in both an observation and a violation's message.

    The scores rank observations by relevance to the violation. A transaction id such as ``n1.1.2``
    is more specific than a number or a node name, so it scores higher.
    """
    return 5 if "." in word else 1 + word.isdecimal()
