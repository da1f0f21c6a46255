"""A time axis on which the periods without messages are compressed.

Two-phase commit takes 2 ms to vote, and then blocks for 3 s. On a linear axis, every arrow would be
vertical. Here, time is to scale while a message is in flight, so equal latencies have equal slopes.
The idle periods share the rest of the axis, where a longer one is still wider than a shorter one.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import accumulate, chain, pairwise
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.views.plots.canvas import font_scale, ink
from splitbrain.views.plots.single_run_results import Span
from splitbrain.views.plots.spacetime_diagram.message_arrows import MessageArrow, median_latency_us
from splitbrain.views.plots.style import SECOND, seconds

if TYPE_CHECKING:
    from matplotlib.axes import Axes

_MIN_GAIN = 1.5  # how much wider an arrow must get to be worth an uneven axis
_MAX_HOP = 0.09  # the share of the axis that one latency may take
_EQUAL_SHARE = 0.3  # of the idle periods' room, so that a short one remains visible
_DIGIT_WIDTH = 6.0  # points


class CompressedTime(NamedTuple):
    """A piecewise linear axis: ``times`` (µs) lie at ``places`` (0 to 1). ``gaps`` are idle."""

    times: Sequence[int]
    places: Sequence[float]
    gaps: Sequence[Span]

    def apply(self, axes: Axes) -> None:
        """Make this the scale of the x axis. The data remain in seconds."""
        from numpy import interp

        # The outer corners keep the slope of an arrow that leaves the window.
        length = self.times[-1] - self.times[0]
        reach = 1000 * length
        times = [*map(seconds, (self.times[0] - reach, *self.times, self.times[-1] + reach))]
        places = [-1000.0, *self.places, 1001.0]
        functions: Any = (lambda t: interp(t, times, places), lambda x: interp(x, places, times))
        axes.set_xscale("function", functions=functions)

    def draw_ticks(self, axes: Axes, notable_us: Sequence[int]) -> None:
        """Mark each gap with a zigzag, and label as many times as fit, ``notable_us`` first."""
        from matplotlib.ticker import NullLocator
        from numpy import interp

        width = 72 * axes.bbox.width / axes.figure.dpi
        shortest = min(b - a for a, b in pairwise(self.times) if a < b)
        digits = 3 if shortest >= 200 else 6
        room = (len(str(self.times[-1] // SECOND)) + digits + 3) * _DIGIT_WIDTH * font_scale()
        ticks: dict[int, float] = {}
        for at_us in notable_us:
            x = width * float(interp(at_us, self.times, self.places))
            is_free = all(abs(x - other) >= room for other in ticks.values())
            if is_free and self.times[0] <= at_us <= self.times[-1]:
                ticks[at_us] = x
        times = [*map(seconds, sorted(ticks))]
        axes.set_xticks(times, [f"{at:.{digits}f}" for at in times])
        axes.xaxis.set_minor_locator(NullLocator())

        line = [(0.0, 0.0)]
        tooth = 2.2 * axes.figure.dpi / 72 / axes.bbox.height
        for gap in self.gaps:
            start, end = interp(gap, self.times, self.places)
            teeth = max(3, round((end - start) * width / 3))
            for n in range(teeth + 1):
                y = 0 if n in (0, teeth) else tooth * (-1) ** n
                line.append((start + (end - start) * n / teeth, y))
        x_values, y_values = zip(*line, (1.0, 0.0), strict=True)
        axes.spines["bottom"].set_visible(False)
        look: Any = {"color": ink(), "linewidth": 0.8, "clip_on": False, "in_layout": False}
        axes.plot(x_values, y_values, transform=axes.transAxes, **look)


def compress_time(
    window: Span, arrows: Sequence[MessageArrow], idle_share: float
) -> CompressedTime | None:
    """Return an axis whose gaps take at least ``idle_share``, or None if a linear one will do."""
    begin, end = window
    latency = median_latency_us(arrows)
    margin = latency // 5 + 1
    gaps, idle_since = [], begin
    flights = sorted((one.sent_us, one.end_us) for one in arrows)
    for sent, arrived in (*flights, (end + margin, end)):
        if sent - margin - idle_since > 3 * latency:
            gaps.append((idle_since, sent - margin))
        # A held message would keep the axis open for as long as it is held.
        flown = min(max(arrived, sent + latency // 2), sent + 4 * latency)
        idle_since = max(idle_since, flown + margin)
    idle = sum(b - a for a, b in gaps)
    busy = end - begin - idle
    busy_share = min(1 - idle_share, _MAX_HOP * busy / latency)
    if not gaps or not busy or busy_share / busy < _MIN_GAIN / (end - begin):
        return None

    def share_of(period: Span) -> float:
        length = period[1] - period[0]
        if period not in gaps:
            return busy_share * length / busy
        return (1 - busy_share) * (_EQUAL_SHARE / len(gaps) + (1 - _EQUAL_SHARE) * length / idle)

    times = sorted({begin, *chain(*gaps), end})
    return CompressedTime(times, [*accumulate(map(share_of, pairwise(times)), initial=0.0)], gaps)
