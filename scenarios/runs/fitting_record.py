"""The scenario key ``fitted``, which records how a ``fuzz-*`` was fitted to a user's subclass.

:mod:`splitbrain.scenarios.fitting` writes it. It travels with the scenario to a campaign's workers
and into stored runs, so that each of them gives the same verdict and the same note.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from splitbrain._runtime.text import join_with_and
from splitbrain.scenarios.model import Scenario
from splitbrain.sim.check.result import Obligation
from splitbrain.sim.validation import FieldError

FITTED = "fitted"
FAIR_BOUND = Obligation("fair-bound", "time bounds")
"""The rule by which a check is inconclusive if the bundled class misses its bound too."""


@dataclass(frozen=True, slots=True)
class Fitting:
    """The changes that were made to a scenario for a subclass.

    Attributes:
        defaults: The parameters that keep the subclass's own default.
        time_factor: The factor by which the bounds and the duration were multiplied.
        own_checks: The ids of the checks that the user has changed, whose bounds are not ours.
    """

    defaults: tuple[str, ...] = ()
    time_factor: float = 1.0
    own_checks: tuple[str, ...] = ()

    def to_value(self) -> dict[str, Any]:
        """Serialize to the value of the key."""
        return {
            "defaults": list(self.defaults),
            "time_factor": self.time_factor,
            "own_checks": list(self.own_checks),
        }


def parse_fitting(value: object) -> Fitting:
    """Parse the key ``fitted``, or raise FieldError."""
    match value:
        case {
            "defaults": [*defaults],
            "time_factor": int(factor) | float(factor),
            "own_checks": [*checks],
            **others,
        } if not others and all(isinstance(name, str) for name in (*defaults, *checks)):
            return Fitting(tuple(defaults), factor, tuple(checks))
    raise FieldError(value, "what splitbrain wrote here", hint="remove this key")


def fitting_of(scenario: Scenario) -> Fitting | None:
    """Return how a scenario was fitted to its class, or None if it was not."""
    value = scenario.raw.get(FITTED)
    return None if value is None else parse_fitting(value)


def fitting_notes(scenario: Scenario) -> Iterator[str]:
    """Say which parameters no seed draws, and whether the scenario's times have changed."""
    fitting = fitting_of(scenario)
    if fitting is None or not fitting.defaults:
        return
    name = scenario.right.classes[0].__name__
    note = f"every seed keeps {name}'s own {join_with_and(list(fitting.defaults))}"
    if fitting.time_factor != 1:
        factor = round(fitting.time_factor, 3 if fitting.time_factor < 1 else 1)
        note += f", so the time bounds and the duration are multiplied by {factor:g}"
    yield note
    if "k" in fitting.defaults and all(spec.id != "delivered-to-all" for spec in scenario.checks):
        yield "delivery was not checked, because a rumor may die out with this k; it must go cold"
