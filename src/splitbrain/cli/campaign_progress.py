"""The status line of a campaign on stderr: rate, remaining time and failures."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from splitbrain._runtime.text import pluralize
from splitbrain.cli.progress import end_status, status

if TYPE_CHECKING:
    from splitbrain.search.campaign.campaign_directory import Folder


_TERMINAL_S, _ELSEWHERE_S = 0.2, 10.0
_SHOWN_KINDS = 3


class Progress:
    """Shows a campaign's status: five times a second on a terminal, else every ten seconds.

    ``other_seeds`` counts the folder's seeds that are not among the ``total``, such as those of an
    earlier phase.
    """

    def __init__(
        self,
        label: str,
        total: int,
        folder: Folder,
        *,
        other_seeds: int = 0,
        limit_s: float | None = None,
        quiet: bool = False,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._label, self._total, self._folder = label, total, folder
        self._limit_s, self._quiet, self._clock = limit_s, quiet, clock
        self._before, self._other_seeds = len(folder), other_seeds
        self._began = self._shown = clock()
        self._wait_s = _TERMINAL_S if sys.stderr.isatty() else _ELSEWHERE_S

    def update(self, row: dict[str, Any] | None) -> None:
        """Refresh the status line if enough time has passed.

        This is called with each seed's result, and periodically with None.
        """
        now = self._clock()
        if not self._quiet and now - self._shown >= self._wait_s:
            self._shown = now
            status(self.line(now))

    def end(self) -> None:
        """Print the final seed count, elapsed time and rate."""
        if not self._quiet:
            done, took = self._done(self._clock())
            seeds = pluralize(done, "seed")
            status(f"{self._label}: {seeds} in {_time(took)}, {_rate(done / took)}")
            end_status()

    def line(self, now: float) -> str:
        """Format the status, as in ``raft: 1,200 of 10,000 seeds, 85/s, 1:43 left, 0 failed``."""
        done, took = self._done(now)
        stored = len(self._folder) - self._other_seeds
        text = f"{self._label}: {stored:,} of {self._total:,} seeds"
        if done:
            left = max(0, self._total - stored) * took / done
            if self._limit_s is not None:
                left = min(left, max(0, self._limit_s - took))
            text += f", {_rate(done / took)}, {_time(left)} left"
        if self._folder.deferred:
            text += f", {len(self._folder.deferred):,} deferred"
        return f"{text}, {len(self._folder.bad):,} failed{self._failures()}"

    def _done(self, now: float) -> tuple[int, float]:
        """Return the number of seeds run by this invocation, and the elapsed seconds."""
        return len(self._folder) - self._before, max(now - self._began, 1e-9)

    def _failures(self) -> str:
        kinds = sorted(self._folder.kinds.items(), key=lambda item: (-item[1], item[0]))
        shown = [f"{count:,} {kind}" for kind, count in kinds[:_SHOWN_KINDS]]
        more = [f"{len(kinds) - _SHOWN_KINDS} other kinds"] if len(kinds) > _SHOWN_KINDS else []
        return f" ({', '.join(shown + more)})" if shown else ""


def _rate(per_s: float) -> str:
    return f"{per_s:,.0f}/s" if per_s >= 10 else f"{per_s:.2g}/s"


def _time(seconds: float) -> str:
    """Format seconds as ``m:ss`` or ``h:mm:ss``."""
    minutes, rest = divmod(round(seconds), 60)
    hours, minutes = divmod(minutes, 60)
    return f"{hours}:{minutes:02}:{rest:02}" if hours else f"{minutes}:{rest:02}"
