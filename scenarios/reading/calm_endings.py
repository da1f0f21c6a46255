"""The scenario key ``ends_in_calm``, which lists what lasts only until a run's planned end.

Suppose that a file has ``link: {loss: 20%}``. The user has asked about that network, so the loss
stays in force if the run goes on into a calm. If a seed has drawn the 20 %, nobody has asked, and
it must not keep the system from recovering. That seed's scenario gets ``ends_in_calm: [loss]``, so
that a replay, a control and a shrunk scenario all have the same calm.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from splitbrain.scenarios.model import ENDS_IN_CALM, CalmEnding, Scenario
from splitbrain.sim.faults.faults import Fault
from splitbrain.sim.validation import FieldError, Path

ENDINGS: tuple[CalmEnding, ...] = ("loss", "faults")
_SECTIONS_WITH_LINKS = ("link", "client_link", "topology")


def parse_endings(value: object) -> tuple[CalmEnding, ...]:
    """Parse the key, or raise FieldError."""
    if not isinstance(value, list | tuple) or not all(one in ENDINGS for one in value):
        raise FieldError(value, "a list with `loss`, `faults` or both")
    return tuple(one for one in ENDINGS if one in value)


def with_ending(raw: Mapping[str, Any], ending: CalmEnding) -> dict[str, Any]:
    """Return a scenario's data with one more item in the key."""
    listed = (*parse_endings(raw.get(ENDS_IN_CALM) or ()), ending)
    return {**raw, ENDS_IN_CALM: [*parse_endings(listed)]}


def loss_paths(raw: Mapping[str, Any]) -> Iterator[Path]:
    """Yield the path of each ``loss`` and ``burst`` of a scenario's links, unless it is 0."""

    def within(value: object, path: Path) -> Iterator[Path]:
        if path[-1] in ("loss", "burst"):
            if value not in (None, 0, "0%"):
                yield path
        elif isinstance(value, Mapping | list):
            for key, item in value.items() if isinstance(value, Mapping) else enumerate(value):
                yield from within(item, (*path, key))

    for section in _SECTIONS_WITH_LINKS:
        yield from within(raw.get(section), (section,))


def endings_of_listed(scenario: Scenario, faults: Iterable[Fault]) -> tuple[CalmEnding, ...]:
    """Return the key for a copy of a scenario that lists these faults, and has no nemesis.

    The key cannot tell faults apart, so they all stay if the user wrote one that must.
    """
    ending = [scenario.is_ended_by_calm(fault) for fault in faults if fault.is_background]
    if ending and all(ending):
        return parse_endings((*scenario.ends_in_calm, "faults"))
    return scenario.ends_in_calm


def key_of_listed(scenario: Scenario, faults: Iterable[Fault]) -> dict[str, Any]:
    """Return `endings_of_listed` as data to add to that copy."""
    endings = endings_of_listed(scenario, faults)
    return {ENDS_IN_CALM: [*endings]} if endings else {}
