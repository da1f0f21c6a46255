"""Builds the model checker's verdicts for properties that have no counterexample path."""

from __future__ import annotations

from collections.abc import Set

from splitbrain.sim.check.result import Ok, Result, Unknown, Violated
from splitbrain.sim.explore.counterexample_paths import counterexample_from_path
from splitbrain.sim.explore.properties import Property
from splitbrain.sim.explore.property_checker import Gap
from splitbrain.sim.explore.result import Exploration, Path


def verdict_for_reached_goal(steps: int) -> Ok:
    """Return the verdict for a reachability property that was satisfied after ``steps`` steps."""
    return Ok(
        "the reachability property holds: the model checker found a state that satisfies it, "
        f"{steps} steps from the initial state",
        {"steps": steps},
    )


def verdict_when_nothing_found(
    one: Property, asked: int, search: Exploration, gaps: Set[Gap] = frozenset()
) -> Result:
    """Return the verdict for a property when the search found no example or counterexample.

    ``asked`` is the number of times that the property was evaluated. ``search`` supplies the
    search's statistics and bounds, and ``gaps`` the evidence that its histories lacked.
    """
    states = search.unique
    if not search.exhausted:
        return Unknown(f"the search is incomplete: {search.why_not_exhausted}")
    if one.kind == "witness":
        why = f"{one.name}: true in none of the {states} states; the bounds are too"
        more = f" ({search.refused} steps exceeded the bound on messages)" if search.refused else ""
        return Unknown(f"{why} tight{more}")
    if one.kind == "sometimes":
        why = f"{one.name}: true in none of the {states} reachable states"
        return Violated(why, counterexample_from_path(Path(()), why))
    reasons = [
        g.why for g in sorted(gaps) if g.name == one.name and g._replace(refuted=True) not in gaps
    ]
    if reasons:
        return Unknown(f"some executions cannot be checked: {reasons[0]}")
    if not asked and one.at_end:
        return Unknown(
            "no execution terminates within these bounds: a timer or message is always "
            "pending, so there is no final state in which to check the property"
        )
    if not asked and one.memory is not None:
        return Unknown(f"{one.memory.missing} within these bounds: there is nothing to check")
    if not asked:
        return Unknown("there was no state or step on which to check the property")
    if not search.generated:
        return Unknown(
            "no step is enabled in the initial state: no timer, no message, no call; "
            "add client calls, for example with a scenario's workload"
        )
    if one.kind == "always" and not one.at_end:
        asked = states  # include the states answered from the cache
    what = {"always": "states", "each": "local states", "step": "steps"}[one.kind]
    what = "ends" if one.at_end else what
    bounds = [f"{name} {value}" for name, value in search.bounds.items()]
    return Ok(f"holds in all {asked} {what}", {what: asked, "bounds": bounds})
