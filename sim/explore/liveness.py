"""Liveness checking: every execution must eventually satisfy a predicate.

Only the states reachable without satisfying the predicate matter. An execution that stays among
them either terminates or loops. All cycles are found through strongly connected components (Tarjan,
SIAM Journal on Computing 1(2), 1972).

Faults and recoveries are optional, so an execution may end when only those are enabled. If the
property sets ``fair``, a cycle counts only if it takes every action that is enabled throughout
(weak fairness for each message, timer and call).
"""

from __future__ import annotations

from dataclasses import dataclass, field
from itertools import pairwise
from typing import Any

from splitbrain._runtime.text import pluralize
from splitbrain.protocols.step import Fire
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.predicates import evaluate_predicate
from splitbrain.sim.check.result import Result
from splitbrain.sim.explore.counterexample_paths import (
    fingerprints_on_path_to,
    path_from_encoded_states,
)
from splitbrain.sim.explore.properties import Property
from splitbrain.sim.explore.result import Path
from splitbrain.sim.explore.state import State
from splitbrain.sim.explore.state_space import EncodedState, StateSpace
from splitbrain.sim.explore.steps import FREE, Step
from splitbrain.sim.explore.verdicts import obligation_of, verdict_for_counterexample

Edge = tuple[Any, int, int]
"""A transition: ``(state-independent action name, step id, successor fingerprint)``."""


@dataclass(slots=True)
class _Graph:
    """The states reachable without satisfying the liveness predicate, and their transitions."""

    # States are identified by their fingerprints.
    codes: dict[int, EncodedState] = field(default_factory=dict)
    parents: dict[int, int] = field(default_factory=dict)
    edges: dict[int, list[Edge]] = field(default_factory=dict)
    enabled: dict[int, frozenset[Any]] = field(default_factory=dict)  # the actions, without faults
    ends: int | None = None  # a state in which an execution may terminate
    satisfying: set[int] = field(default_factory=set)  # where executions leave this graph


def check_liveness(space: StateSpace, one: Property) -> tuple[Result, Path | None]:
    """Check an ``eventually`` property; return the verdict and a counterexample, if any."""
    graph = _graph_of_unsatisfied_states(space, one)
    rule = obligation_of(one)
    count = len(graph.codes) + len(graph.satisfying)
    if graph.ends is not None:
        path = path_from_encoded_states(space, _path_to(graph, graph.ends))
        why = f"an execution ends after {pluralize(len(path.steps), 'step')} without satisfying it"
        return verdict_for_counterexample(rule, why, path, count), path
    for component in _strongly_connected_components(graph):
        if _has_cycle(graph, component, fair=one.fair):
            start = _shallowest_state(graph, component)
            states = _path_to(graph, start)
            loop = len(states) - 1
            states += _shortest_cycle(graph, component, start)
            path = path_from_encoded_states(space, states, loop)
            why = f"an execution loops forever from step {loop + 1} without satisfying it"
            return verdict_for_counterexample(rule, why, path, count), path
    evidence = Evidence(rule)
    evidence.count(rule, count)
    facts = {"states without it": len(graph.codes), "fair": one.fair}
    return evidence.verdict("every execution eventually satisfies the property", facts), None


def _shallowest_state(graph: _Graph, component: list[int]) -> int:
    """Return the state that is nearest to an initial one; the least fingerprint breaks ties."""
    return min(
        sorted(component), key=lambda state: len(fingerprints_on_path_to(graph.parents, state))
    )


def _graph_of_unsatisfied_states(space: StateSpace, prop: Property) -> _Graph:
    graph = _Graph()
    level = []
    for code in space.initial_states():
        fingerprint, _, _, _ = code
        if _is_unsatisfied(space, prop, code):
            graph.parents[fingerprint] = -1
            level.append(code)
        else:
            graph.satisfying.add(fingerprint)
    while level:
        following: list[EncodedState] = []
        for code in level:
            following += _expand_state(space, prop, graph, code)
        level = following
    return graph


def _is_unsatisfied(space: StateSpace, prop: Property, code: EncodedState) -> bool:
    return evaluate_predicate(prop.predicate, State(space, code)) is not None


