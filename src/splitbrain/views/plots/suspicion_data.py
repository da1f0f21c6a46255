"""Selects the suspicions that a plot shows, and reads their levels from ``SuspicionLevel``."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from splitbrain.views.plots.shown_facts import spans_until
from splitbrain.views.plots.single_run_results import RunView, Span

Key = tuple[str, str, str]
"""Identifies a suspicion time series: (detector name, monitoring node, target node)."""
Level = tuple[int, float]
"""A sample: (time in µs, suspicion level on the detector's own scale)."""


def pair_name(pair: tuple[str, str]) -> str:
    """Format a (monitor, target) pair as ``n1 → n2``."""
    return f"{pair[0]} → {pair[1]}"


def suspicion_intervals(run: RunView) -> dict[Key, list[Span]]:
    """Return the intervals in which each target was suspected. A monitor's crash ends them."""
    return {
        key: spans_until(suspicions.periods, run.end_us)
        for key, suspicions in run.facts.suspicions.items()
        if suspicions.first_output_us <= run.end_us
    }


def levels(run: RunView) -> dict[Key, list[Level]]:
    """Return the time series of suspicion levels for each detector, monitor and target.

    A point is added wherever the level crosses the detector's threshold between two samples.
    """
    found: dict[Key, list[Level]] = {}
    for t, monitor, kind, seen in run.of_kind("SuspicionLevel", "Suspect"):
        key = (seen["detector"], monitor, seen["peer"])
        threshold = run.thresholds.get(key[0], 1.0)
        if kind == "SuspicionLevel":
            found.setdefault(key, []).append((t, seen["milli"] / 1000))
        elif key in found and found[key][-1][1] < threshold:
            found[key].append((t, threshold))
    return found


def choose_pairs(
    run: RunView, found: Mapping[Key, Iterable[object]], max_pairs: int = 3
) -> list[tuple[str, str]]:
    """Choose the most informative (monitor, target) pairs to plot.

    If a violation names a pair, that comes first, and then another monitor of its target for
    comparison. Other targets get one pair each, starting with one crashed, one paused and one
    falsely suspected target, where these exist.
    """
    suspicions = suspicion_intervals(run)
    pairs: dict[tuple[str, str], int] = {}
    for key in (*found, *suspicions):
        pairs.setdefault(key[1:], 0)
    for key, times in suspicions.items():
        pairs[key[1:]] += len(times)
    down, paused = ({n: bool(times(n)) for n in run.nodes} for times in (run.downs, run.pauses))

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
    if named := next((pair for pair in pairs if pair == run.violation_nodes), None):
        others = [pair for pair in pairs if pair[1] == named[1] and pair != named]
        steadiest = sorted(others, key=lambda pair: (rank(pair)[:2], pairs[pair]))[:1]
        eventful = [pair for pair in ordered if pairs[pair] or what(pair[1]) < 2]
        ordered = [named, *steadiest, *(pair for pair in eventful if pair[1] != named[1])]
    return ordered[:max_pairs]


def counts(run: RunView, detector: str, *, of_dead: bool) -> list[tuple[int, int]]:
    """Return a time series of the number of active suspicions across all pairs of nodes.

    If ``of_dead`` is true, only suspicions of crashed nodes count; otherwise only false suspicions
    do.
    """
    steps: dict[int, int] = {0: 0}
    for (name, _, target), times in suspicion_intervals(run).items():
        if name == detector:
            for span in times:
                for start, end in _split(span, run.downs(target), inside=of_dead):
                    steps[start] = steps.get(start, 0) + 1
                    steps[end] = steps.get(end, 0) - 1
    total, curve = 0, []
    for t in sorted(steps):
        total += steps[t]
        curve.append((t, total))
    if curve[-1][0] == run.end_us and len(curve) > 1:  # do not drop to zero at the end of the run
        curve[-1] = (run.end_us, curve[-2][1])
    return curve


def _split(span: Span, downs: list[Span], *, inside: bool) -> list[Span]:
    """Return the parts of the interval ``span`` that lie within the downtimes ``downs``.

    If ``inside`` is false, return the parts outside the downtimes instead.
    """
    parts, at = [], span[0]
    for down in downs:
        start, end = max(at, down[0]), min(span[1], down[1])
        if start < end:
            parts.append((start, end) if inside else (at, start))
            at = end
    if not inside:
        parts.append((at, span[1]))
    return [part for part in parts if part[0] < part[1]]
