"""Selects the suspicions that a plot shows, and reads their levels from ``SuspicionLevel``."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from splitbrain.report.run_timeline.suspicions import Ground as Ground
from splitbrain.views.plots.single_run_results import RunView, Span
from splitbrain.views.suspicion_series import LEVEL_KINDS, most_informative_pairs, read_levels
from splitbrain.views.suspicion_series import Level as Level

Key = tuple[str, str, str]
"""Identifies a suspicion time series: (detector name, monitoring node, target node)."""
Pair = tuple[str, str]
"""(monitor, target)."""


class ShownSuspicion(NamedTuple):
    """The part of a suspicion that lies in the plotted window. Its ``span`` may be empty.

    ``crash_us`` is when the target of a mistake crashed, which makes the rest of it right.
    """

    detector: str
    monitor: str
    target: str
    span: Span
    ground: Ground
    crash_us: int | None = None

    def parts(self) -> list[tuple[Ground, Span]]:
        """Split the suspicion where its ground changes."""
        start, end = self.span
        if self.crash_us is None:
            return [(self.ground, self.span)]
        if self.crash_us <= start:
            return [(Ground.DOWN, self.span)]
        return [(self.ground, (start, self.crash_us)), (Ground.DOWN, (self.crash_us, end))]


def shown_suspicions(run: RunView) -> list[ShownSuspicion]:
    """Return all suspicions in the window, including those that last no time."""
    shown = []
    downs_of: dict[str, list[Span]] = {}
    for (detector, monitor, target), own in run.facts.suspicions.items():
        if target not in downs_of:
            downs_of[target] = run.downs(target)
        downs = downs_of[target]
        for start, until in own.periods:
            end = run.end_us if until is None else min(until, run.end_us)
            if start > run.end_us or (start < run.begin_us and end <= run.begin_us):
                continue
            ground = run.story.grounds.get((monitor, target, start))
            if ground is None:  # a view that the caller has built
                is_down = any(from_us <= start < to_us for from_us, to_us in downs)
                ground = Ground.DOWN if is_down else Ground.NONE
            crashes = (at for at, _ in downs if start < at < end and ground is not Ground.DOWN)
            span = max(start, run.begin_us), end
            shown.append(
                ShownSuspicion(detector, monitor, target, span, ground, next(crashes, None))
            )
    return shown


def order_detectors(run: RunView, names: Iterable[str]) -> list[str]:
    """Return the distinct names of detectors, beginning with those that have a threshold."""
    distinct = dict.fromkeys(names)
    return sorted(distinct, key=[*run.thresholds, *distinct].index)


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
