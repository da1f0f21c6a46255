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
from splitbrain.sim.explore.state_space import EncodedState, StateSpace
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
        self._locals: list[int] = []  # maps the search's ids to those of our own state space
        self._messages: list[int] = []
        self._worlds: list[int] = []
        self._good: dict[str, set[int]] = {}  # by property, the states known to settle

    def settles(self, one: Property, searched: EncodedState) -> bool:
        """Return whether a state of the search can come to rest with the property satisfied."""
        start, good = self._translate(searched), self._good.setdefault(one.name, set())
        self._space.locals.budget = self._searched.locals.budget
        parents, queue = {start[0]: -1}, deque([start])
        while queue and len(parents) < _MAX_LOOKAHEAD_STATES:
            code = queue.popleft()
            if code[0] in good or self._rests_satisfied(one, code):
                here = code[0]
                while here >= 0:
                    good.add(here)
                    here = parents[here]
                return True
            self._space.locals.budget.check_time()
            for after in self._successors(code):
                if after[0] not in parents:
                    parents[after[0]] = code[0]
                    queue.append(after)
        return False

    def _translate(self, code: EncodedState) -> EncodedState:
        theirs, ours = self._searched, self._space
        for local in theirs.locals.known[len(self._locals) :]:
            self._locals.append(ours.locals.intern(local._replace(fired=0)))
        for src, dst, message in theirs.known_envelopes[len(self._messages) :]:
            sender = ours.names.index(src)
            self._messages.append(ours.outcomes.intern_message(sender, Send(dst, message)))
        for world in theirs.worlds.known[len(self._worlds) :]:
            self._worlds.append(ours.worlds.intern(world._replace(history_ids=())))
        numbers = tuple([self._locals[number] for number in code[1]])
        net = tuple([self._messages[number] for number in code[2]])
        return ours.encode_state(numbers, net, self._worlds[code[3]])

    def _rests_satisfied(self, one: Property, code: EncodedState) -> bool:
        state = State(self._space, code)
        if not state.idle:
            return False
        try:
            return evaluate_predicate(one.predicate, state) is None
        except Exception:  # the predicate was written for final states, and this may not be one
            return False

    def _successors(self, code: EncodedState) -> Iterator[EncodedState]:
        """Yield the outcomes of the oldest message, else of a call or recovery, else of timers."""
        space = self._space
        try:
            enabled = space.enabled_transitions(code)
        except ProtocolError:  # the search itself reports the errors that are within its bounds
            return
        moves = [
            (slot, place, outcome)
            for slot, place, outcomes in enabled
            for outcome in outcomes
            if space.steps[outcome[4]].cost == FREE
        ]
        urgent = [move for move in moves if move[1] >= 0] or [
            move for move in moves if space.steps[move[2][4]].kind != "timeout"
        ]
        for move in [move for move in urgent if move[:2] == urgent[0][:2]] or moves:
            after = space.apply_transition(code, move)
            assert after is not None
            yield after
        if not urgent and space.worlds.side[code[3]]:
            [(_, healed)] = space.worlds.partition_transitions(code[3])
            yield space.encode_state(code[1], code[2], healed)
