"""Checks that no execution escapes an end-of-run property by never reaching a final state.

A search evaluates `at_end` properties in final states. An execution that retries forever has none,
and neither has one that a bound cuts off. So every visited state is continued as a simulation would
be: without further faults or bounds, and with timers that fire only when nothing else can happen.
Some continuation must come to rest in a state that satisfies the property.

Otherwise the verdict is unknown. Only a search with a single worker reports the steps that lead to
the state from which the system could not finish.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator

from splitbrain.protocols.api import ProtocolError
from splitbrain.protocols.step import Send
from splitbrain.sim.check.predicates import evaluate_predicate
from splitbrain.sim.explore.properties import Property
from splitbrain.sim.explore.state import State
from splitbrain.sim.explore.state_space import EncodedState, Move, StateSpace
from splitbrain.sim.explore.steps import FREE

_MAX_LOOKAHEAD_STATES = 2000
"""The number of states after which a continuation counts as endless."""

NEVER_ENDS = (
    "they reach no final state within these bounds, and the property does not become true when "
    "they continue without faults; look for a retry that never succeeds"
)


class Continuations:
    """Continues the states of a search beyond its bounds.

    It has a state space of its own, so that the search's statistics are unaffected.
    """

    def __init__(self, searched: StateSpace) -> None:
        self._searched = searched
        self._space = StateSpace(
            searched.model.but(timeouts=None, messages=None, limits={}, properties=())
        )
        for slot in range(len(searched.names)):  # on_start may derive parameters, which states omit
            next(self._space.locals.startup_transitions(slot))
        # These three lists map the search's ids to those of our own state space.
        self._local_ids: list[int] = []
        self._message_ids: list[int] = []
        self._environment_ids: list[int] = []
        self._settling: dict[str, set[int]] = {}  # by property, the states known to settle

    def settles(self, prop: Property, searched: EncodedState) -> bool:
        """Return whether a state of the search can come to rest with the property satisfied."""
        start = self._translate(searched)
        start_fingerprint, _, _, _ = start
        settling = self._settling.setdefault(prop.name, set())
        self._space.locals.budget = self._searched.locals.budget
        parents: dict[int, int | None] = {start_fingerprint: None}
        queue = deque([start])
        while queue and len(parents) < _MAX_LOOKAHEAD_STATES:
            code = queue.popleft()
            fingerprint, _, _, _ = code
            if fingerprint in settling or self._rests_satisfied(prop, code):
                # Every state on the path to this one settles too.
                ancestor: int | None = fingerprint
                while ancestor is not None:
                    settling.add(ancestor)
                    ancestor = parents[ancestor]
                return True
            self._space.locals.budget.check_time()
            for successor in self._successors(code):
                successor_fingerprint, _, _, _ = successor
                if successor_fingerprint not in parents:
                    parents[successor_fingerprint] = fingerprint
                    queue.append(successor)
        return False

    def _translate(self, code: EncodedState) -> EncodedState:
        """Encode a state of the search with the ids of our own state space."""
        self._map_new_ids()
        _, local_ids, message_ids, environment_id = code
        return self._space.encode_state(
            tuple([self._local_ids[local_id] for local_id in local_ids]),
            tuple([self._message_ids[message_id] for message_id in message_ids]),
            self._environment_ids[environment_id],
        )

    def _map_new_ids(self) -> None:
        """Assign our own ids to whatever the search has discovered since the last call."""
        theirs, ours = self._searched, self._space
        for local in theirs.locals.known[len(self._local_ids) :]:
            self._local_ids.append(ours.locals.intern(local._replace(fired=0)))
        for src, dst, message in theirs.known_envelopes[len(self._message_ids) :]:
            sender = ours.names.index(src)
            self._message_ids.append(ours.outcomes.intern_message(sender, Send(dst, message)))
        for environment in theirs.worlds.known[len(self._environment_ids) :]:
            self._environment_ids.append(
                ours.worlds.intern(environment._replace(history_ids=(), memories=()))
            )

    def _rests_satisfied(self, prop: Property, code: EncodedState) -> bool:
        state = State(self._space, code, memory={})
        if not state.idle:
            return False
        try:
            return evaluate_predicate(prop.predicate, state) is None
        except Exception:  # the predicate was written for final states, and this may not be one
            return False

    def _successors(self, code: EncodedState) -> Iterator[EncodedState]:
        """Yield the outcomes of the oldest message, else of a call or recovery, else of timers.

        In the last case, a partition may also heal.
        """
        space = self._space
        try:
            enabled = space.enabled_transitions(code)
        except ProtocolError:  # the search itself reports the errors that are within its bounds
            return
        deliveries: list[Move] = []
        calls_and_recoveries: list[Move] = []
        timeouts: list[Move] = []
        for node, message_index, outcomes in enabled:
            for outcome in outcomes:
                _, _, _, _, step_id, _, _ = outcome
                step = space.steps[step_id]
                if step.cost != FREE:  # a fault
                    continue
                move = (node, message_index, outcome)
                if message_index >= 0:  # negative if the step consumes no message
                    deliveries.append(move)
                elif step.kind == "timeout":
                    timeouts.append(move)
                else:
                    calls_and_recoveries.append(move)

        urgent = deliveries or calls_and_recoveries
        moves = _moves_of_first_event(urgent) if urgent else timeouts
        for move in moves:
            successor = space.apply_transition(code, move)
            assert successor is not None
            yield successor

        _, local_ids, message_ids, environment_id = code
        is_partitioned = space.worlds.side[environment_id] != 0
        if is_partitioned and not urgent:
            [(_, healed_id)] = space.worlds.partition_transitions(environment_id)
            yield space.encode_state(local_ids, message_ids, healed_id)


def _moves_of_first_event(moves: list[Move]) -> list[Move]:
    """Return the moves that have the same node and message as the first one."""
    first_node, first_message_index, _ = moves[0]
    return [
        (node, message_index, outcome)
        for node, message_index, outcome in moves
        if node == first_node and message_index == first_message_index
    ]
