"""Step and time accounting for consistency checkers."""

from __future__ import annotations

from time import monotonic

from splitbrain.sim.check.linearizable import Budget


class BudgetExhausted(Exception):
    """A checker ran out of budget; the message reports its progress."""


class BudgetMeter:
    """Counts a checker's steps and elapsed time against its budget."""

    def __init__(self, budget: Budget) -> None:
        self._budget = budget
        self._until = None if budget.seconds is None else monotonic() + budget.seconds
        self.steps = 0

    @property
    def steps_left(self) -> int:
        """The number of steps left in the budget; 0 once the deadline has passed.

        Every search consults this before it continues, so this is where one is deferred.
        """
        self._budget.checkpoint(self.steps)
        if self._until is not None and monotonic() >= self._until:
            return 0
        return max(0, self._budget.steps - self.steps)

    def spend(self, steps: int, progress: str) -> None:
        """Deduct ``steps`` from the search budget.

        If too few steps were left, raise ``BudgetExhausted`` with the text ``progress`` in its
        message.
        """
        enough = steps <= self.steps_left
        self.steps += steps
        if not enough:
            raise BudgetExhausted(f"{self}: {progress}")

    def __str__(self) -> str:
        """Describe the limit that was hit, as in ``search budget of 2,000 steps exhausted``."""
        timed = self._until is not None and self.steps < self._budget.steps
        spent = f"{self._budget.seconds} s" if timed else f"{self._budget.steps:,} steps"
        return f"search budget of {spent} exhausted"
