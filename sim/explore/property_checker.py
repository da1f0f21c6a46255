"""Evaluates a model's properties on the states and transitions that a search reaches."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from splitbrain.protocols.api import ProtocolError
from splitbrain.sim.check.predicates import (
    counts_by_truth,
    describe_failed_assertion,
    evaluate_predicate,
    failure_message_or_none,
)
from splitbrain.sim.check.result import Obligation, Unknown, Violated
from splitbrain.sim.explore.evaluation import evaluate_on_state, evaluate_on_transition
from splitbrain.sim.explore.history_variables import HistoryTable
from splitbrain.sim.explore.memories import RememberingSpace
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

    Attributes:
        found: By property, the first state that violates it or, for reachability, satisfies it.
        violated: The names of the violated properties, in the order of discovery.
        endless: By ``at_end`` property, a state from which no continuation ends up satisfying it.
        counts: By property, how often it was evaluated.
        evaluated_histories: The property and the history's hash, for each evaluation of a history.
        gaps: The evidence that histories lacked or supplied.
        whole_steps: Whether there are step invariants, so that every transition needs a check.
    """

    def __init__(self, space: StateSpace, *, continues: bool = False) -> None:
        self.space = space
        properties = space.model.properties
        self._node_invariants = [prop for prop in properties if prop.kind == "each"]
        # The state space evaluates the properties that remember, and its states have their answers.
        self._remembering = space if isinstance(space, RememberingSpace) else None
        others = [prop for prop in properties if not prop.remembers]
        self._step_invariants = [prop for prop in others if prop.kind == "step"]
        self._global_invariants = [
            prop for prop in others if prop.kind == "always" and prop.memory is None
        ]
        # Each of these comes with the index of the history variable that it reads.
        self._history_properties = [
            (prop, space.model.history_variables.index(prop.memory))
            for prop in properties
            if prop.memory is not None
        ]
        # A property leaves these two lists once the state that decides it is found.
        self._unreached = [prop for prop in properties if prop.kind in ("sometimes", "witness")]
        self._must_settle = [prop for prop in properties if prop.at_end and continues]
        self._continuations = Continuations(space) if self._must_settle else None

        self.found: dict[str, Discovery] = {}
        self.violated: list[str] = []
        self.endless: dict[str, Discovery] = {}
        self.counts = {prop.name: 0 for prop in properties}
        self.evaluated_histories: list[tuple[str, int]] = []
        self.gaps: set[Gap] = set()
        self.whole_steps = bool(self._step_invariants)
        self._has_violation = False

        # Many states have parts in common, and each part is checked only once.
        self._passed_local_ids: set[int] = set()
        self._checked_environment_ids: set[int] = set()
        self._checked_histories: set[tuple[int, int]] = set()  # (index of the variable, history id)
        self._extent_read = NODES  # how much of a state the global predicates have read so far
        self._passed_parts: set[object] = set()  # that much of each state that passed them

    @property
    def verified_local_states(self) -> set[int]:
        """The ids of the single-node states already known to satisfy the per-node invariants."""
        return {
            local_id
            for local_id in self._passed_local_ids
            if self._process_in(local_id) is not None
        }

    def _process_in(self, local_id: int) -> object | None:
        """Return a process that is in the given local state, or None if the node is down."""
        process: object | None = self.space.locals.ghosts[local_id]
        return process

    def has_violation(self) -> bool:
        """Return whether an invariant violation has been found."""
        return self._has_violation

    def _record_violation(self, prop: Property, discovery: Discovery) -> None:
        """Record a violation, keeping only the first for each property."""
        self._has_violation = True
        if prop.name not in self.found:
            self.found[prop.name] = discovery
            self.violated.append(prop.name)

    @property
    def has_nothing_to_check(self) -> bool:
        """Whether no state properties remain to be checked."""
        return not (
            self._global_invariants
            or self._node_invariants
            or self._unreached
            or self._history_properties
            or self._remembering
        )

    def check_state(self, code: EncodedState) -> bool:
        """Evaluate the properties in a state; return whether any invariant has been violated."""
        _, local_ids, _, environment_id = code
        if self._node_invariants:
            self._check_per_node_invariants(code, local_ids)
        if self._history_properties and environment_id not in self._checked_environment_ids:
            self._checked_environment_ids.add(environment_id)
            self._check_histories(code, environment_id)
        if self._remembering is not None:
            for prop, why in self._remembering.complaints(code):
                self.counts[prop.name] += 1
                if why is not None:
                    self._record_violation(prop, Discovery(code, why))
        if self._global_invariants or self._unreached:
            self._check_global_invariants(code)
        if self._must_settle and not self._has_violation:
            self._check_termination(code)
        return self._has_violation

    def _check_termination(self, code: EncodedState) -> None:
        assert self._continuations is not None
        if State(self.space, code).over:
            return
        for prop in tuple(self._must_settle):
            if not self._continuations.settles(prop, code):
                self.endless[prop.name] = Discovery(code, NEVER_ENDS)
                self.gaps.add(Gap(prop.name, NEVER_ENDS, refuted=False))
                self._must_settle.remove(prop)

    def _check_per_node_invariants(self, code: EncodedState, local_ids: tuple[int, ...]) -> None:
        for local_id in local_ids:
            if local_id in self._passed_local_ids:
                continue
            process = self._process_in(local_id)
            if process is not None:
                for prop in self._node_invariants:
                    self.counts[prop.name] += 1
                    why = evaluate_predicate(prop.predicate, process)
                    if why is not None:
                        node = self.space.names[self.space.locals.known[local_id].slot]
                        self._record_violation(prop, Discovery(code, f"at {node}: {why}"))
                        return
            self._passed_local_ids.add(local_id)

    def _check_histories(self, code: EncodedState, environment_id: int) -> None:
        """Check each history property whose history variable has a value not seen before."""
        environments = self.space.worlds
        history_ids = environments.known[environment_id].history_ids
        unchecked = set(enumerate(history_ids)) - self._checked_histories
        self._checked_histories.update(unchecked)
        for prop, variable_index in self._history_properties:
            history_id = history_ids[variable_index]
            if (variable_index, history_id) in unchecked:
                table = environments.remembered[variable_index]
                self._check_history(prop, code, table, history_id)

    def _check_history(
        self, prop: Property, code: EncodedState, table: HistoryTable, history_id: int
    ) -> None:
        variable = table.memory
        entries = table.entries_of(history_id)
        if variable.gaps is not None:
            self.gaps.update(Gap(prop.name, *gap) for gap in variable.gaps(entries))
        if not variable.ready(entries):
            return
        try:
            answer = prop.predicate(entries)
        except AssertionError as error:
            answer = describe_failed_assertion(error)
        if isinstance(answer, Unknown):
            self.gaps.add(Gap(prop.name, answer.why, refuted=False, vacuous=answer.vacuous))
            return
        self.counts[prop.name] += 1
        self.evaluated_histories.append((prop.name, table.hashes[history_id]))
        if isinstance(answer, Violated):
            explanation = answer.counterexample.explanation or answer.why
            self._record_violation(prop, Discovery(code, explanation, rule=answer.obligation))
            return
        why = failure_message_or_none(answer, prop.predicate)
        if why is not None:
            self._record_violation(prop, Discovery(code, why))

    def _check_global_invariants(self, code: EncodedState) -> None:
        """Check the cluster-wide invariants and the reachability properties in a state.

        The check is skipped if an earlier state passed and was identical in every part that the
        predicates read. Once they have read the messages, that is the whole state.
        """
        _, local_ids, _, environment_id = code
        parts_read: object = (
            local_ids if self._extent_read == NODES else (local_ids, environment_id)
        )
        if self._extent_read < MESSAGES and parts_read in self._passed_parts:
            return

        state = State(self.space, code)
        for prop in self._global_invariants:
            if prop.at_end and not state.over:
                continue
            self.counts[prop.name] += 1
            # Like `finally` in a simulation, `at_end` sees one state and has nothing to recall.
            shown = State(self.space, code, memory={}) if prop.at_end else state
            why = evaluate_on_state(prop, shown)
            if why is not None:
                self._record_violation(prop, Discovery(code, why))
        for prop in tuple(self._unreached):
            self.counts[prop.name] += 1
            if _satisfies_reachability(prop, state):
                self.found[prop.name] = Discovery(code, "")
                self._unreached.remove(prop)

        if state.read > self._extent_read:  # the remembered parts no longer decide the result
            self._extent_read = state.read
            self._passed_parts.clear()
        elif not self._has_violation:
            if len(self._passed_parts) >= _MAX_CACHED:
                self._passed_parts.clear()
            self._passed_parts.add(parts_read)

    def check_step_invariants(
        self, code: EncodedState, moves: Iterable[tuple[int, EncodedState]] | None = None
    ) -> bool:
        """Check the transition invariants, and return whether any is violated.

        ``moves`` lists the transitions to check; by default, all transitions out of the state.
        """
        if moves is None:
            moves = self.space.steps_and_successors(code)
        for step_id, successor in moves:
            for prop in self._step_invariants:
                self.counts[prop.name] += 1
                why = evaluate_on_transition(prop, self.space, code, step_id, successor)
                if why is not None:
                    self._record_violation(prop, Discovery(code, why, step_id, successor))
        return self._has_violation


def _satisfies_reachability(prop: Property, state: State) -> bool:
    """Return whether a state satisfies a reachability (``sometimes`` or ``witness``) predicate.

    A string raises ProtocolError, because it could be a failure message (meaning false) or a node
    id (meaning true).
    """
    answer = prop.predicate(state)
    if not answer:
        return False
    if type(answer) is str:
        raise ProtocolError(
            f"the predicate of {prop.kind}({prop.name!r}) returned {answer!r}, which may mean true "
            "or false; return a bool, and test a failure message with `is None`"
        )
    if isinstance(answer, str) or counts_by_truth(answer):
        return True
    return failure_message_or_none(answer, prop.predicate) is None
