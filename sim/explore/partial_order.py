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
    if model.view is not None and any(p.kind == "step" for p in model.properties):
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
        self.search, self.space = search, search.space
        self.persistent = _PersistentSets(self.space, self._check_budget)
        self.visits: dict[int, _Visit] = {}
        self.slot_of: dict[int, int] = {}
        self.expanded = self.narrowed = self.slept = 0
        self._queue: deque[tuple[EncodedState, frozenset[int], int]] = deque()

    def execute(self) -> None:
        """Search until the queue is empty or a property is violated."""
        search = self.search
        for code in search.visit_initial_states():
            self._queue.append((code, frozenset(), 0))
        while self._queue and not search.checker.has_violation():
            self._check_budget()
            code, asleep, depth = self._queue.popleft()
            self._visit(code, asleep, depth)

    def _check_budget(self) -> None:
        """Raise ``BudgetExhausted`` if the search has reached a limit.

        This is also called while a state is being expanded, because one expansion can take long.
        """
        self.search.budget.check_limits_and_report(
            len(self.search.parents), self.space.generated, self.search.depth
        )

    def _visit(self, code: EncodedState, asleep: frozenset[int], depth: int) -> None:
        visit = self.visits.get(code[0])
        if visit is None:
            self._expand(code, self._enabled_transitions(code), asleep, depth)
            return
        awake = visit.asleep - asleep
        if not awake:
            return
        again = [
            m for m in self._enabled_transitions(code) if m[2][4] in awake and m[0] in visit.nodes
        ]
        visit.asleep &= asleep
        self._take_transitions(code, again, asleep, depth)

    def _enabled_transitions(self, code: EncodedState) -> list[Move]:
        moves = []
        for slot, place, outcomes in self.space.enabled_transitions(code):
            for outcome in outcomes:
                self.slot_of[outcome[4]] = slot
                if not outcome[5] or self.space.worlds.id_after_step(code[3], outcome[4]) >= 0:
                    moves.append((slot, place, outcome))
        return moves

    def _expand(
        self, code: EncodedState, moves: list[Move], asleep: frozenset[int], depth: int
    ) -> None:
        self.expanded += 1
        every = frozenset(range(len(self.space.names)))
        nodes = self.persistent.find_smallest(code, moves)
        chosen = [m for m in moves if m[0] in nodes]
        self.visits[code[0]] = _Visit(asleep, nodes)
        self.narrowed += len(chosen) < len(moves)
        fresh = self._take_transitions(
            code, [m for m in chosen if m[2][4] not in asleep], asleep, depth
        )
        if len(chosen) < len(moves) and not fresh:
            self.narrowed -= 1
            self.visits[code[0]].nodes = every
            done = frozenset(m[2][4] for m in chosen)
            rest = [m for m in moves if m[0] not in nodes and m[2][4] not in asleep]
            self._take_transitions(code, rest, asleep | done, depth)
        self.slept += sum(m[2][4] in asleep for m in chosen)

    def _take_transitions(
        self, code: EncodedState, moves: list[Move], asleep: frozenset[int], depth: int
    ) -> bool:
        """Take the given transitions; return whether any of them reaches a new state."""
        search, space, fresh = self.search, self.space, False
        before = set(asleep)
        for move in moves:
            after = space.apply_transition(code, move)
            assert after is not None
            space.generated += 1
            space.handled += move[2][6]
            step = move[2][4]
            sleeping = frozenset(z for z in before if self._steps_commute(z, step))
            if after[0] not in search.parents:
                fresh = True
                search.parents[after[0]] = code[0]
                search.depth = max(search.depth, depth + 1)
                if search.checker.check_state(after):
                    return True
            known = self.visits.get(after[0])
            if known is None or not known.asleep <= sleeping:
                self._queue.append((after, sleeping, depth + 1))
            before.add(step)
        return fresh

    def _steps_commute(self, a: int, b: int) -> bool:
        if self.slot_of[a] == self.slot_of[b]:
            return False
        cost = self.space.steps[a].cost
        if cost != FREE and cost == self.space.steps[b].cost:
            return False
        return not self.space.worlds.step_order_affects_history(a, b)


