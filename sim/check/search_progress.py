"""Lets the `slow_run_notice` describe a slow search for a linearization or serialization.

A search only stores its step count. The watchdog thread reads that and prints it, so neither the
wall clock nor the output can affect a result.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from time import monotonic

from splitbrain._runtime.slow_run_notice import slow_run_notice

_LOWEST_ADVISED_LIMIT = 100


@dataclass(slots=True)
class SearchProgress:
    """The steps that the latest search has taken, and its limit; 0 until a search begins."""

    steps: int = 0
    limit: int = 0


search_progress = SearchProgress()


@contextmanager
def announcing_search(subject: str, option_for: Callable[[int], str]) -> Iterator[None]:
    """Describe the searches within this context, if they are slow.

    Args:
        subject: The name of the check, or of the history's file.
        option_for: Returns the command-line option that limits a search to a number of steps.
    """
    began_s = monotonic()
    has_advised = False

    def describe(is_stepping: bool) -> str:
        nonlocal has_advised
        steps = search_progress.steps
        limit = search_progress.limit
        waited = f"after {monotonic() - began_s:.0f} s"
        if not limit:
            return f"{subject}: still checking the history {waited}"
        line = f"{subject}: searching for an order, {steps:,} of at most {limit:,} steps {waited}"
        # A power of ten that the search has already reached, so that a rerun waits no longer.
        lower = max(_LOWEST_ADVISED_LIMIT, 10 ** (len(str(steps)) - 1))
        if has_advised or lower >= limit:
            return line
        has_advised = True
        return f"{line}; to give up sooner, pass `{option_for(lower)}`"

    search_progress.steps = 0
    search_progress.limit = 0
    slow_run_notice.runs.append(describe)
    try:
        yield
    finally:
        slow_run_notice.runs.remove(describe)
