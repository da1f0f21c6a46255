"""Derives the verdict of a model-checking property from what the search evaluated."""

from __future__ import annotations

from collections.abc import Set

from splitbrain._runtime.text import pluralize
from splitbrain.protocols.spec import spec_of
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Obligation, Result
from splitbrain.sim.explore.counterexample_paths import counterexample_from_path
from splitbrain.sim.explore.model import Model
from splitbrain.sim.explore.properties import Property
from splitbrain.sim.explore.property_checker import Gap
from splitbrain.sim.explore.result import Exploration, Path

_NOTHING = "there was no state or step on which to check the property"
INVARIANT = Obligation("invariant", "states", _NOTHING)
NODE_INVARIANT = Obligation("node-invariant", "local states", _NOTHING)
STEP_INVARIANT = Obligation("step-invariant", "steps", _NOTHING)
HISTORY_INVARIANT = Obligation("history-invariant", "histories", _NOTHING)
FINAL_STATE = Obligation(
    "final-state",
    "final states",
    "no execution terminates within these bounds: a timer or message is always pending, so there "
    "is no final state in which to check the property",
)
REACHABILITY = Obligation("reachability", "satisfying states", _NOTHING)
LIVENESS = Obligation("liveness", "states", _NOTHING)
TRANSITIONS = Obligation(
    "transitions",
    "transitions",
    "no step is enabled that runs a handler: no timer, no message, no call; add client calls, "
    "for example with a scenario's workload",
)
_BY_KIND = {
    "always": INVARIANT,
    "each": NODE_INVARIANT,
    "step": STEP_INVARIANT,
    "sometimes": REACHABILITY,
    "witness": REACHABILITY,
    "eventually": LIVENESS,
}


def obligation_of(one: Property) -> Obligation:
    """Return the rule that a property stands for, with the property's name as its title."""
    if one.memory is not None:
        missing = f"{one.memory.missing} within these bounds: there is nothing to check"
        return HISTORY_INVARIANT._replace(if_none=missing, title=one.name)
    rule = FINAL_STATE if one.at_end else _BY_KIND[one.kind]
    return rule._replace(title=one.name)


def verdict_for_reached_goal(steps: int) -> Result:
    """Return the verdict for a reachability property that was satisfied after ``steps`` steps."""
    evidence = Evidence(REACHABILITY)
    evidence.count(REACHABILITY)
    return evidence.verdict(
        "the reachability property holds: the model checker found a state that satisfies it, "
        f"{pluralize(steps, 'step')} from the initial state",
        {"steps": steps},
    )


def verdict_for_counterexample(rule: Obligation, detail: str, path: Path, count: int = 0) -> Result:
    """Return the verdict for a rule that ``path`` violates, after ``count`` evaluations."""
    evidence = Evidence(rule)
    witness = counterexample_from_path(path, detail)
    evidence.count(rule, count)
    return evidence.violate(rule, detail, witness.nodes, events=witness.event_ids)


def verdict_when_unsupported(one: Property, why: str) -> Result:
    """Return the verdict for a property that this kind of search cannot decide."""
    return Evidence().undecided(obligation_of(one), why)


def has_handlers(model: Model) -> bool:
    """Return whether any of a model's nodes can handle a message, a timer or an operation."""
    return any(spec_of(type(process)).has_handlers for process in model.nodes.values())


def verdict_when_idle() -> Result:
    """Return the verdict for a property that held only because no handler ever ran."""
    return Evidence().lacks(TRANSITIONS, TRANSITIONS.if_none)


def verdict_when_nothing_found(
    one: Property, asked: int, model: Model, search: Exploration, gaps: Set[Gap] = frozenset()
) -> Result:
    """Return the verdict for a property when the search found no example or counterexample.

    ``asked`` is the number of instances on which the property was evaluated. ``search`` supplies
    the search's statistics and bounds, and ``gaps`` the evidence that its executions lacked.
    """
    rule = obligation_of(one)
    is_goal = one.kind in ("sometimes", "witness")
    if asked and rule.id == INVARIANT.id:
        asked = search.unique  # include the states answered from the cache
    evidence = Evidence(rule, TRANSITIONS)
    evidence.count(rule, 0 if is_goal else asked)
    # Without handlers, boot is all that a protocol does, and only faults can exercise it.
    evidence.count(TRANSITIONS, search.handled if has_handlers(model) else search.generated)
    if not search.exhausted:
        return evidence.undecided(rule, f"the search is incomplete: {search.why_not_exhausted}")
    if one.kind == "sometimes":
        return evidence.violate(rule, f"true in none of the {search.unique} reachable states")
    if one.kind == "witness":
        why = f"true in none of the {search.unique} states; the bounds are too tight"
        more = f" ({search.refused} steps exceeded the bound on messages)" if search.refused else ""
        return evidence.undecided(rule, rule.render(why + more))
    # A gap stays open unless some execution supplied the evidence that another one lacked.
    open_gaps = sorted(
        gap for gap in gaps if gap.name == one.name and gap._replace(refuted=True) not in gaps
    )
    for gap in open_gaps:
        if not gap.vacuous:
            evidence.undecided(rule, f"some executions cannot be checked: {gap.why}")
    if open_gaps and not asked:
        return evidence.lacks(
            rule, f"no history within these bounds can be checked: {open_gaps[0].why}"
        )
    unit = "ends" if one.at_end else rule.unit
    facts: dict[str, object] = {unit: asked}
    if one.memory is not None:
        facts["states"] = search.unique
    facts["bounds"] = [f"{name} {value}" for name, value in search.bounds.items()]
    return evidence.verdict(f"holds in all {asked} {rule.unit}", facts)
