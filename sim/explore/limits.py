"""State, depth and time limits for the model checker, and its progress callback."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import dataclass

from splitbrain._runtime.text import pluralize

Progress = Callable[[int, int, int], None]
"""A callback that periodically receives the distinct states, transitions and depth so far."""


class BudgetExhausted(Exception):
    """The search reached a limit; the message says which."""


@dataclass(slots=True)
class Budget:
    """Limits on a search's distinct states, depth and seconds; None means unlimited."""

    states: int | None = None
    depth: int | None = None
    time_s: float | None = None
    progress: Progress | None = None
    began: float = 0.0

    def start_timer(self) -> None:
        """Start the timer for the time limit."""
        self.began = time.monotonic()

    def elapsed_seconds(self) -> float:
        """Return the seconds since the search started."""
        return time.monotonic() - self.began

    def check_limits_and_report(self, unique: int, generated: int, depth: int) -> None:
        """Raise `BudgetExhausted` at the state or time limit; otherwise report progress."""
        if self.states is not None and unique >= self.states:
            raise BudgetExhausted(f"search budget of {self.states} states exhausted")
        self.check_time()
        if self.progress is not None:
            self.progress(unique, generated, depth)

    def check_time(self) -> None:
        """Raise `BudgetExhausted` at the time limit."""
        if self.time_s is not None and self.elapsed_seconds() > self.time_s:
            raise BudgetExhausted(f"search budget of {self.time_s:g} s exhausted")


def describe_depth_limit(depth: int, unexpanded: int) -> str:
    """Say that a breadth-first search stopped at its limit on depth."""
    states = pluralize(unexpanded, "state")
    return f"depth limit of {pluralize(depth, 'step')} reached, {states} unexpanded"
