"""The callers of the small world, which can be saved and restored although they are generators.

Suppose that a caller has got a token, and the search returns to a state in which it had not. A
generator cannot go back. But a caller keeps its state in local variables, so the outcomes that it
has seen determine it. We store those, and run the function from its start for each further step.

The times are those of `splitbrain.scenarios.traffic.running_callers`, so that a script needs to say
only when a caller starts, and for how long it thinks.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from random import Random
from typing import Any, NamedTuple, Self

from splitbrain._runtime.watchdog import one_step
from splitbrain.protocols.client import CallFailed, Outcome, ok
from splitbrain.protocols.values import in_order
from splitbrain.search.episodes.moves import Invocation

ENDED = object()
"""What a caller wants after its last step."""
_CALLS_PER_SLOWDOWN = 10
_MAX_CLOSINGS = 10  # each ends one `finally` that yields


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
        think_us = self.start.call.operation.think_us * (1 + self.n_calls // _CALLS_PER_SLOWDOWN)
        failing_since_us = self.failing_since_us
        if outcome.kind == "ok":
            failing_since_us = None
        elif failing_since_us is None:
            failing_since_us = now_us
        else:
            think_us = max(think_us, (now_us - failing_since_us) // 8)
        return self._replace(
            outcomes=(*self.outcomes, outcome),
            due_us=now_us + think_us,
            awaited=None,
            failing_since_us=failing_since_us,
        )


@one_step
def next_yield(caller: CallerState) -> Any:
    """Return what a caller yields after its outcomes, or `ENDED`. Its exceptions propagate."""
    record = caller.start.call.operation
    arguments = {name: value for name, value in vars(record).items() if name != "think_us"}
    if "draw" in arguments:
        arguments["draw"] = _drawing(Random(arguments["draw"]))
    generator = record.__caller__(**arguments)
    try:
        for outcome in caller.outcomes:
            if outcome.kind == "ok":
                wanted = generator.send(outcome.value)
            else:
                wanted = generator.throw(CallFailed(outcome))
    except StopIteration:
        return ENDED
    except CallFailed as failure:
        cause: BaseException | None = failure
        while isinstance(cause, CallFailed):  # one in a `finally` must not hide an assertion
            cause = cause.__context__
        if isinstance(cause, AssertionError):
            raise cause from None
        return ENDED
    finally:
        _close(generator)
    return wanted


def _close(generator: Any) -> None:
    for _ in range(_MAX_CLOSINGS):
        with suppress(Exception):
            generator.close()
            return


def _drawing(rng: Random) -> Callable[[Iterable[Any]], Any]:
    return lambda values: rng.choice(values if isinstance(values, Sequence) else in_order(values))
