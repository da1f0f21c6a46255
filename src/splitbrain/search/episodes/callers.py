"""The callers of the small world, which can be saved and restored although they are generators.

Suppose that a caller has got a token, and the search returns to a state in which it had not. A
generator cannot go back. But a caller keeps its state in local variables, so the outcomes that it
has seen determine it. We store those, and run the function from its start for each further step.

The times are those of `splitbrain.scenarios.traffic.running_callers`, so that a script needs to say
only when a caller starts, and for how long it thinks.
"""

from __future__ import annotations

from typing import Any, NamedTuple, Self

from splitbrain._runtime.watchdog import one_step
from splitbrain.protocols.client import CallFailed, Outcome, ok
from splitbrain.scenarios.traffic.caller_steps import (
    close_generator,
    failed_assertion,
    resume_generator,
    start_generator,
    thinking_us,
)
from splitbrain.search.episodes.moves import Invocation

ENDED = object()
"""What a caller wants after its last step."""


class CallerState(NamedTuple):
    """How far a caller has come. One that has ended has neither ``due_us`` nor ``awaited``.

    Attributes:
        start: The move that started it.
        outcomes: What its function gets, in order. It has yet to see the last if it is due.
        due_us: When it goes on, if it is thinking or pausing.
        awaited: The id of its open call, if it has one.
    """

    start: Invocation
    outcomes: tuple[Outcome, ...] = (ok(),)
    due_us: int | None = None
    awaited: int | None = None
    n_calls: int = 0
    failing_since_us: int | None = None

    def calling(self, number: int) -> Self:
        """Return the state in which it waits for the call with the id ``number``."""
        return self._replace(awaited=number, n_calls=self.n_calls + 1)

    def pausing(self, until_us: int) -> Self:
        """Return the state after it has yielded a pause."""
        return self._replace(outcomes=(*self.outcomes, ok()), due_us=until_us)

    def thinking(self, outcome: Outcome, now_us: int) -> Self:
        """Return the state after its call has ended."""
        failing_since_us = self.failing_since_us
        if outcome.kind == "ok":
            failing_since_us = None
        elif failing_since_us is None:
            failing_since_us = now_us
        failing_for_us = 0 if failing_since_us is None else now_us - failing_since_us
        think_us = thinking_us(self.start.call.operation.think_us, self.n_calls, failing_for_us)
        return self._replace(
            outcomes=(*self.outcomes, outcome),
            due_us=now_us + think_us,
            awaited=None,
            failing_since_us=failing_since_us,
        )


@one_step
def next_yield(caller: CallerState) -> Any:
    """Return what a caller yields after its outcomes, or `ENDED`. Its exceptions propagate."""
    generator = start_generator(caller.start.call.operation)
    try:
        for outcome in caller.outcomes:
            wanted = resume_generator(generator, outcome)
    except StopIteration:
        return ENDED
    except CallFailed as failure:
        if (assertion := failed_assertion(failure)) is not None:
            raise assertion from None
        return ENDED
    finally:
        close_generator(generator)
    return wanted
