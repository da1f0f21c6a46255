"""Options that restrict a plot to a time window, node pairs or messages."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass

from splitbrain.sim.trace.query import Filter
from splitbrain.sim.units import UnitError, parse_duration
from splitbrain.views.plots.errors import PlotError
from splitbrain.views.plots.single_run_results import Span


@dataclass(frozen=True, slots=True)
class Choice:
    """Selects the part of a run to plot. The default is the whole run.

    Attributes:
        window: Start and end time in µs.
        pairs: The (monitor, target) pairs of a ``suspicion`` plot.
        only: The message filter of a ``spacetime`` plot.
        compress: Whether a ``spacetime`` plot leaves out idle time and routine messages.
    """

    window: Span | None = None
    pairs: Sequence[tuple[str, str]] = ()
    only: Filter | None = None
    compress: bool = False

    @classmethod
    def parse(
        cls,
        window: str | None = None,
        pairs: Sequence[str] = (),
        only: str | None = None,
        *,
        compress: bool = False,
    ) -> Choice:
        """Parse CLI option values such as ``5s..5.2s``, ``n1:n5`` and ``type=Vote``.

        Raises PlotError or FilterError if a value is malformed.
        """
        return cls(
            None if window is None else _window(window),
            tuple(map(_pair, pairs)),
            None if only is None else Filter.parse(only),
            compress,
        )


def _window(text: str) -> Span:
    begin, dots, end = text.partition("..")
    with suppress(UnitError):
        if dots:
            return parse_duration(begin or "0s"), parse_duration(end)
    raise PlotError(f"invalid time window {text!r}: expected START..END, such as 5s..5.2s")


def _pair(text: str) -> tuple[str, str]:
    monitor, colon, target = text.partition(":")
    if not (monitor and colon and target):
        raise PlotError(f"invalid node pair {text!r}: expected MONITOR:TARGET, such as n1:n2")
    return monitor, target
