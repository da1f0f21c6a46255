"""Leaves out of a bundled example what its protocol does not promise under a lasting loss.

Suppose that a user runs ``heartbeat --set loss=10%``. The demo lists ``eventually-perfect``, which
no timeout meets on such links. The user has asked for the loss, but not for that check. So the demo
then demands what ``checks: auto`` would: that crashes are detected, and that each false suspicion
ends. A check that the user has written or changed always applies.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from splitbrain.scenarios.checks.bundled import BUNDLED_CHECKS
from splitbrain.scenarios.checks.contracts import DETECTOR
from splitbrain.scenarios.checks.inputs.connectivity import is_steady_loss
from splitbrain.scenarios.checks.inputs.lasting_conditions import keeps_link_loss
from splitbrain.scenarios.checks_auto.reasons import remark_of
from splitbrain.scenarios.model import UNKNOWN_BOUND, Completion, Omission, Scenario, split_entry
from splitbrain.scenarios.reading.bundled_files import FILES, bundled_document

Raw = dict[str, Any]


def read_with_promised_checks(data: Raw, read: Callable[[Raw], Scenario]) -> Scenario:
    """Build a scenario with ``read``, and if it is a lossy example, again with other checks."""
    scenario = read(data)
    if not (_loses_for_ever(scenario) and _has_checks_of_example(data)):
        return scenario
    unpromised = [entry for entry in data["checks"] if _needs_reliable_links(entry)]
    if not unpromised:
        return scenario
    from splitbrain.scenarios.checks_auto.conditions import conditions_of  # few scenarios need it

    if not (why := conditions_of(scenario).lossy):  # only the clients' links lose messages
        return scenario
    scenario = read({**data, "checks": checks_under_loss(data["checks"])})
    names = dict.fromkeys(split_entry(entry)[0] for entry in unpromised)
    so_far = scenario.completion or Completion(data, scenario.raw, {}, ())
    completion = replace(
        so_far,
        written=data,
        assumed={**so_far.assumed, "checks": scenario.raw["checks"]},
        omitted=(*so_far.omitted, *(Omission(name, str(why)) for name in names)),
        limits=(*so_far.limits, *(replace(remark_of(why), subject=name) for name in names)),
    )
    return replace(scenario, completion=completion)


def checks_under_loss(entries: Sequence[Any]) -> list[Any]:
    """Return the entries that take the place of an example's ``checks`` under a lasting loss."""
    kept = [entry for entry in entries if not _needs_reliable_links(entry)]
    weaker = map(_weaker_check, filter(_needs_reliable_links, entries))
    return [*kept, *filter(None, weaker)]


def _loses_for_ever(scenario: Scenario) -> bool:
    losses = filter(is_steady_loss, scenario.faults)
    return keeps_link_loss(scenario) or not all(map(scenario.is_ended_by_calm, losses))


def _has_checks_of_example(data: Mapping[str, Any]) -> bool:
    """Return whether the data is that of a bundled scenario without draws, and has its checks."""
    if (path := FILES.get(str(data.get("name")))) is None:
        return False
    example = bundled_document(path.read_bytes()).value
    is_same = all(data.get(key) == example.get(key) for key in ("title", "checks"))
    return is_same and "checks" in example and "draw" not in example


def _needs_reliable_links(entry: object) -> bool:
    name, options = split_entry(entry)
    is_unbounded = options.get("bound", UNKNOWN_BOUND) == UNKNOWN_BOUND
    return name in BUNDLED_CHECKS and BUNDLED_CHECKS[name].needs_reliable_links and is_unbounded


def _weaker_check(entry: object) -> Raw | None:
    name, options = split_entry(entry)
    if BUNDLED_CHECKS[name].contract is not DETECTOR:
        return None
    return {"timely-detection": {**options, "bound": UNKNOWN_BOUND}}