def _expand_state(
    space: StateSpace, prop: Property, graph: _Graph, code: EncodedState
) -> list[EncodedState]:
    """Add a state and its transitions to the graph; return its new, unsatisfied successors."""
    fingerprint, _, _, _ = code
    graph.codes[fingerprint] = code
    new_states = []
    edges: list[Edge] = []
    actions = []
    for step, successor in space.steps_and_successors(code):
        target, _, _, _ = successor
        action = _fairness_action_of(space.steps[step])
        if action is not None:
            actions.append(action)
        if target not in graph.parents:
            if not _is_unsatisfied(space, prop, successor):
                graph.satisfying.add(target)
                continue
            graph.parents[target] = fingerprint
            new_states.append(successor)
        edges.append((action, step, target))
    graph.edges[fingerprint] = edges
    graph.enabled[fingerprint] = frozenset(actions)
    if not actions and graph.ends is None:
        graph.ends = fingerprint
    return new_states


def _fairness_action_of(step: Step) -> Any:
    """Identify the message delivery, timer or call that a step performs, for fairness checking.

    The identifier is the same in every state. Return None for steps that inject or end a fault,
    since fairness does not apply to them.
    """
    if step.cost != FREE or step.kind in ("recover", "heal", "partition"):
        return None
    if step.envelope is not None:
        return ("message", step.envelope)
    if isinstance(step.event, Fire):
        return ("timer", step.node, step.event.timer)
    return (step.kind, step.node)


def _path_to(graph: _Graph, fingerprint: int) -> list[tuple[int | None, EncodedState]]:
    fingerprints = fingerprints_on_path_to(graph.parents, fingerprint)
    path: list[tuple[int | None, EncodedState]] = [(None, graph.codes[fingerprints[0]])]
    for before, after in pairwise(fingerprints):
        step = next(step for _, step, target in graph.edges[before] if target == after)
        path.append((step, graph.codes[after]))
    return path


def _has_cycle(graph: _Graph, component: list[int], *, fair: bool) -> bool:
    inside = set(component)
    taken = {
        action
        for state in component
        for action, _, target in graph.edges[state]
        if target in inside
    }
    if not taken:  # a single state without an edge to itself
        return False
    if not fair:
        return True
    always_enabled = frozenset.intersection(*(graph.enabled[state] for state in component))
    return always_enabled.issubset(taken)


def _shortest_cycle(
    graph: _Graph, component: list[int], start: int
) -> list[tuple[int | None, EncodedState]]:
    """Return a shortest cycle through ``start`` within its strongly connected component."""
    inside = set(component)
    reached_by: dict[int, tuple[int, int]] = {}  # state → its predecessor, and the step from it
    level = [start]
    while start not in reached_by:
        following = []
        for state in level:
            for _, step, target in graph.edges[state]:
                if target in inside and target not in reached_by:
                    reached_by[target] = (state, step)
                    following.append(target)
        level = following
    cycle: list[tuple[int | None, EncodedState]] = []
    state = start
    while not cycle or state != start:
        predecessor, step = reached_by[state]
        cycle.append((step, graph.codes[state]))
        state = predecessor
    cycle.reverse()
    return cycle


def _strongly_connected_components(graph: _Graph) -> list[list[int]]:
    """Find the strongly connected components with an iterative Tarjan's algorithm."""
    index: dict[int, int] = {}
    low: dict[int, int] = {}
    on_stack: set[int] = set()
    stack: list[int] = []
    components: list[list[int]] = []
    for root in graph.codes:
        if root in index:
            continue
        work = [(root, iter(graph.edges[root]))]
        index[root] = low[root] = len(index)
        stack.append(root)
        on_stack.add(root)
        while work:
            here, edges = work[-1]
            for _, _, target in edges:
                if target not in index:
                    index[target] = low[target] = len(index)
                    stack.append(target)
                    on_stack.add(target)
                    work.append((target, iter(graph.edges[target])))
                    break
                if target in on_stack:
                    low[here] = min(low[here], index[target])
            else:  # every edge of this state has been followed
                work.pop()
                if work:
                    parent, _ = work[-1]
                    low[parent] = min(low[parent], low[here])
                if low[here] == index[here]:
                    components.append(_pop_component(stack, on_stack, here))
    return components


def _pop_component(stack: list[int], on_stack: set[int], root: int) -> list[int]:
    component = []
    while True:
        state = stack.pop()
        on_stack.discard(state)
        component.append(state)
        if state == root:
            return component
