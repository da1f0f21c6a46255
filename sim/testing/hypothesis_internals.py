"""What Hypothesis has no public interface for: invariants' states, the final example, draw times.

Any release may change these attributes, so each function has an answer for that case.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any, NamedTuple

from hypothesis import control

Preconditions = Sequence[Callable[[Any], object]]


class InvariantStates(NamedTuple):
    """Whether all ``@initialize`` rules have run, and which invariants apply now, by name."""

    initialized: bool
    enabled: dict[str, bool]


def invariant_states(machine: Any) -> InvariantStates | None:
    """Return which invariants Hypothesis would evaluate now, or None if that is unknown."""
    try:
        initialized = not machine._initialize_rules_to_run
        enabled = {
            one.function.__name__: (initialized or one.check_during_init)
            and all(holds(machine) for holds in one.preconditions)
            for one in _invariants(machine)
        }
    except (AttributeError, TypeError):  # if a precondition raised it, Hypothesis will report it
        return None
    return InvariantStates(initialized, enabled)


def preconditions_of(machine: Any, name: str) -> Preconditions:
    """Return the preconditions of an invariant; none if they are unknown."""
    try:
        found = (one for one in _invariants(machine) if one.function.__name__ == name)
        return next((tuple(one.preconditions) for one in found), ())
    except (AttributeError, TypeError):
        return ()


def _invariants(machine: Any) -> Any:
    found = machine.invariants
    return found() if callable(found) else found  # a method in older releases


def discount_draw_time(seconds: float) -> None:
    """Exclude a strategy's one-time setup from the ``too_slow`` health check, if possible."""
    with suppress(AttributeError, TypeError):
        times = control.current_build_context().data.draw_times
        times["generate:setup"] = times.get("generate:setup", 0) - seconds


def is_final_example() -> bool:
    """Return whether Hypothesis will report the running example if it fails; true if unknown."""
    try:
        return bool(control.current_build_context().is_final)
    except AttributeError:
        return True
