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

    codes: dict[int, EncodedState] = field(default_factory=dict)
    parents: dict[int, int] = field(default_factory=dict)
    edges: dict[int, list[Edge]] = field(default_factory=dict)
    enabled: dict[int, frozenset[Any]] = field(default_factory=dict)
    ends: int | None = None  # a state in which an execution may terminate
    satisfying: set[int] = field(default_factory=set)  # where executions leave this graph


def check_liveness(space: StateSpace, one: Property) -> tuple[Result, Path | None]:
    """Check an ``eventually`` property; return the verdict and a counterexample, if any."""
    graph = _graph_of_unsatisfied_states(space, one)
    rule, count = obligation_of(one), len(graph.codes) + len(graph.satisfying)
    if graph.ends is not None:
        path = path_from_encoded_states(space, _path_to(graph, graph.ends))
        why = f"an execution ends after {len(path.steps)} steps without satisfying it"
        return verdict_for_counterexample(rule, why, path, count), path
    for component in _strongly_connected_components(graph):
        if _has_cycle(graph, component, fair=one.fair):
            start = min(
                component, key=lambda fp: (len(fingerprints_on_path_to(graph.parents, fp)), fp)
            )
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


def _graph_of_unsatisfied_states(space: StateSpace, one: Property) -> _Graph:
    graph = _Graph()
    level = []
    for code in space.initial_states():
        if _is_unsatisfied(space, one, code):
            graph.parents[code[0]] = -1
            level.append(code)
        else:
            graph.satisfying.add(code[0])
    while level:
        following: list[EncodedState] = []
        for code in level:
            following += _expand_state(space, one, graph, code)
        level = following
    return graph


def _is_unsatisfied(space: StateSpace, one: Property, code: EncodedState) -> bool:
    return evaluate_predicate(one.predicate, State(space, code)) is not None


def _expand_state(
    space: StateSpace, one: Property, graph: _Graph, code: EncodedState
) -> list[EncodedState]:
    here = code[0]
    graph.codes[here] = code
    fresh, edges, enabled = [], [], []
    for step, after in space.steps_and_successors(code):
        name = _fairness_action_of(space.steps[step])
        if name is not None:
            enabled.append(name)
        if after[0] not in graph.parents:
            if not _is_unsatisfied(space, one, after):
                graph.satisfying.add(after[0])
                continue
            graph.parents[after[0]] = here
            fresh.append(after)
        edges.append((name, step, after[0]))
    graph.edges[here] = edges
    graph.enabled[here] = frozenset(enabled)
    if not enabled and graph.ends is None:
        graph.ends = here
    return fresh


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
        step = next(step for _, step, then in graph.edges[before] if then == after)
        path.append((step, graph.codes[after]))
    return path


def _has_cycle(graph: _Graph, component: list[int], *, fair: bool) -> bool:
    inside = set(component)
    taken = {name for fp in component for name, _, then in graph.edges[fp] if then in inside}
    if not any(then in inside for fp in component for _, _, then in graph.edges[fp]):
        return False
    if not fair:
        return True
    always = frozenset.intersection(*(graph.enabled[fp] for fp in component))
    return always <= taken


def _shortest_cycle(
    graph: _Graph, component: list[int], start: int
) -> list[tuple[int | None, EncodedState]]:
    """Return a shortest cycle through ``start`` within its strongly connected component."""
    inside = set(component)
    came: dict[int, tuple[int, int]] = {}
    level = [start]
    while start not in came:
        following = []
        for fp in level:
            for _, step, then in graph.edges[fp]:
                if then in inside and then not in came:
                    came[then] = (fp, step)
                    following.append(then)
        level = following
    back: list[tuple[int | None, EncodedState]] = []
    at = start
    while not back or at != start:
        before, step = came[at]
        back.append((step, graph.codes[at]))
        at = before
    return back[::-1]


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
            for _, _, then in edges:
                if then not in index:
                    index[then] = low[then] = len(index)
                    stack.append(then)
                    on_stack.add(then)
                    work.append((then, iter(graph.edges[then])))
                    break
                if then in on_stack:
                    low[here] = min(low[here], index[then])
            else:
                work.pop()
                if work:
                    low[work[-1][0]] = min(low[work[-1][0]], low[here])
                if low[here] == index[here]:
                    components.append(_pop_component(stack, on_stack, here))
    return components


def _pop_component(stack: list[int], on_stack: set[int], root: int) -> list[int]:
    component = []
    while True:
        fp = stack.pop()
        on_stack.discard(fp)
        component.append(fp)
        if fp == root:
            return component
