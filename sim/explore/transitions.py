"""Computes the transitions of each local state: deliveries, timers, calls and faults."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from splitbrain.protocols.step import Fire, Invoke, Receive, Send
from splitbrain.protocols.values import NodeId
from splitbrain.sim.explore.calls import has_reply
from splitbrain.sim.explore.fault_state import EnvironmentTable
from splitbrain.sim.explore.hashing import hash_to_16_bytes, hash_to_int128
from splitbrain.sim.explore.local_states import LocalState, LocalStateTable, LocalTransition
from splitbrain.sim.explore.model import Model
from splitbrain.sim.explore.steps import CRASH, DROP, DUPLICATE, FREE, Envelope, Step

Outcome = tuple[int, tuple[int, ...], int, bool, int, bool, bool]
"""A memoized transition of one node.

The fields are: next local state; messages sent; fingerprint delta (including messages only for a
multiset network); whether the delivered message is consumed; step id; whether the environment
changes; whether a handler runs.
"""

# The integers that the methods below pass around:
#   slot      the index of a node
#   number    the id of that node's local state
#   envelope  the id of a message
#   side      the index of the current partition, or 0 if there is none


class TransitionCache:
    """Caches the possible outcomes of each event at a node.

    The cache is indexed by network partition, node state and message id. Message id -1 stands for
    the node's own events, such as timers.
    """

    def __init__(
        self, model: Model, locals_: LocalStateTable, worlds: EnvironmentTable, steps: list[Step]
    ) -> None:
        self.model, self.locals, self.worlds, self.steps = model, locals_, worlds, steps
        self.tables: list[dict[int, dict[int, list[Outcome]]]] = [{} for _ in worlds.sides]
        # By message id: the message, the slots of its destination and source, and its hash.
        self.envelopes: list[Envelope] = []
        self.dst: list[int] = []
        self.src: list[int] = []
        self.hashes: list[int] = []
        # The id of a step that a crash cuts short → the outcome of that step without the crash.
        self.uninterrupted: dict[int, Outcome] = {}
        self._numbers: dict[bytes, int] = {}  # message ids, by digest
        self._slots = {node: slot for slot, node in enumerate(locals_.names)}
        self._calls = _build_invocations_by_node(model, locals_)
        self._is_multiset = model.network == "multiset"
        self._is_set = model.network == "set"
        crashable = model.nodes if model.crashable is None else model.crashable
        self.timers_left = False  # whether the bound on timeouts keeps a timer from firing
        self._crashable = [bool(model.crashes) and n in crashable for n in locals_.names]

    # -- messages -----------------------------------------------------------------------------

    def recipients_including_twin(self, src: NodeId, dst: NodeId) -> tuple[NodeId, ...]:
        """Return the recipients of a message: both copies if ``dst`` has a Byzantine twin."""
        if self.model.twins.get(src, src) == dst:  # a message to itself stays with the same copy
            return (src,)
        return (dst, *(twin for twin, name in self.model.twins.items() if name == dst))

    def sent_message_ids(self, slot: int, sends: Sequence[Send]) -> Iterator[int]:
        """Yield the ids of the messages that a node sends."""
        for send in sends:
            if not self.model.twins:
                yield self.intern_message(slot, send)
                continue
            for dst in self.recipients_including_twin(self.locals.names[slot], send.dst):
                yield self.intern_message(slot, Send(dst, send.message))

    def intern_message(self, slot: int, send: Send) -> int:
        """Return the id of a message, assigning one if it is new."""
        envelope = Envelope(self.locals.names[slot], send.dst, send.message)
        key = hash_to_16_bytes(tuple(envelope))
        number = self._numbers.get(key)
        if number is None:
            number = self._numbers[key] = len(self.envelopes)
            view = self.model.view
            shown = envelope.message if view is None else view(envelope.message)
            self.envelopes.append(envelope)
            self.src.append(self._slots[envelope.src])
            self.dst.append(self._slots[envelope.dst])
            self.hashes.append(hash_to_int128("message", envelope.src, envelope.dst, shown))
        return number

    def src_and_dst_indexes(self, envelope: int) -> tuple[int, int]:
        """Return the node indexes of a message's source and destination."""
        return self.src[envelope], self.dst[envelope]

    # -- transitions --------------------------------------------------------------------------

    def local_transitions(
        self, side: int, number: int, call_id: int | None = None
    ) -> list[Outcome]:
        """Return a node's transitions that need no message: timers, calls, crash and recovery.

        If the model tracks calls, their ids depend on the other nodes, so one needs a ``call_id``.
        """
        local = self.locals.known[number]
        name = self.locals.names[local.slot]
        if local.state is None:
            if not self.model.recovery:
                return []
            done = self.locals.recovery_transitions(local)
            return list(self._event_outcomes(side, number, done, Step("recover", name, None), None))
        outcomes: list[Outcome] = []
        for step, steps in self._local_events(local, name, call_id):
            outcomes += self._event_outcomes(side, number, steps, step, None)
        if self._crashable[local.slot]:
            outcomes += self._crash_outcomes(number, local, Step("crash", name, None, cost=CRASH))
        return outcomes

    def _local_events(
        self, local: LocalState, name: str, call_id: int | None
    ) -> Iterator[tuple[Step, Iterator[LocalTransition]]]:
        max_timeouts = self.model.max_timeouts_of(name)
        may_fire = max_timeouts is None or local.fired < max_timeouts
        self.timers_left |= bool(local.timers) and not may_fire
        for armed in local.timers:
            if may_fire and not armed.after:
                event = Fire(armed.timer)
                before_handler = self.locals.state_before_timer_handler(local, armed)
                yield (
                    Step("timeout", name, event),
                    self.locals.handler_transitions(before_handler, event),
                )
        calls = self._calls[local.slot]
        if local.called < len(calls) and local.waiting < 0:
            call = calls[local.called]
            if self.model.tracks_calls:
                if call_id is None:
                    return
                call = Invoke(call_id, call.operation)
            before_handler = local._replace(called=local.called + 1, waiting=call.id)
            yield Step("call", name, call), self.locals.handler_transitions(before_handler, call)

    def delivery_transitions(self, side: int, number: int, envelope: int) -> list[Outcome]:
        """Return the transitions for an in-flight message: delivery, duplication and loss."""
        local = self.locals.known[number]
        sent = self.envelopes[envelope]
        event = Receive(self.model.twins.get(sent.src, sent.src), sent.message)
        step = Step("deliver", sent.dst, event, envelope=sent)
        if local.state is None or self._crosses_partition(side, envelope):
            if self._is_set:
                return []
            lost = step._replace(kind="lose")
            return [self._build_outcome(number, number, (), lost, envelope, is_consumed=True)]
        steps = self.locals.handler_transitions(local, event)
        outcomes = list(self._event_outcomes(side, number, steps, step, envelope))
        if self.model.duplicates and not self._is_set:
            again = step._replace(kind="duplicate", cost=DUPLICATE)
            outcomes.append(
                self._build_outcome(number, number, (envelope,), again, None, is_consumed=False)
            )
        if self.model.drops:
            lost = step._replace(kind="drop", cost=DROP)
            outcomes.append(
                self._build_outcome(number, number, (), lost, envelope, is_consumed=True)
            )
        return [outcome for outcome in outcomes if self._has_effect(number, outcome)]

    def _has_effect(self, number: int, outcome: Outcome) -> bool:
        after, sent, _, is_consumed, step, changes_environment, _ = outcome
        if after != number or sent:
            return True
        if self.model.keep_ignored and self.steps[step].kind == "deliver":
            return bool(self.steps[step].effects)
        # A reply counts whether or not calls are tracked, so that a path has the same moves.
        return is_consumed or changes_environment or has_reply(self.steps[step])

    def _event_outcomes(
        self, side: int, number: int, steps: Any, step: Step, envelope: int | None
    ) -> Iterator[Outcome]:
        """Yield each possible outcome of handling an event at a node.

        Each is followed by the outcomes in which the node crashes partway through that step.
        """
        is_consumed = envelope is not None and not self._is_set
        slot = self.locals.known[number].slot
        for done in steps:
            completed = self._completed_step_outcome(
                side, number, done, step, envelope, is_consumed=is_consumed
            )
            yield completed
            if not self._crashable[slot]:
                continue
            for outcome in self._mid_step_crash_outcomes(
                side, number, done, step, envelope, is_consumed=is_consumed
            ):
                _, _, _, _, step_id, _, _ = outcome
                self.uninterrupted[step_id] = completed
                yield outcome

    def _completed_step_outcome(
        self,
        side: int,
        number: int,
        done: LocalTransition,
        step: Step,
        envelope: int | None,
        *,
        is_consumed: bool,
    ) -> Outcome:
        after = self.locals.intern(done.local)
        taken = step._replace(effects=done.effects, choices=done.choices, chosen=done.chosen)
        sent = self._transmitted_messages(side, done, len(done.effects))
        return self._build_outcome(number, after, sent, taken, envelope, is_consumed)

    def _crash_outcomes(self, number: int, local: LocalState, step: Step) -> Iterator[Outcome]:
        for lost, down in self.locals.states_after_crash(local):
            taken = step._replace(lost=lost)
            after = self.locals.intern(down)
            yield self._build_outcome(number, after, (), taken, None, is_consumed=False)

    def _mid_step_crash_outcomes(
        self,
        side: int,
        number: int,
        done: LocalTransition,
        step: Step,
        envelope: int | None,
        *,
        is_consumed: bool,
    ) -> Iterator[Outcome]:
        """Yield the outcomes in which a node crashes partway through a step.

        The node has persisted the step's writes, but has sent only some of its messages.

        The outcome in which all messages are sent is omitted, because it equals a crash after the
        step.
        """
        for escaped in range(len(done.sent_messages)):
            sent = self._transmitted_messages(side, done, escaped)
            for lost, down in self.locals.states_after_crash(done.local):
                taken = step._replace(
                    effects=done.effects, choices=done.choices, chosen=done.chosen,
                    cost=CRASH, escaped=escaped, lost=lost,
                )  # fmt: skip
                after = self.locals.intern(down)
                yield self._build_outcome(number, after, sent, taken, envelope, is_consumed)

    def _transmitted_messages(
        self, side: int, done: LocalTransition, limit: int
    ) -> tuple[int, ...]:
        slot = done.local.slot
        return tuple(
            envelope
            for envelope in self.sent_message_ids(slot, done.sent_messages[:limit])
            if not self._crosses_partition(side, envelope)
        )

    def _crosses_partition(self, side: int, envelope: int) -> bool:
        if not side:
            return False
        group = self.worlds.sides[side]
        return (self.src[envelope] in group) != (self.dst[envelope] in group)

    def _build_outcome(
        self, before: int, after: int, sent: tuple[int, ...], step: Step,
        envelope: int | None, is_consumed: bool,
    ) -> Outcome:  # fmt: skip
        processes = self.locals.ghosts
        hashes = self.locals.hashes
        delta = hashes[after] - hashes[before]
        if self._is_multiset:
            delta += sum(self.hashes[e] for e in sent)
            if is_consumed:
                assert envelope is not None
                delta -= self.hashes[envelope]
        step_id = len(self.steps)
        self.steps.append(step._replace(before=processes[before], after=processes[after]))
        changes_environment = step.cost != FREE or self.worlds.may_update_history(step_id)
        return (after, sent, delta, is_consumed, step_id, changes_environment, step.runs_handler)


def _build_invocations_by_node(model: Model, locals_: LocalStateTable) -> list[list[Invoke]]:
    """Return the client calls that each node will make, numbered uniquely from 1."""
    numbered: list[list[Invoke]] = []
    number = 0
    for name in locals_.names:
        calls = []
        for operation in model.operations.get(name, ()):
            number += 1
            calls.append(Invoke(number, operation))
        numbered.append(calls)
    return numbered
