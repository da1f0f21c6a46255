"""Evaluates a model's properties on the states and transitions that a search reaches."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, NamedTuple

from splitbrain._user_warnings import warn_user
from splitbrain.sim.check.predicates import (
    describe_failed_assertion,
    evaluate_predicate,
    failure_message_or_none,
)
from splitbrain.sim.check.result import Obligation, Unknown, Violated
from splitbrain.sim.explore.history_variables import HistoryTable
from splitbrain.sim.explore.properties import Property
from splitbrain.sim.explore.state import MESSAGES, NODES, State
from splitbrain.sim.explore.state_space import EncodedState, StateSpace
from splitbrain.sim.explore.termination import NEVER_ENDS, Continuations

_MAX_CACHED = 500_000
"""Maximum number of cached predicate results."""


class Discovery(NamedTuple):
    """A state found by the model checker that decides a property, with an explanation.

    The state either violates an invariant or satisfies a ``sometimes`` property. If the invariant
    is about transitions, ``step`` is the violating transition, ``code`` the encoded state before it
    and ``after`` the state after it. ``rule`` is the violated rule, if a history checker named one.
    """

    code: EncodedState
    why: str
    step: int | None = None
    after: EncodedState | None = None
    rule: Obligation | None = None


class Gap(NamedTuple):
    """Evidence, described by ``why``, that is needed to check the property ``name``.

    ``refuted`` is false if a history lacks the evidence, and true if a history supplies it. The
    property is unknown if some history lacks evidence that no history supplies. A ``vacuous``
    gap is a lack of activity, which any evaluated history makes up for.
    """

    name: str
    why: str
    refuted: bool
    vacuous: bool = False


class PropertyChecker:
    """Evaluates a model's properties during a search.

    It records the first state that violates each invariant or satisfies each reachability property.
    With ``continues``, it also looks for states from which the execution never ends.
    """

    def __init__(self, space: StateSpace, *, continues: bool = False) -> None:
        self.space = space
        self.found: dict[str, Discovery] = {}
        properties = space.model.properties
        self._always = [p for p in properties if p.kind == "always" and p.memory is None]
        memories = space.model.history_variables
        self._history_properties = [
            (p, memories.index(p.memory)) for p in properties if p.memory is not None
        ]
        self._checked_worlds: set[int] = set()  # environments already checked
        self._histories: set[tuple[int, int]] = set()  # memory and history
        self._each = [p for p in properties if p.kind == "each"]
        self._steps = [p for p in properties if p.kind == "step"]
        self._sometimes = [p for p in properties if p.kind in ("sometimes", "witness")]
        self._held: set[int] = set()  # local states that the ``each`` properties hold in
        self.violated: list[str] = []
        self._ending = [p for p in properties if p.at_end and continues]
        self._continuations = Continuations(space) if self._ending else None
        self.endless: dict[str, Discovery] = {}  # by property, a state that never settles
        self.evaluated_histories: list[tuple[str, int]] = []  # property and hash
        self._broken = False
        self._read = NODES  # how much of the state the predicates have read so far
        self._passed: set[Any] = set()  # those parts, for states that passed
        self.counts = {p.name: 0 for p in properties}
        self.gaps: set[Gap] = set()
        self.whole_steps = bool(self._steps)

    @property
    def verified_local_states(self) -> set[int]:
        """The ids of the single-node states already known to satisfy the per-node invariants."""
        return {n for n in self._held if self.space.locals.ghosts[n] is not None}

    def has_violation(self) -> bool:
        """Return whether an invariant violation has been found."""
        return self._broken

    def _record_violation(self, one: Property, found: Discovery) -> None:
        """Record a violation, keeping only the first for each property."""
        self._broken = True
        if one.name not in self.found:
            self.found[one.name] = found
            self.violated.append(one.name)

    @property
    def has_nothing_to_check(self) -> bool:
        """Whether no state properties remain to be checked."""
        return not (self._always or self._each or self._sometimes or self._history_properties)

    def check_state(self, code: EncodedState) -> bool:
        """Evaluate the properties in a state; return whether any invariant has been violated."""
        if self._each:
            self._check_per_node_invariants(code)
        if self._history_properties and code[3] not in self._checked_worlds:
            self._checked_worlds.add(code[3])
            self._check_histories(code)
        if self._always or self._sometimes:
            self._check_global_invariants(code)
        if self._ending and not self._broken:
            self._check_termination(code)
        return self._broken

    def _check_termination(self, code: EncodedState) -> None:
        assert self._continuations is not None
        if State(self.space, code).over:
            return
        for one in tuple(self._ending):
            if not self._continuations.settles(one, code):
                self.endless[one.name] = Discovery(code, NEVER_ENDS)
                self.gaps.add(Gap(one.name, NEVER_ENDS, refuted=False))
                self._ending.remove(one)

    def _check_per_node_invariants(self, code: EncodedState) -> None:
        for number in code[1]:
            if number in self._held:
                continue
            process = self.space.locals.ghosts[number]
            for one in self._each if process is not None else ():
                self.counts[one.name] += 1
                why = evaluate_predicate(one.predicate, process)
                if why is not None:
                    node = self.space.names[self.space.locals.known[number].slot]
                    self._record_violation(one, Discovery(code, f"at {node}: {why}"))
                    return
            self._held.add(number)

    def _check_histories(self, code: EncodedState) -> None:
        worlds = self.space.worlds
        histories = worlds.known[code[3]].history_ids
        fresh = [p for p in enumerate(histories) if p not in self._histories]
        self._histories.update(fresh)
        for one, place in self._history_properties:
            if (place, histories[place]) not in fresh:
                continue
            self._check_history(one, code, worlds.remembered[place], histories[place])

    def _check_history(
        self, one: Property, code: EncodedState, table: HistoryTable, history: int
    ) -> None:
        memory, entries = table.memory, table.entries_of(history)
        if memory.gaps is not None:
            self.gaps.update(Gap(one.name, *gap) for gap in memory.gaps(entries))
        if not memory.ready(entries):
            return
        try:
            answer = one.predicate(entries)
        except AssertionError as error:
            answer = describe_failed_assertion(error)
        if isinstance(answer, Unknown):
            self.gaps.add(Gap(one.name, answer.why, refuted=False, vacuous=answer.vacuous))
            return
        self.counts[one.name] += 1
        self.evaluated_histories.append((one.name, table.hashes[history]))
        if isinstance(answer, Violated):
            explanation = answer.counterexample.explanation or answer.why
            self._record_violation(one, Discovery(code, explanation, rule=answer.obligation))
        elif (why := failure_message_or_none(answer, one.predicate)) is not None:
            self._record_violation(one, Discovery(code, why))

    def _check_global_invariants(self, code: EncodedState) -> None:
        """Check the cluster-wide invariants in a state.

        The check is skipped if an earlier state passed and was identical in every part that the
        invariants read.
        """
        key: Any = code[1] if self._read == NODES else (code[1], code[3])
        if self._read < MESSAGES and key in self._passed:
            return
        state = State(self.space, code)
        for one in self._always:
            if one.at_end and not state.over:
                continue
            self.counts[one.name] += 1
            why = evaluate_predicate(one.predicate, state)
            if why is not None:
                self._record_violation(one, Discovery(code, why))
        for one in tuple(self._sometimes):
            self.counts[one.name] += 1
            if _satisfies_reachability(one, state):
                self.found[one.name] = Discovery(code, "")
                self._sometimes.remove(one)
        if state.read > self._read:
            self._read = state.read
            self._passed.clear()
        elif not self._broken:
            if len(self._passed) >= _MAX_CACHED:
                self._passed.clear()
            self._passed.add(key)

    def check_step_invariants(
        self, code: EncodedState, moves: Iterable[tuple[int, EncodedState]] | None = None
    ) -> bool:
        """Check the transition invariants, and return whether any is violated.

        ``moves`` lists the transitions to check; by default, all transitions out of the state.
        """
        before = State(self.space, code)
        for step, after in self.space.steps_and_successors(code) if moves is None else moves:
            then = State(self.space, after)
            for one in self._steps:
                self.counts[one.name] += 1
                why = evaluate_predicate(one.predicate, before, then, self.space.steps[step])
                if why is not None:
                    self._record_violation(one, Discovery(code, why, step, after))
        return self._broken


def _satisfies_reachability(one: Property, state: State) -> bool:
    """Return whether a state satisfies a reachability (``sometimes`` or ``witness``) predicate.

    A predicate that returns a string causes a warning, because the string could be a failure
    message (meaning false) or a node id (meaning true).
    """
    answer = one.predicate(state)
    if answer and type(answer) is str:
        warn_user(
            f"the predicate of {one.kind}({one.name!r}) returned {answer!r}, which counts as true; "
            "return a bool, and test a failure message with `is None`"
        )
    return bool(answer) and (
        isinstance(answer, str) or failure_message_or_none(answer, one.predicate) is None
    )
