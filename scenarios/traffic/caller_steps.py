"""Drives the generator of one caller. A run and the episodes must do that alike."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from random import Random
from typing import Any

from splitbrain.protocols.client import CallFailed, Outcome
from splitbrain.protocols.values import in_order

_CALLS_PER_SLOWDOWN = 10
_MAX_CLOSINGS = 10  # each ends one `finally` that yields


def start_generator(record: Any) -> Any:
    """Call a caller's function with the arguments of its entry in the workload."""
    arguments = {name: value for name, value in vars(record).items() if name != "think_us"}
    if "draw" in arguments:
        arguments["draw"] = _drawing(Random(arguments["draw"]))
    return record.__caller__(**arguments)


def _drawing(rng: Random) -> Callable[[Iterable[Any]], Any]:
    def draw(values: Iterable[Any]) -> Any:
        return rng.choice(values if isinstance(values, Sequence) else in_order(values))

    return draw


def resume_generator(generator: Any, outcome: Outcome) -> Any:
    """Pass an outcome to a caller, and return what it yields next."""
    if outcome.kind == "ok":
        return generator.send(outcome.value)
    return generator.throw(CallFailed(outcome))


def close_generator(generator: Any) -> None:
    """End the function, or else Python would complain later that its ``finally`` yields."""
    for _ in range(_MAX_CLOSINGS):
        with suppress(Exception):
            generator.close()
            return


def failed_assertion(error: BaseException | None) -> AssertionError | None:
    """Return the assertion that has ended a caller, if one has."""
    while isinstance(error, CallFailed):  # one in a `finally` must not hide an assertion
        error = error.__context__
    return error if isinstance(error, AssertionError) else None


def thinking_us(think_us: int, n_calls: int, failing_for_us: int) -> int:
    """Return for how long a caller thinks after a call."""
    # A loop slows down, above all one that retries in vain, or it would take most of the steps.
    return max(think_us * (1 + n_calls // _CALLS_PER_SLOWDOWN), failing_for_us // 8)
