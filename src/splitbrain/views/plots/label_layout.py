"""Keeps the labels on the rows of a time plot from overlapping."""

from __future__ import annotations

from typing import NamedTuple

from splitbrain.views.plots.single_run_results import Span


class _Place(NamedTuple):
    """The extent of a label, as fractions of the axis, and its row."""

    start: float
    end: float
    row: float


class LabelLayout:
    """The space that labels occupy. ``char_width`` is a fraction of the axis."""

    def __init__(self, span: Span, char_width: float) -> None:
        self._char_width = char_width
        self._begin, self._length = span[0], span[1] - span[0]
        self._taken: list[_Place] = []

    def take(self, at_us: float, row: float, letters: int, *, before: bool = False) -> bool:
        """Reserve the space after ``at_us``, or ``before`` it, and return whether it was free."""
        at = (at_us - self._begin) / self._length
        width = self._char_width * letters + 0.01
        start, end = (at - width, at) if before else (at, at + width)
        overlaps = any(
            start < other.end and other.start < end and abs(row - other.row) < 0.4
            for other in self._taken
        )
        if overlaps or end > 1.01 or (before and start < 0):
            return False
        self._taken.append(_Place(start, end, row))
        return True

    def block(self, at_us: float, row: float) -> None:
        """Keep labels from covering a point. They may still begin or end there."""
        at = (at_us - self._begin) / self._length
        self._taken.append(_Place(at, at, row))

    def choose_side(self, at_us: float, row: float, letters: int) -> str | None:
        """Reserve space on either side of ``at_us``, and return the label's alignment, if any."""
        if self.take(at_us, row, letters):
            return "left"
        return "right" if self.take(at_us, row, letters, before=True) else None
