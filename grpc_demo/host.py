"""Runs one process on an asyncio event loop with the same semantics as the simulator.

Events are handled one at a time, to completion, and timers start when the handler ends. Changes to
durable fields are fsynced before the step's messages and replies are sent, in order. A message that
declares ``depends_on`` waits only for the changes to those fields.

Only output waits for the disk. Events handled during an fsync are batched into the next one (group
commit; Gray, Reuter, "Transaction Processing", 1993, §9.4).

A Raft leader thus persists entries before it sends them, so a write waits for two fsyncs in
sequence: the leader's, and then a follower's. After an I/O error the node stops, and never retries
the fsync.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from random import Random
from typing import Any, Protocol

from splitbrain._runtime.watchdog import Overrun, one_step, start_watchdog
from splitbrain.grpc_demo.clock import NodeClock
from splitbrain.grpc_demo.disk.deltas import is_changed
from splitbrain.grpc_demo.recording import Cut, Recorder
from splitbrain.grpc_demo.timers import PendingTimer, TimerSet
from splitbrain.protocols.api import NodeId
from splitbrain.protocols.client import Outcome
from splitbrain.protocols.message_dependencies import dependencies_of
from splitbrain.protocols.routing import can_handle_message
from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.step import (
    CancelTimer,
    Event,
    Fire,
    Invoke,
    Observe,
    Receive,
    Reply,
    Send,
    SetTimer,
    Start,
    durable_state,
    field_names,
    flatten_snapshot,
    recovered,
    snapshot,
    step,
)

Outgoing = Send | Reply | Callable[[], object]

STEPS_AT_ONCE = 256
"""Maximum number of events handled before yielding to the event loop for network I/O."""


class Storage(Protocol):
    """The storage interface used by `Host`; see :class:`splitbrain.grpc_demo.disk.store.Store`."""

    state: dict[str, Any]
    sequence: int

    @property
    def dirty(self) -> bool: ...
    @property
    def compaction_due(self) -> bool: ...
    def stage(self, fields: Mapping[str, Any]) -> bool: ...
    def take(self) -> list[bytes]: ...
    def sync(self, records: list[bytes]) -> None: ...
    def compact(self) -> None: ...


class Host:
    """Runs a new ``process`` instance after restoring its durable state from ``store``.

    ``transmit(dst, message)`` sends to a peer or client. ``failed(error)`` is called after the host
    has stopped because of a protocol bug or disk failure.
    """

    def __init__(
        self,
        process: Any,
        store: Storage,
        transmit: Callable[[NodeId, Any], None],
        *,
        failed: Callable[[BaseException], None],
        loop: asyncio.AbstractEventLoop | None = None,
        rng: Random | None = None,
        clock: NodeClock | None = None,
        recorder: Recorder | None = None,
    ) -> None:
        self.loop = loop or asyncio.get_running_loop()
        self.clock = clock or NodeClock(self.loop.time)
        self.store = store
        self.process = recovered(process, store.state)
        self.spec = spec_of(type(process))
        self.observers: list[Callable[[Any], None]] = []
        self.steps = self.unhandled = 0
        self.running = False
        self._transmit = transmit
        self._failed = failed
        self._rng = rng or Random()
        self._recorder = recorder
        self._chosen: list[int] = []  # the position of each option that this step has chosen
        self._draws: list[int] = []  # delays drawn for randomized timers
        self._timers = TimerSet(self.loop, self._enqueue)
        self._inbox: deque[Event | PendingTimer] = deque()
        self._woken = False  # whether a call of `_work` is scheduled
        self._durable = self._durable_values()  # as last staged in the store
        self.after_steps: list[Callable[[], None]] = []
        self.after_sync: list[Callable[[], None]] = []
        self._outbox: list[Outgoing] = []
        # Batches of output, each with the sequence number up to which the store must be synced.
        self._waiting: deque[tuple[int, list[Outgoing]]] = deque()
        # For the messages that declare `depends_on`:
        self._early: list[tuple[int, Send]] = []  # each with the sequence number that it waits for
        self._last_records: dict[str, int] = {}  # by field, the last record that changed it
        self._synced = store.sequence  # the last record that is durable
        self._examined = 0  # the number of outputs in `_outbox` that have to stay there for now
        self.syncing = False  # the disk is busy
        self._pool = ThreadPoolExecutor(1, "disk")
        self._calls: dict[int, asyncio.Future[Outcome]] = {}
        self._last_call = 0

    # -- input -----------------------------------------------------------------------------

    def start(self) -> None:
        """Start the process by delivering its Start event, on first boot or after recovery."""
        start_watchdog()  # detects handlers that never return
        self.running = True
        if self._recorder is not None:
            self._recorder.begin(self.process)
        self._enqueue(Start())

    def deliver(self, src: NodeId, message: Any) -> bool:
        """Queue an incoming message; drop it and return False if the process has no handler."""
        has_own_handler = type(message) in self.spec.handlers
        if not has_own_handler and not can_handle_message(self.process, message):
            self.unhandled += 1
            return False
        self._enqueue(Receive(src, message))
        return True

    def invoke(self, operation: Any, number: int | None = None) -> asyncio.Future[Outcome]:
        """Invoke a client operation and return a future for its outcome.

        ``number`` is the unique operation id; None allocates the next one.

        Raises:
            TypeError: If the process has no handler for the operation.
        """
        if type(operation) not in self.spec.operations:
            raise TypeError(
                f"{type(self.process).__name__} has no operation {type(operation).__name__}; "
                f"available operations: {self.spec.format_handled_types('operations')}"
            )
        number = self._last_call + 1 if number is None else number
        self._last_call = max(self._last_call, number)
        future: asyncio.Future[Outcome] = self.loop.create_future()
        self._calls[number] = future
        self._enqueue(Invoke(number, operation))
        return future

    def _enqueue(self, event: Event | PendingTimer) -> None:
        if self.running:
            self._inbox.append(event)
            if not self._woken:
                self._woken = True
                self.loop.call_soon(self._work)

    def record_cut(self, cut: Cut) -> None:
        """Note the node's new partition rules in its recording, if there is one."""
        if self._recorder is not None:
            self._recorder.cut(cut)

    def fields(self) -> dict[str, object]:
        """Return the current values of the process's state fields, by name.

        A field of a nested process is named ``<nested process>.<field>``.
        """
        state = flatten_snapshot(self.process, snapshot(self.process))
        return dict(zip(field_names(self.process), state, strict=True))

    # -- steps ----------------------------------------------------------------------------

    def _work(self) -> None:
        self._woken = False
        inbox = self._inbox
        try:
            for _ in range(STEPS_AT_ONCE):
                if not inbox or not self.running:
                    break
                event = inbox.popleft()
                if type(event) is not PendingTimer:
                    self._step(event)  # type: ignore[arg-type]
                elif self._timers.take(event):
                    self._step(Fire(event.timer))
            for callback in self.after_steps:
                callback()
            self._commit()
        except (Exception, Overrun, SystemExit) as error:
            self.fail(error)
        if inbox and not self._woken and self.running:
            self._woken = True
            self.loop.call_soon(self._work)

    @one_step
    def _step(self, event: Event) -> None:
        now_us = self.clock.now_us()
        effects = step(self.process, event, now_us=now_us, choose=self._choose)
        self.steps += 1
        for effect in effects:
            if isinstance(effect, Send | Reply):
                self._outbox.append(effect)
            elif isinstance(effect, SetTimer):
                after_us = self.clock.true_delay(self._draw_delay(effect.after))
                self._timers.set(effect.timer, after_us)
            elif isinstance(effect, CancelTimer):
                self._timers.cancel(effect.timer)
            elif isinstance(effect, Observe):
                for observer in self.observers:
                    observer(effect.observation)
        if self._recorder is not None:
            self._recorder.step(now_us, self._chosen, self._draws, event, effects)
        self._chosen.clear()
        self._draws.clear()

    def _choose(self, options: Any) -> Any:
        position = self._rng.randrange(len(options))
        self._chosen.append(position)
        return options[position]

    def _draw_delay(self, after: int | tuple[int, int]) -> int:
        if type(after) is int:
            return after
        self._draws.append(self._rng.randrange(after[0], after[1] + 1))  # type: ignore[index]
        return self._draws[-1]

    # -- persistence and output ------------------------------------------------------------

    def call_when_durable(self, call: Callable[[], object]) -> None:
        """Run the callback ``call`` once all state changes made so far have been fsynced."""
        self._outbox.append(call)

    def _durable_values(self) -> tuple[Any, ...]:
        process = self.process
        if self.spec.inner:
            return tuple(durable_state(process).values())
        return tuple(getattr(process, name) for name in self.spec.durable)

    def _commit(self) -> None:
        """Queue changes to durable fields for the next fsync.

        Messages and replies that do not have to wait for an fsync are sent immediately.
        """
        if self._recorder is not None:
            self._recorder.flush()
        if self.store.compaction_due and not self.store.dirty:
            # Compaction needs every staged record to be synced, so stage nothing until it is done.
            # New changes stay in the process meanwhile, and their output stays in the outbox.
            if not self.syncing:
                self._in_thread(self.store.sequence, self.store.compact)
            self._separate_early_messages()
            return
        values = self._durable_values()  # they are immutable, so a change replaces the object
        if any(new is not old for new, old in zip(values, self._durable)):  # noqa: B905 (same fields)
            self._durable = values
            self._stage_changes()
        if self.syncing or self.store.dirty:
            self._separate_early_messages()
        if self._outbox:
            self._waiting.append((self.store.sequence, self._outbox))
            self._outbox, self._examined = [], 0
        if self.syncing:
            return
        if self.store.dirty:
            self._in_thread(self.store.sequence, self.store.sync, self.store.take())
        else:
            self._release(self.store.sequence)

    def _stage_changes(self) -> None:
        self._examined = 0  # a message may have been waiting for these changes to be staged
        before = self.store.state
        self.store.stage(durable_state(self.process))
        for name, value in self.store.state.items():
            if is_changed(before.get(name), value):
                self._last_records[name] = self.store.sequence

    def _separate_early_messages(self) -> None:
        """Let the new messages that declare ``depends_on`` wait only for those fields."""
        outputs = self._outbox[self._examined :]
        del self._outbox[self._examined :]
        for output in outputs:
            if not isinstance(output, Send) or (needed := self._last_needed_record(output)) is None:
                self._outbox.append(output)
            elif needed > self._synced:
                self._early.append((needed, output))
            else:
                self._transmit(output.dst, output.message)
        self._examined = len(self._outbox)

    def _last_needed_record(self, send: Send) -> int | None:
        """Return the last record that changed a message's fields.

        Return None if the message declares none, or if a change is not staged yet.
        """
        fields = dependencies_of(self.process, send.message)
        if fields is None:
            return None
        current, staged = durable_state(self.process), self.store.state
        if any(is_changed(staged.get(name), current[name]) for name in fields):
            return None
        return max((self._last_records.get(name, 0) for name in fields), default=0)

    def _in_thread(self, upto: int, work: Callable[..., None], *args: Any) -> None:
        """Run ``work`` on the disk's thread. Once it ends, the records to ``upto`` are durable."""
        self.syncing = True
        if self._recorder is not None:
            self._recorder.sync_begins()
        done = self.loop.run_in_executor(self._pool, work, *args)
        done.add_done_callback(lambda f: self._on_synced(f, upto))

    def _on_synced(self, done: asyncio.Future[None], upto: int) -> None:
        self.syncing = False
        if self._recorder is not None:
            self._recorder.sync_ends()
        if done.cancelled() or not self.running:
            return
        error = done.exception()
        if error is not None:
            self.fail(error)
            return
        self._release(upto)
        for call in self.after_sync:
            call()
        self._work()

    def _release(self, upto: int) -> None:
        """Send the output that waits for no record after the sequence number ``upto``."""
        self._synced = upto
        if self._early:
            ready = [send for needed, send in self._early if needed <= upto]
            self._early = [(needed, send) for needed, send in self._early if needed > upto]
            for send in ready:
                self._transmit(send.dst, send.message)
        waiting = self._waiting
        while waiting and waiting[0][0] <= upto:
            for effect in waiting.popleft()[1]:
                if isinstance(effect, Send):
                    self._transmit(effect.dst, effect.message)
                elif isinstance(effect, Reply):
                    future = self._calls.pop(effect.id, None)
                    if future is not None and not future.done():
                        future.set_result(effect.outcome)
                else:
                    effect()

    # -- shutdown --------------------------------------------------------------------------

    def fail(self, error: BaseException) -> None:
        """Stop immediately, discarding pending output, and report ``error``."""
        if self.running:
            self.stop()
            self._failed(error)

    def stop(self) -> None:
        """Stop as in a crash: discard timers, queued events and output awaiting an fsync."""
        self.running = False
        self._timers.clear()
        self._inbox.clear()
        self._waiting.clear()
        self._early.clear()
        self._outbox.clear()
        for future in self._calls.values():
            future.cancel()
        self._calls.clear()

    def close(self) -> None:
        """Stop the process, wait for pending disk I/O and close the recording."""
        self.stop()
        self._pool.shutdown(wait=True)
        if self._recorder is not None:
            self._recorder.close()
