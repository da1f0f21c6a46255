"""Finds room for labels among lines, on a grid of small cells. All lengths are in points."""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from functools import lru_cache
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.views.plots.canvas import font_scale, paper
from splitbrain.views.plots.style import seconds

if TYPE_CHECKING:
    from matplotlib.axes import Axes

Point = tuple[float, float]
_Cell = tuple[int, int]
_CELL = 2.5
_ABOVE_AXIS = 6.0  # the least height of a label's centre


class Spot(NamedTuple):
    """A possible centre of a label, its angle in degrees, and how much worse than ideal it is.

    ``anchor`` is the point that the label is about, if a pointer has to show that. ``pin`` is the
    point from which the label keeps its distance if the user zooms; by default, its centre.
    """

    x: float
    y: float
    angle: float = 0.0
    cost: float = 0.0
    anchor: Point | None = None
    pin: Point | None = None


class TextPlacer:
    """Writes labels into axes whose size and limits are final, so that no two overlap."""

    def __init__(self, axes: Axes) -> None:
        self._axes = axes
        # Rounded, because the last bits of a layout depend on memory addresses.
        self.width, self.height = (round(72 * n / axes.figure.dpi, 1) for n in axes.bbox.size)
        self._to_fraction = axes.transScale + axes.transLimits
        self._taken: set[_Cell] = set()
        self._lines: dict[_Cell, set[str]] = {}

    def point(self, at_us: float, row: float) -> Point:
        """Return the place of a time on a row, from the lower left corner."""
        x, y = self._to_fraction.transform((seconds(at_us), row))
        return float(x) * self.width, float(y) * self.height

    def to_data(self, point: Point) -> Point:
        """Return the seconds and the row at a place."""
        fraction = point[0] / self.width, point[1] / self.height
        x, y = self._to_fraction.inverted().transform(fraction)
        return float(x), float(y)

    def add_line(self, start: Point, end: Point, name: str = "") -> None:
        """Note a line, which only the label ``name`` may cover for free."""
        steps = min(2000, math.ceil(math.dist(start, end) / _CELL)) or 1
        for n in range(steps + 1):
            x, y = (a + (b - a) * n / steps for a, b in zip(start, end, strict=True))
            self._lines.setdefault((round(x / _CELL), round(y / _CELL)), set()).add(name)

    def block(self, centre: Point, width: float, height: float) -> None:
        """Keep all labels off a rectangle."""
        self._taken |= _cells(Spot(*centre), width, height)

    def write(
        self, text: str, size: float, spots: Iterable[Spot], limit: float = math.inf, **look: Any
    ) -> Spot | None:
        """Write ``text`` at the free spot that costs least, unless that costs more than ``limit``.

        Each cell of a line that the text covers adds one to a spot's cost.
        """
        width = text_width(text, size)
        best: tuple[float, Spot, set[_Cell]] | None = None
        for spot in sorted(spots, key=lambda one: one.cost):
            if spot.cost > limit or (best and spot.cost >= best[0]):
                break
            if not self._is_inside(spot, width):
                continue
            cells = _cells(spot, width + 2, 1.1 * size * font_scale())
            if cells.isdisjoint(self._taken):
                covered = sum(self._lines[cell] != {text} for cell in cells & self._lines.keys())
                cost = spot.cost + covered
                if cost <= limit and (best is None or cost < best[0]):
                    best = cost, spot, cells
        if best is None:
            return None
        _, spot, cells = best
        self._taken |= cells
        box = {"boxstyle": "square,pad=0.03", "fc": look.pop("on", paper()), "ec": "none"}
        look |= {"ha": "center", "va": "center", "rotation_mode": "anchor", "in_layout": False}
        # An annotation follows its pin, and is hidden if that is outside the limits.
        pin_x, pin_y = spot.pin or (spot.x, spot.y)
        self._axes.annotate(
            text,
            self.to_data((pin_x, pin_y)),
            (spot.x - pin_x, spot.y - pin_y),
            textcoords="offset points",
            fontsize=size * font_scale(),
            rotation=spot.angle,
            bbox={**box, "alpha": 0.8},
            zorder=6,
            **look,
        )
        return spot

    def _is_inside(self, spot: Spot, width: float) -> bool:
        angle = math.radians(spot.angle)
        across, up = abs(math.cos(angle)) * width / 2, abs(math.sin(angle)) * width / 2
        fits_across = across <= spot.x <= self.width - across
        return fits_across and max(up, _ABOVE_AXIS) <= spot.y <= self.height - up


def text_width(text: str, size: float) -> float:
    """Return the width of a text in the plots' font, whose ``size`` scales with the canvas."""
    return size * font_scale() * sum(map(_character_width, text))


@lru_cache(maxsize=1024)
def _character_width(character: str) -> float:
    """Return a width in units of the font size."""
    from matplotlib.font_manager import FontProperties
    from matplotlib.textpath import TextToPath

    if not (character.isascii() and character.isprintable()):
        return 1.0
    font = FontProperties(family=["DejaVu Sans"], weight="normal", size=1)
    width_of = TextToPath().get_text_width_height_descent
    return float(width_of(f"|{character}|", font, False)[0] - width_of("||", font, False)[0])


def _cells(spot: Spot, width: float, height: float) -> set[_Cell]:
    cos, sin = math.cos(math.radians(spot.angle)), math.sin(math.radians(spot.angle))
    return {
        (round((spot.x + a * cos - b * sin) / _CELL), round((spot.y + a * sin + b * cos) / _CELL))
        for a in _samples(width)
        for b in _samples(height)
    }


@lru_cache(maxsize=256)
def _samples(length: float) -> Sequence[float]:
    count = max(1, math.ceil(length / (0.8 * _CELL)))
    return [length * (n / count - 0.5) for n in range(count + 1)]
