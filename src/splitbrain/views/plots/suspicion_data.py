"""Selects the suspicions that a plot shows, and reads their levels from ``SuspicionLevel``."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from splitbrain.views.plots.single_run_results import RunView, Span
from splitbrain.views.suspicion_series import LEVEL_KINDS, most_informative_pairs, read_levels
from splitbrain.views.suspicion_series import Level as Level

Key = tuple[str, str, str]
"""Identifies a suspicion time series: (detector name, monitoring node, target node)."""


def pair_name(pair: tuple[str, str]) -> str:
    """Format a (monitor, target) pair as ``n1 → n2``."""
    return f"{pair[0]} → {pair[1]}"


def suspicion_intervals(run: RunView) -> dict[Key, list[Span]]:
    """Return the intervals in which each target was suspected. A monitor's crash ends them."""
    return run.facts.suspicions_until(run.end_us)


def levels(run: RunView) -> dict[Key, list[Level]]:
    """Return the time series of suspicion levels for each detector, monitor and target."""
    return read_levels(run.of_kind(*LEVEL_KINDS), run.thresholds)


def choose_pairs(
    run: RunView, found: Mapping[Key, Iterable[object]], max_pairs: int = 3
) -> list[tuple[str, str]]:
    """Choose the (monitor, target) pairs to plot. ``found`` has the series of levels, if any."""
    return most_informative_pairs(
        run.facts,
        run.nodes,
        run.end_us,
        found,
        violation_nodes=run.violation_nodes,
        max_pairs=max_pairs,
    )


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
