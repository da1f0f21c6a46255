"""Calls the predicate of a property on a state or a transition of the model checker."""

from __future__ import annotations

from typing import Any

from splitbrain.sim.check.predicates import evaluate_predicate
from splitbrain.sim.check.step_invariants import NodeStep
from splitbrain.sim.explore.properties import Property
from splitbrain.sim.explore.refusals import NotInModel, UntrackedMemory
from splitbrain.sim.explore.state import State
from splitbrain.sim.explore.state_space import EncodedState, StateSpace


def evaluate_on_state(prop: Property, state: State) -> str | None:
    """Return an invariant's complaint about a state, or None if it holds."""
    return _evaluate(prop, state)


def evaluate_on_transition(
    prop: Property,
    space: StateSpace,
    before: EncodedState,
    step_id: int,
    after: EncodedState,
    memory: dict[Any, Any] | None = None,
) -> str | None:
    """Return a step invariant's complaint about a transition, or None if it holds."""
    step = space.steps[step_id]
    old, new = State(space, before, memory), State(space, after, memory)
    if not prop.sees_node_steps:
        return _evaluate(prop, old, new, step)
    is_node_step = step.runs_handler or step.kind in ("crash", "recover")
    if not is_node_step or step.node not in old.nodes or step.node in prop.hidden:
        return None

    def evaluate(old: State, new: State, kind: str, event: Any) -> str | None:
        shown = NodeStep(kind, step.node, event, old[step.node], new[step.node])
        return _evaluate(prop, old, new, shown)

    interrupted = space.state_before_crash(before, step_id)
    if interrupted is None:
        return evaluate(old, new, step.kind, step.event)
    between = State(space, interrupted, memory)
    return evaluate(old, between, step.kind, step.event) or evaluate(between, new, "crash", None)


def _evaluate(prop: Property, *arguments: Any) -> str | None:
    states = arguments[:2]  # a third argument is the step
    for state in states:
        state.hidden = prop.hidden
    try:
        return evaluate_predicate(prop.predicate, *arguments)
    except NotInModel as error:
        error.property_name = prop.name if prop.is_optional else ""
        raise
    except UntrackedMemory as untracked:
        untracked.property_name = prop.name
        raise
    finally:
        for state in states:
            state.hidden = ()
