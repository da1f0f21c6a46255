"""Reads suspicion levels, and chooses the pairs of nodes that a plot or a page shows first."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from splitbrain.sim.check.node_stops import DOWN
from splitbrain.views.shown_facts import PairKey, ShownFacts
from splitbrain.views.trace_observations import TraceObservation

Level = tuple[int, float]
"""A sample: (time in µs, suspicion level on the detector's own scale)."""
LEVEL_KINDS = ("SuspicionLevel", "Suspect")
"""The classes of observations that `read_levels` takes."""


def read_levels(
    observations: Iterable[TraceObservation], thresholds: Mapping[str, float]
) -> dict[PairKey, list[Level]]:
    """Return the time series of suspicion levels for each detector, monitor and target.

    A point is added wherever the level crosses the detector's threshold between two samples.
    """
    found: dict[PairKey, list[Level]] = {}
    for t, monitor, kind, seen in observations:
        key = (seen["detector"], monitor, seen["peer"])
        threshold = thresholds.get(key[0], 1.0)
        if kind == "SuspicionLevel":
            found.setdefault(key, []).append((t, seen["milli"] / 1000))
        elif key in found and found[key][-1][1] < threshold:
            found[key].append((t, threshold))
    return found


def most_informative_pairs(
    facts: ShownFacts,
    nodes: Sequence[str],
    end_us: int,
    sampled: Iterable[PairKey],
    *,
    violation_nodes: tuple[str, ...] = (),
    max_pairs: int = 3,
) -> list[tuple[str, str]]:
    """Choose the most informative (monitor, target) pairs to plot.

    If a violation names a pair, that comes first, and then another monitor of its target for
    comparison. Other targets get one pair each, starting with one crashed, one paused and one
    falsely suspected target, where these exist.
    """
    suspicions = facts.suspicions_until(end_us)
    pairs: dict[tuple[str, str], int] = {}
    for key in (*sampled, *suspicions):
        pairs.setdefault(key[1:], 0)
    for key, times in suspicions.items():
        pairs[key[1:]] += len(times)
    down = {node: bool(facts.stop_spans(node, DOWN, end_us)) for node in nodes}
    paused = {node: bool(facts.stop_spans(node, ("pause",), end_us)) for node in nodes}

    def what(target: str) -> int:
        return 0 if down.get(target) else 1 if paused.get(target) else 2

    def rank(pair: tuple[str, str]) -> tuple[bool, bool, int, int]:
        monitor, target = pair
        return (down.get(monitor, False), paused.get(monitor, False), what(target), -pairs[pair])

    chosen: dict[str, tuple[str, str]] = {}
    for pair in sorted(pairs, key=rank):
        chosen.setdefault(pair[1], pair)
    best = sorted(chosen.values(), key=rank)
    first = {what(target): (monitor, target) for monitor, target in reversed(best)}
    representatives = [first[kind] for kind in sorted(first)]
    ordered = [*representatives, *(pair for pair in best if pair not in representatives)]
    if named := next((pair for pair in pairs if pair == violation_nodes), None):
        others = [pair for pair in pairs if pair[1] == named[1] and pair != named]
        steadiest = sorted(others, key=lambda pair: (rank(pair)[:2], pairs[pair]))[:1]
        eventful = [pair for pair in ordered if pairs[pair] or what(pair[1]) < 2]
        ordered = [named, *steadiest, *(pair for pair in eventful if pair[1] != named[1])]
    return ordered[:max_pairs]