class _PersistentSets:
    """Computes persistent sets for partial-order reduction.

    In each state, it finds a subset of nodes such that the search needs to explore only their
    steps.
    """

    def __init__(self, space: StateSpace, check: Callable[[], None] = lambda: None) -> None:
        self.space, self._check = space, check
        self._memo: dict[tuple[frozenset[int] | tuple[int, ...], ...], int] = {}

    def find_smallest(self, code: EncodedState, moves: list[Move]) -> frozenset[int]:
        """Return the indexes of the nodes whose steps form the smallest persistent set found."""
        every = frozenset(range(len(self.space.names)))
        if any(self.space.worlds.known[code[3]].left):
            return every  # steps that share a fault budget do not commute
        enabled: dict[int, int] = {}
        for slot, _, _ in moves:
            enabled[slot] = enabled.get(slot, 0) + 1
        visible = [
            (slot, o[4]) for slot, _, o in moves if self.space.worlds.history_entries_for_step(o[4])
        ]
        best, least = every, len(moves)
        for slot in enabled:
            nodes = self._interference_closure(
                code, frozenset((slot,)), frozenset(enabled), visible
            )
            weight = sum(count for s, count in enabled.items() if s in nodes)
            if weight < least:
                best, least = nodes, weight
        return best

    def _interference_closure(
        self,
        code: EncodedState,
        nodes: frozenset[int],
        enabled: frozenset[int],
        visible: list[tuple[int, int]],
    ) -> frozenset[int]:
        """Extend ``nodes`` with every node that could interfere with their enabled steps.

        ``visible`` lists ``(node, step)`` for the enabled steps that update a history variable.
        """
        while not enabled <= nodes:
            recorded = tuple(sorted({step for slot, step in visible if slot in nodes}))
            sender = self._find_interfering_node(code, nodes, recorded)
            if sender < 0:
                return nodes
            nodes |= {sender}
        return nodes

    def _find_interfering_node(
        self, code: EncodedState, nodes: frozenset[int], recorded: tuple[int, ...]
    ) -> int:
        """Return the index of a node outside ``nodes`` that could interfere with them, or -1.

        A node interferes if it can send a message to one of ``nodes``, or can take a step that does
        not commute with the steps in ``recorded``.
        """
        _, numbers, net, world = code
        dst = self.space.outcomes.dst
        outside = tuple(-1 if slot in nodes else n for slot, n in enumerate(numbers))
        pool = frozenset(e for e in net if dst[e] not in nodes)
        key = (nodes, outside, pool, recorded)
        found = self._memo.get(key)
        if found is None:
            try:
                found = self._find_future_interference(nodes, outside, pool, world, recorded)
            except ProtocolError:  # the event may be unreachable: assume interference
                found = min(slot for slot, n in enumerate(outside) if n >= 0)
            self._memo[key] = found
        return found

    def _find_future_interference(
        self,
        nodes: frozenset[int],
        outside: tuple[int, ...],
        pool: frozenset[int],
        world: int,
        recorded: tuple[int, ...],
    ) -> int:
        """Look ahead to see whether any node outside the set ``nodes`` can interfere with that set.

        Only the outside nodes take steps, until they produce no new state or message. Return the
        index of a node that can interfere, for example by sending a message into the set, or -1 if
        there is none.
        """
        side = self.space.worlds.side[world]
        reached = {(slot, number): None for slot, number in enumerate(outside) if number >= 0}
        messages = dict.fromkeys(sorted(pool))
        size = -1
        while size != len(reached) + len(messages):
            size = len(reached) + len(messages)
            for slot, number in list(reached):
                self._check()
                for after, sent, step in self._fault_free_steps(side, slot, number, list(messages)):
                    if any(self.space.outcomes.dst[e] in nodes for e in sent):
                        return slot
                    if recorded and any(
                        self.space.worlds.step_order_affects_history(step, other)
                        for other in recorded
                    ):
                        return slot
                    messages.update(dict.fromkeys(sent))
                    reached[slot, after] = None
                if len(reached) > _MAX_LOOKAHEAD_STATES:
                    return slot
        return -1

    def _fault_free_steps(
        self, side: int, slot: int, number: int, messages: list[int]
    ) -> Iterator[tuple[int, tuple[int, ...], int]]:
        """Yield ``(next local state, messages sent, step)`` for each fault-free step of a node."""
        space = self.space
        arriving = (e for e in messages if space.outcomes.dst[e] == slot)
        for e in (-1, *arriving):
            for after, sent, _, _, step, _, _ in space.delivery_outcomes(side, number, e):
                if space.steps[step].cost == FREE:  # no budget is left, see `find_smallest`
                    yield after, sent, step
