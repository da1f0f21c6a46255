"""Changes a loaded scenario without reading all of it again.

``nemesis: auto`` has a seed's faults as objects, and changes a few sections, such as ``traffic``.
It would be wasteful to write the faults as data only to parse them again, and to import the
functions of checks that have not changed. So `revise` keeps what is already typed, and parses the
rest. It also writes ``raw``, from which a stored run is replayed, so that a caller never updates
both forms itself.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from splitbrain.protocols.values import Map
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.process.profiles import plain_sections
from splitbrain.scenarios.reading.drawn_configurations import read_with_draw
from splitbrain.sim.faults.faults import Fault
from splitbrain.sim.faults.plan import Plan, serialize_entries
from splitbrain.sim.units import parse_duration

_CLUSTER = ("protocol", "mistake", "nodes", "parameters", "node_parameters")
"""The sections that say which operations exist, and which nodes handle them."""


def revise(
    scenario: Scenario,
    sections: Mapping[str, Any] = Map(),
    *,
    faults: Iterable[Fault] | None = None,
) -> Scenario:
    """Return the scenario that a file with these changes would load as.

    Args:
        scenario: The scenario to start from.
        sections: New values of top-level keys, as a file has them. None removes a key.
        faults: All faults, in place of the scenario's. They are not validated, so they must suit
            its nodes and its duration.

    Raises:
        FieldError: If the new sections are invalid.
    """
    raw = {key: value for key, value in {**scenario.raw, **sections}.items() if value is not None}
    raw |= plain_sections(raw, scenario.right)  # a replay must add nothing to this data
    changed = {key for key, value in sections.items() if value != scenario.raw.get(key)}
    parsed: dict[str, Any] = {}
    if "checks" not in changed:
        parsed["checks"] = scenario.checks
    if changed.isdisjoint(("workload", *_CLUSTER)):
        duration_us = parse_duration(raw["duration"])
        if all(item.last_us <= duration_us for item in scenario.workload):
            parsed["workload"] = scenario.workload
    if faults is not None:
        plan = parsed["faults"] = Plan(tuple(faults)).in_entry_order()
        raw["faults"] = serialize_entries(plan)
    return read_with_draw(raw, scenario.source, parsed)
