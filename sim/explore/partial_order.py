"""Partial-order reduction with persistent sets and sleep sets.

Steps of different nodes commute, since each only changes its own node and adds messages. The
exception is steps whose order a history variable records, such as a response and another client's
next invocation.

Persistent sets (Godefroid, "Partial-Order Methods for the Verification of Concurrent Systems", LNCS
1032, 1996, chapter 4): it suffices to expand the steps of a subset of nodes if no other node can
send them a message first, or record an entry that does not commute with theirs. This is
over-approximated by running the other nodes ahead, delivering each message any number of times. If
the chosen steps reach no new state, all nodes are expanded, so that none is ignored forever on a
cycle.

Sleep sets (chapter 5): only one order of two commuting steps is explored, using the algorithm with
state caching in figure 5.2.

The reduction preserves all local states and all terminal states, and hence all violations of
``each`` and stable properties. It does not preserve all global states.

It saves little while crashes remain possible, and cannot be combined with a bound on the messages
in flight. With large messages it can take seconds per state.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import NamedTuple

from splitbrain.protocols.api import ProtocolError
from splitbrain.sim.explore.model import Model
from splitbrain.sim.explore.search import SearchState
from splitbrain.sim.explore.state_space import EncodedState, Move, StateSpace
from splitbrain.sim.explore.steps import FREE
from splitbrain.sim.validation import FieldError

_MAX_LOOKAHEAD_STATES = 400
"""Maximum local states in a lookahead before a node is conservatively assumed to interfere."""


def check_reduction_supported(model: Model, strategy: str) -> None:
    """Raise FieldError if the model or strategy does not support partial-order reduction."""
    if strategy != "bfs":
        raise FieldError(
            strategy,
            "bfs, the only strategy that supports partial-order reduction",
            path=("strategy",),
        )
    if model.messages is not None:
        hint = (
            "the reduction skips reorderings of independent steps, but "
            "with a bound on messages, no two steps are independent; bound timeouts instead"
        )
        raise FieldError(
            model.messages,
            "a model without a limit on the number of messages, because partial-order "
            "reduction cannot be combined with that limit",
            hint=hint,
        )
    if model.record is not None and not model.history_commutes:
        hint = "if the order of steps does not matter, set history_commutes=True"
        raise FieldError(
            "record",
            "a history that is independent of step order, because partial-order reduction "
            "skips some orders of steps",
            hint=hint,
        )
    if model.partitions or model.symmetric or model.prune is not None:
        raise FieldError(
            "reduction",
            "a model that sets none of partitions, symmetric and prune (partial-order reduction "
            "does not support them)",
        )
    if model.view is not None and any(prop.kind == "step" for prop in model.properties):
        raise FieldError(
            "reduction",
            "a model without step invariants, if partial-order reduction is combined with a view",
        )


def search_with_reduction(search: SearchState) -> list[str]:
    """Run a breadth-first search with partial-order reduction.

    Return report notes that say how much work the reduction saved.
    """
    run = _ReducedSearch(search)
    run.execute()
    return [
        f"partial-order reduction: {run.narrowed} of {run.expanded} states were partly expanded, "
        f"{run.slept} steps were skipped by sleep sets"
    ]


class _Transition(NamedTuple):
    """An enabled step: the index of its node, its id, and the `Move` that takes it."""

    node: int
    step: int
    runs_handler: bool
    move: Move


@dataclass(slots=True)
class _Visit:
    """Partial-order reduction's record of a visited state.

    It holds the state's sleep set (steps that need not be explored from it) and the nodes whose
    steps have been explored.
    """

    asleep: frozenset[int]
    nodes: frozenset[int]


class _ReducedSearch:
    """A breadth-first search with persistent sets and sleep sets."""

    def __init__(self, search: SearchState) -> None:
        self.search = search
        self.space = search.space
        self.persistent_sets = _PersistentSets(self.space, self._check_budget)
        self.visits: dict[int, _Visit] = {}  # by the state's fingerprint
        self.node_of_step: dict[int, int] = {}
        self.expanded = 0  # states
        self.narrowed = 0  # expanded states in which only some of the nodes took their steps
        self.slept = 0  # steps that sleep sets skipped
        # Each item is a state, its sleep set and its depth.
        self._queue: deque[tuple[EncodedState, frozenset[int], int]] = deque()

    def execute(self) -> None:
        """Search until the queue is empty or a property is violated."""
        for state in self.search.visit_initial_states():
            self._queue.append((state, frozenset(), 0))
        while self._queue and not self.search.checker.has_violation():
            self._check_budget()
            state, asleep, depth = self._queue.popleft()
            self._visit(state, asleep, depth)

    def _check_budget(self) -> None:
        """Raise ``BudgetExhausted`` if the search has reached a limit.

        This is also called while a state is being expanded, because one expansion can take long.
        """
        self.search.budget.check_limits_and_report(
            len(self.search.parents), self.space.generated, self.search.depth
        )

    def _visit(self, state: EncodedState, asleep: frozenset[int], depth: int) -> None:
        """Expand a new state. In a known one, take the steps that were asleep, but are not now."""
        fingerprint, _, _, _ = state
        visit = self.visits.get(fingerprint)
        if visit is None:
            self._expand(state, asleep, depth)
            return
        woken_steps = visit.asleep - asleep
        if not woken_steps:
            return
        woken = [
            transition
            for transition in self._enabled_transitions(state)
            if transition.step in woken_steps and transition.node in visit.nodes
        ]
        visit.asleep &= asleep
        self._take_transitions(state, woken, asleep, depth)

    def _enabled_transitions(self, state: EncodedState) -> list[_Transition]:
        """Return the transitions out of a state that stay within the fault budgets."""
        _, _, _, environment_id = state
        transitions = []
        for node, message_index, outcomes in self.space.enabled_transitions(state):
            for outcome in outcomes:
                _, _, _, _, step, changes_environment, runs_handler = outcome
                self.node_of_step[step] = node
                if changes_environment and self._exceeds_fault_budget(environment_id, step):
                    continue
                move = (node, message_index, outcome)
                transitions.append(_Transition(node, step, runs_handler, move))
        return transitions

    def _exceeds_fault_budget(self, environment_id: int, step: int) -> bool:
        return self.space.worlds.id_after_step(environment_id, step) < 0

    def _expand(self, state: EncodedState, asleep: frozenset[int], depth: int) -> None:
        """Take the steps of a persistent set, and all others too if those reach no new state."""
        fingerprint, _, _, _ = state
        enabled = self._enabled_transitions(state)
        self.expanded += 1
        nodes = self.persistent_sets.find_smallest(state, enabled)
        persistent = [transition for transition in enabled if transition.node in nodes]
        visit = _Visit(asleep, nodes)
        self.visits[fingerprint] = visit
        is_narrowed = len(persistent) < len(enabled)
        if is_narrowed:
            self.narrowed += 1

        awake = [transition for transition in persistent if transition.step not in asleep]
        has_reached_new_state = self._take_transitions(state, awake, asleep, depth)
        if is_narrowed and not has_reached_new_state:
            # On a cycle, the other nodes could otherwise be ignored forever.
            self.narrowed -= 1
            visit.nodes = self.persistent_sets.all_nodes
            covered_steps = frozenset(transition.step for transition in persistent)
            others = [
                transition
                for transition in enabled
                if transition.node not in nodes and transition.step not in asleep
            ]
            self._take_transitions(state, others, asleep | covered_steps, depth)
        self.slept += len(persistent) - len(awake)

    def _take_transitions(
        self,
        state: EncodedState,
        transitions: list[_Transition],
        asleep: frozenset[int],
        depth: int,
    ) -> bool:
        """Take the given transitions; return whether any of them reaches a new state."""
        search, space = self.search, self.space
        fingerprint, _, _, _ = state
        has_reached_new_state = False
        covered_steps = set(asleep)  # asleep, or already taken from this state
        for transition in transitions:
            successor = space.apply_transition(state, transition.move)
            assert successor is not None
            successor_fingerprint, _, _, _ = successor
            space.generated += 1
            if transition.runs_handler:
                space.handled += 1
            # A covered step sleeps until a step is taken that does not commute with it.
            still_asleep = frozenset(
                step for step in covered_steps if self._steps_commute(step, transition.step)
            )
            if successor_fingerprint not in search.parents:
                has_reached_new_state = True
                search.parents[successor_fingerprint] = fingerprint
                search.depth = max(search.depth, depth + 1)
                is_violated = search.checker.check_state(successor)
                if is_violated:
                    return True
            visit = self.visits.get(successor_fingerprint)
            if visit is None or not visit.asleep.issubset(still_asleep):
                self._queue.append((successor, still_asleep, depth + 1))
            covered_steps.add(transition.step)
        return has_reached_new_state

    def _steps_commute(self, step: int, other: int) -> bool:
        if self.node_of_step[step] == self.node_of_step[other]:
            return False
        cost = self.space.steps[step].cost
        if cost != FREE and cost == self.space.steps[other].cost:
            return False  # they compete for the same fault budget
        return not self.space.worlds.step_order_affects_history(step, other)


class _Lookahead(NamedTuple):
    """Everything that decides whether the other nodes can interfere with a set of nodes.

    Attributes:
        nodes: The indexes of the nodes in the set.
        outside_states: The id of each node's local state, or -1 for the nodes in the set.
        outside_messages: The ids of the messages in flight to nodes outside the set.
        recorded_steps: The set's enabled steps that update a history variable.
    """

    nodes: frozenset[int]
    outside_states: tuple[int, ...]
    outside_messages: frozenset[int]
    recorded_steps: tuple[int, ...]

    def outside_nodes(self) -> list[int]:
        """Return the indexes of the nodes that are not in the set, in ascending order."""
        return [node for node in range(len(self.outside_states)) if node not in self.nodes]


class _PersistentSets:
    """Computes persistent sets for partial-order reduction.

    In each state, it finds a subset of nodes such that the search needs to explore only their
    steps.
    """

    def __init__(self, space: StateSpace, check_budget: Callable[[], None]) -> None:
        self.space = space
        self.all_nodes = frozenset(range(len(space.names)))
        self._check_budget = check_budget
        self._interfering_nodes: dict[_Lookahead, int | None] = {}

    def find_smallest(self, state: EncodedState, enabled: list[_Transition]) -> frozenset[int]:
        """Return the indexes of the nodes whose steps form the smallest persistent set found."""
        _, _, _, environment_id = state
        environments = self.space.worlds
        if any(environments.known[environment_id].left):
            return self.all_nodes  # steps that share a fault budget do not commute
        step_counts: dict[int, int] = {}  # by node
        for transition in enabled:
            step_counts[transition.node] = step_counts.get(transition.node, 0) + 1
        active_nodes = frozenset(step_counts)
        recorded = [
            transition
            for transition in enabled
            if environments.history_entries_for_step(transition.step)
        ]
        smallest = self.all_nodes
        smallest_size = len(enabled)
        for first_node in step_counts:
            nodes = self._interference_closure(state, first_node, active_nodes, recorded)
            size = sum(count for node, count in step_counts.items() if node in nodes)
            if size < smallest_size:
                smallest, smallest_size = nodes, size
        return smallest

    def _interference_closure(
        self,
        state: EncodedState,
        first_node: int,
        active_nodes: frozenset[int],
        recorded: list[_Transition],
    ) -> frozenset[int]:
        """Grow a set from ``first_node`` until no other node can interfere with its enabled steps.

        ``active_nodes`` are the nodes that have an enabled step. ``recorded`` lists the enabled
        transitions that update a history variable.
        """
        nodes = frozenset((first_node,))
        while not active_nodes.issubset(nodes):
            steps = {transition.step for transition in recorded if transition.node in nodes}
            interfering_node = self._find_interfering_node(state, nodes, tuple(sorted(steps)))
            if interfering_node is None:
                break
            nodes |= {interfering_node}
        return nodes

    def _find_interfering_node(
        self, state: EncodedState, nodes: frozenset[int], recorded_steps: tuple[int, ...]
    ) -> int | None:
        """Return the index of a node outside ``nodes`` that could interfere with them, if any.

        A node interferes if it can send a message to one of ``nodes``, or can take a step that does
        not commute with one of ``recorded_steps``.
        """
        _, local_ids, in_flight, environment_id = state
        recipients = self.space.outcomes.dst
        outside_states = tuple(
            -1 if node in nodes else local_id for node, local_id in enumerate(local_ids)
        )
        outside_messages = frozenset(
            message for message in in_flight if recipients[message] not in nodes
        )
        lookahead = _Lookahead(nodes, outside_states, outside_messages, recorded_steps)
        if lookahead in self._interfering_nodes:
            return self._interfering_nodes[lookahead]
        partition = self.space.worlds.side[environment_id]
        try:
            interfering_node = self._look_ahead(lookahead, partition)
        except ProtocolError:  # the event may be unreachable: assume interference
            interfering_node = min(lookahead.outside_nodes())
        self._interfering_nodes[lookahead] = interfering_node
        return interfering_node

    def _look_ahead(self, lookahead: _Lookahead, partition: int) -> int | None:
        """Run the nodes outside a set, and return the first that can interfere with it, if any.

        They take steps until they produce no new local state or message.
        """
        # These two dicts serve as ordered sets, which keeps the search deterministic.
        reached = dict.fromkeys(
            (node, lookahead.outside_states[node]) for node in lookahead.outside_nodes()
        )
        messages = dict.fromkeys(sorted(lookahead.outside_messages))
        while True:
            size_before = len(reached) + len(messages)
            for node, local_id in list(reached):
                self._check_budget()
                steps = self._fault_free_steps(partition, node, local_id, list(messages))
                for next_local_id, sent, step in steps:
                    if self._interferes(lookahead, step, sent):
                        return node
                    messages.update(dict.fromkeys(sent))
                    reached[node, next_local_id] = None
                if len(reached) > _MAX_LOOKAHEAD_STATES:
                    return node
            if len(reached) + len(messages) == size_before:
                return None

    def _interferes(self, lookahead: _Lookahead, step: int, sent: tuple[int, ...]) -> bool:
        """Return whether a step sends into the set, or does not commute with a step of the set."""
        for message in sent:
            if self.space.outcomes.dst[message] in lookahead.nodes:
                return True
        for recorded_step in lookahead.recorded_steps:
            if self.space.worlds.step_order_affects_history(step, recorded_step):
                return True
        return False

    def _fault_free_steps(
        self, partition: int, node: int, local_id: int, messages: list[int]
    ) -> Iterator[tuple[int, tuple[int, ...], int]]:
        """Yield ``(next local state, messages sent, step)`` for each fault-free step of a node."""
        space = self.space
        arriving = [message for message in messages if space.outcomes.dst[message] == node]
        no_message = -1  # stands for the node's own events, such as timers
        for message in (no_message, *arriving):
            for outcome in space.delivery_outcomes(partition, local_id, message):
                next_local_id, sent, _, _, step, _, _ = outcome
                if space.steps[step].cost == FREE:  # no budget is left, see `find_smallest`
                    yield next_local_id, sent, step
