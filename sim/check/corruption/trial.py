"""Calls an invariant on corrupted states, until it has failed in each way that it can."""

from __future__ import annotations

import dis
import os
import sys
from collections.abc import Iterator, Sequence
from random import Random
from types import FrameType, FunctionType
from typing import TYPE_CHECKING, Any, NoReturn

from splitbrain._runtime.error_attribution import definition, is_user_code
from splitbrain._runtime.forked_call import OutOfTime, cpu_limit
from splitbrain._runtime.introspection.none_analysis import is_bundled
from splitbrain._runtime.property_coverage import HOW_TO_SILENCE
from splitbrain.protocols.contract import is_step_predicate
from splitbrain.protocols.step import durable_state
from splitbrain.protocols.values import NodeId
from splitbrain.sim.check.cluster_state import ClusterState
from splitbrain.sim.check.corruption.snapshots import Snapshot, take_snapshot
from splitbrain.sim.check.corruption.states import StateCorrupter
from splitbrain.sim.check.invariants import Predicate, PredicateCheck
from splitbrain.sim.check.predicates import evaluate_predicate, users_function
from splitbrain.sim.check.probes.sites import Exit, FunctionSource, lines_of
from splitbrain.sim.check.vocabulary import Vocabulary

if TYPE_CHECKING:
    from splitbrain.sim.cluster import OperationRecord

# A sequence is one call of the invariant on a real state, and then several on corrupted states.
_SEQUENCES_PER_RUN = 100
_CORRUPTED_PER_SEQUENCE = 5
_MIN_ACCEPTED = 1000  # corrupted states that an invariant must accept before it gets a note
_MIN_ACCEPTED_PER_ERROR = 10  # an exception such as a KeyError may be how the invariant fails
_CALL_LIMIT_S = 1  # a loop that follows references may never end on a corrupted state


class _MessagesNotCopied(BaseException):
    """Raised if an invariant reads ``state.messages``, which a snapshot does not have."""


class _CopiedState(ClusterState):
    """A snapshot, as the argument of an invariant."""

    def __init__(self, snapshot: Snapshot, memory: dict[Any, Any], vocabulary: Vocabulary) -> None:
        nodes: Any = tuple(snapshot.nodes)
        super().__init__(nodes, snapshot.operations, snapshot.kinds)
        self.memory, self._vocabulary = memory, vocabulary
        self._snapshots = {node.id: node for node in snapshot.nodes}

    # The history and the clocks are corrupted only if the invariant names them. It may also read
    # them in code that the vocabulary could not follow.
    @property
    def operations(self) -> Sequence[OperationRecord]:
        self._vocabulary.names["operations"] = None
        return super().operations

    @property
    def messages(self) -> NoReturn:
        raise _MessagesNotCopied

    def local_time(self, node: NodeId) -> int:
        self._vocabulary.names["local_time"] = None
        return super().local_time(node)

    def _as_it_recovers(self, node: NodeId) -> Any:
        return self._snapshots[node].process

    def durable(self, node: NodeId) -> dict[str, Any]:
        self._received = True
        return durable_state(self._snapshots[node].process)

    def stored(self, node: NodeId) -> dict[str, Any]:
        self._received = True
        return durable_state(self._snapshots[node].synced)


class Trial:
    """What one invariant has said about corrupted states. The same states give the same answers.

    Attributes:
        vocabulary: That of the invariant.
        has_failed: Whether the invariant reported a violation in some state.
    """

    def __init__(self, predicate: Predicate, function: FunctionType) -> None:
        self.vocabulary = Vocabulary(predicate)
        self.has_failed = False
        self._function = function
        self._source = FunctionSource.of(function)
        self._rng = Random(0)
        self._snapshots: list[Snapshot] = []
        self._accepted = self._errors = 0
        self._last_line = 0  # where the invariant's latest call ended; set by `_trace`
        # Corrupted states make no steps. It is also set if a call exceeds its time limit.
        self._is_abandoned = is_step_predicate(predicate)
        helpers = [helper for helper in self.vocabulary.functions if helper is not function]
        is_helper_silenced = any(map(_is_silenced, helpers))
        self._is_silenced = is_helper_silenced or _is_silenced(function)
        self._unused_exits: list[Exit] = []
        if self._source is not None and not is_helper_silenced:
            self._unused_exits = self._source.exits()

    @property
    def is_over(self) -> bool:
        """Whether further states could not change the outcome."""
        return self._is_abandoned or (self.has_failed and not self._unused_exits)

    def try_run(
        self, predicate: Predicate, real: Sequence[Snapshot], sequences: int = _SEQUENCES_PER_RUN
    ) -> None:
        """Call the invariant on corrupted copies of one run's states.

        ``predicate`` is that run's own, since a closure's variables may differ between runs.
        """
        if not real:
            return
        self._snapshots += real
        for invents in (False, True):
            corrupter = StateCorrupter(self._snapshots, self.vocabulary, self._rng, invents=invents)
            for _ in range(sequences // 2):
                # The calls of a sequence share their history variables. The first sees a real
                # state, so that the others can contradict it.
                start = self._rng.choice(real)
                memory: dict[Any, Any] = {}
                self._call(predicate, _CopiedState(start, memory, self.vocabulary))
                for snapshot in self._corrupted(corrupter, start, real):
                    if self.is_over:
                        return
                    state = _CopiedState(snapshot, memory, self.vocabulary)
                    has_held = self._call(predicate, state)
                    if has_held:
                        self._accepted += 1

    def notes(self) -> list[str]:
        """Say that the invariant never failed, or else which of its exits were never taken."""
        needed = max(_MIN_ACCEPTED, _MIN_ACCEPTED_PER_ERROR * self._errors)
        if self._is_abandoned or self._accepted < needed:
            return []
        ending = f"even on {self._accepted:,} corrupted states; {HOW_TO_SILENCE}"
        if not self.has_failed:
            place = os.path.basename(definition(self._function))
            return [] if self._is_silenced else [f"{place}: this invariant never failed, {ending}"]
        if self._source is None:
            return []
        quotes = [self._source.quote(unused) for unused in self._unused_exits]
        return [f"{quote} never failed, {ending}" for quote in quotes]

    def _corrupted(
        self, corrupter: StateCorrupter, start: Snapshot, real: Sequence[Snapshot]
    ) -> Iterator[Snapshot]:
        """Yield corrupted copies of a state, and in the end of one from another time."""
        for number in range(_CORRUPTED_PER_SEQUENCE):
            if number == _CORRUPTED_PER_SEQUENCE - 2:
                start = self._rng.choice(real)
            try:
                yield corrupter.corrupt(start)
            except Exception:  # such as a set whose item is no longer hashable
                continue

    def _call(self, predicate: Predicate, state: _CopiedState) -> bool:
        """Call the invariant, and return whether it read the state and held."""
        try:
            has_failed = self._evaluate(predicate, state) is not None
        except OutOfTime:
            self._is_abandoned = True
            return False
        except _MessagesNotCopied:  # other messages might make it fail, so claim nothing
            self.has_failed, self._unused_exits = True, []
            return False
        except BaseException as error:  # `pytest.fail` raises no Exception
            has_failed = _is_deliberate(error)
            if not has_failed:
                self._errors += 1
                return False
        if has_failed:
            self.has_failed = True
            self._unused_exits = [
                unused for unused in self._unused_exits if self._last_line not in lines_of(unused)
            ]
        has_read_state = state._received or state._missed
        return not has_failed and has_read_state

    def _evaluate(self, predicate: Predicate, state: ClusterState) -> str | None:
        previous_tracer = sys.gettrace()
        sys.settrace(self._trace if self._unused_exits else None)
        try:
            with cpu_limit(_CALL_LIMIT_S):
                return evaluate_predicate(predicate, state, warn=lambda _: None)
        finally:
            sys.settrace(previous_tracer)

    def _trace(self, frame: FrameType, event: str, _: object) -> Any:
        """Record the line at which the invariant returns or raises."""
        if frame.f_code is not self._function.__code__:
            return None
        frame.f_trace_lines = False
        self._last_line = frame.f_lineno
        return self._trace


def fails_near_present_state(check: PredicateCheck, sequences: int) -> bool:
    """Return whether a check's predicate fails on a corrupted copy of the cluster's state."""
    function = users_function(check.predicate)
    if function is None:
        return False
    trial = Trial(check.predicate, function)
    present = take_snapshot(check.cluster, check.present._nodes.values(), trial.vocabulary)
    trial.try_run(check.predicate, [present], sequences)
    return trial.has_failed


def _is_silenced(function: FunctionType) -> bool:
    source = None if is_bundled(function) else FunctionSource.of(function)
    return source is not None and bool(source.silenced_lines)


def _is_deliberate(error: BaseException) -> bool:
    """Return whether an error comes from ``pytest.fail``, or from a ``raise`` of the user's."""
    pytest = sys.modules.get("pytest")
    if pytest is not None and isinstance(error, pytest.fail.Exception):
        return True
    innermost = error.__traceback__
    while innermost is not None and innermost.tb_next is not None:
        innermost = innermost.tb_next
    if innermost is None:
        return False
    frame = innermost.tb_frame
    is_raise = dis.opname[frame.f_code.co_code[innermost.tb_lasti]] == "RAISE_VARARGS"
    is_ours = frame.f_globals.get("__name__", "").partition(".")[0] == "splitbrain"
    return is_raise and not is_ours and is_user_code(frame.f_code.co_filename)
