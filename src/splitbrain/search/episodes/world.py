"""A small cluster in which nothing happens unless a move says so, and which is cheap to save.

Every message between servers is held back until a move delivers it, and moves are so close together
that hardly any timer is due. So there are no idle heartbeats. Otherwise the world does what the
simulator would do under the scenario that `script` writes: it keeps the same time, and takes each
random delay and choice from the same stream.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from heapq import heappop, heappush
from typing import Any, NamedTuple, TypeVar

from splitbrain.protocols.api import Context, Delay
from splitbrain.protocols.client import Outcome, info
from splitbrain.protocols.clients.timers import RequestTimeout, RetryDue
from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.step import (
    Effect,
    Event,
    Fire,
    Invoke,
    Observe,
    Receive,
    Reply,
    Snapshot,
    Start,
    durable_state,
    restore,
    snapshot,
)
from splitbrain.protocols.values import NodeId, Signed, make_signed
from splitbrain.scenarios.traffic.client_processes import Directions, client_process
from splitbrain.scenarios.traffic.declared_callers import is_caller
from splitbrain.search.episodes.callers import ENDED, CallerState, next_yield
from splitbrain.search.episodes.monitor import Host, Monitor, Violation
from splitbrain.search.episodes.moves import (
    Delivery,
    Invocation,
    Move,
    Restart,
    Resumption,
    Retry,
    Sent,
    Timeout,
)
from splitbrain.search.episodes.stage import Stage
from splitbrain.sim.cluster import OperationRecord
from splitbrain.sim.explore.processes import Processes
from splitbrain.sim.explore.steps import Envelope, Step
from splitbrain.sim.faults.moves import LATENCY_US, MOVE_US
from splitbrain.sim.rng import Streams

T = TypeVar("T")

_NEVER_US = 1 << 62
_MAX_STEPS_PER_MOVE = 2_000
_MAX_OPERATIONS = 100  # only a caller that loops makes so many

Observer = Callable[[int, Event, Snapshot, Snapshot], None]
"""Receives a server's index, an event that has changed it, and its state before and after."""


class Runaway(Exception):
    """The steps that need no move, such as those of a timer without delay, did not end."""


class Path(NamedTuple):
    """The moves of an execution as a linked list, which ends with the latest."""

    earlier: Path | None
    move: Move


class Outside(NamedTuple):
    """What the clients and callers have been told to do, and how far they have come.

    Attributes:
        invocations: The moves of that type so far.
        clients: The client of each move that was a command.
        directions: The server to which a command is sent, by the id of its operation.
        unheard: The clients whose next message will be lost.
    """

    invocations: tuple[Invocation, ...] = ()
    clients: Mapping[Invocation, NodeId] = {}
    directions: Mapping[int, NodeId] = {}
    unheard: frozenset[NodeId] = frozenset()
    n_lost_answers: int = 0
    callers: tuple[CallerState, ...] = ()


class Saved(NamedTuple):
    """A state of the world. Nothing in it is ever modified."""

    states: tuple[Snapshot, ...]
    timers: tuple[dict[Any, int], ...]
    n_draws: tuple[int, ...]
    pending: tuple[Sent, ...]
    delivered: tuple[Sent, ...]
    operations: tuple[OperationRecord, ...]
    outside: Outside
    path: Path | None
    now_us: int
    monitor: Any


class World(Context):
    """The nodes, their timers and their messages. It is also the ``ctx`` of their handlers.

    Args:
        holds_own_messages: Whether a server's messages to itself wait for a move too.
        is_on_time: Whether a timeout waits until its timer is due, instead of firing it early.

    Attributes:
        states: Each node's state, by its index in ``slots``. The servers come first.
        timers: For each node, the time at which each of its timers is due. A step replaces the
            dictionary, so that saved states can share it.
        pending: The messages that are held back, in the order in which they were sent.
        delivered: Those that have arrived, and of which a copy may still come.
        n_steps: The steps of all executions so far.
    """

    def __init__(self, stage: Stage, *, holds_own_messages: bool, is_on_time: bool = False) -> None:
        self.stage, self.holds_own_messages, self.is_on_time = stage, holds_own_messages, is_on_time
        scenario = stage.scenario
        self.servers = scenario.nodes
        self._names = (*self.servers, *stage.clients)
        self.slots = {name: slot for slot, name in enumerate(self._names)}
        self._directions = Directions()
        self.processes = Processes(self._new_processes(), validates=False)
        self.states = [snapshot(process) for process in self.processes.live]
        self.timers: list[dict[Any, int]] = [{} for _ in self._names]
        self.pending: list[Sent] = []
        self.delivered: list[Sent] = []
        self.operations: list[OperationRecord] = []
        self.outside = Outside()
        self.path: Path | None = None
        self.now_us = self.n_steps = 0
        self.observer: Observer | None = None
        streams = Streams(stage.seed)
        self._streams = [streams.for_node(name) for name in self._names]
        self._draws: list[list[float]] = [[] for _ in self._names]
        self._n_draws = [0] * len(self._names)
        self._first_due_us = _NEVER_US  # no timer is due earlier
        self._in_transit: list[tuple[int, int, NodeId, NodeId, Any]] = []  # a heap
        self._n_in_transit = 0
        self._slot = 0
        self._sends_left: int | None = None  # in a step that a crash cuts short
        self._effects: list[Effect] = []  # the replies and observations of the current step
        live = zip(self.servers, self.processes.live, strict=False)
        hosts = [Host(name, process, self.now) for name, process in live]
        self.monitor = Monitor(stage, hosts, self.operations, self.messages)
        self._earlier: list[Any] = []  # for each server, a process for its state before a step

    def _new_processes(self) -> list[Any]:
        scenario = self.stage.scenario
        processes = [*map(scenario.maker(), self.servers)]
        for name in self.stage.clients:
            assert scenario.traffic is not None
            kinds, traffic = scenario.kinds, replace(scenario.traffic, pinned=False)
            processes.append(
                client_process(kinds.client, traffic, name, kinds.servers, self._directions)
            )
        return processes

    def boot(self) -> None:
        """Start the nodes."""
        for slot in range(len(self._names)):
            self._run_handler(slot, Start())
        servers = range(len(self.servers))
        self._earlier = [self.processes.copy_in_state(slot, self.states[slot]) for slot in servers]
        self.monitor.check_boot()
        self._run_until(MOVE_US)

    def save(self) -> Saved:
        """Return the state between two moves."""
        return Saved(
            tuple(self.states),
            tuple(self.timers),
            tuple(self._n_draws),
            tuple(self.pending),
            tuple(self.delivered),
            tuple(self.operations),
            self.outside,
            self.path,
            self.now_us,
            self.monitor.save(),
        )

    def load(self, saved: Saved) -> None:
        """Return to a saved state."""
        self.states, self.timers = list(saved.states), list(saved.timers)
        self.pending, self.delivered = list(saved.pending), list(saved.delivered)
        self.operations[:] = saved.operations  # the monitor has this list
        self._n_draws, self.path, self.now_us = list(saved.n_draws), saved.path, saved.now_us
        self._set_outside(saved.outside)
        self._first_due_us = 0
        self._in_transit.clear()
        self.monitor.load(saved.monitor)
        for slot in range(len(self.servers)):  # invariants read the processes
            self.processes.restore(slot, self.states[slot])

    def moves(self) -> list[Move]:
        """Return the moves that led to the current state."""
        moves, path = [], self.path
        while path is not None:
            moves.append(path.move)
            path = path.earlier
        return moves[::-1]

    def messages(self) -> list[Sent | Envelope]:
        """Return the messages that are held back or on their way."""
        return [*self.pending, *(Envelope(*entry[2:]) for entry in self._in_transit)]

    def can_retry(self, invocation: Invocation) -> bool:
        """Return whether a move's client is waiting to send its command again."""
        client = self.outside.clients.get(invocation)
        return client is not None and retry_timer(self.timers[self.slots[client]]) is not None

    def resumption_us(self, invocation: Invocation) -> int | None:
        """Return when the caller that a move has started goes on, or None if it is not due."""
        return next((one.due_us for one in self.outside.callers if one.start is invocation), None)

    def _set_outside(self, outside: Outside) -> None:
        self.outside = outside
        self._directions.servers.clear()  # the clients have this dictionary
        self._directions.servers.update(outside.directions)

    # -- moves --------------------------------------------------------------------------------

    def play(self, move: Move, sent: Sent | None = None) -> None:
        """Make a move, and take the steps that follow from it without another.

        In a replay, ``sent`` is the message that stands for the one that a delivery names.

        Raises:
            Violation: If an invariant fails, or a handler or a caller raises.
        """
        self.path = Path(self.path, move)
        next_move_us = self.now_us + MOVE_US
        match move:
            case Delivery():
                self._deliver(sent or move.sent, move.escape)
            case Timeout() if self.is_on_time:
                due_us = self.timers[self.slots[move.node]][move.timer]
                next_move_us = _move_after(due_us) + MOVE_US
            case Timeout():
                self._fire(self.slots[move.node], move.timer)
            case Restart():
                self._restart(self.slots[move.node])
            case Invocation():
                self._invoke(move)
            case Retry():
                slot = self.slots[self.outside.clients[move.invocation]]
                self._fire(slot, retry_timer(self.timers[slot]))
            case Resumption():
                next_move_us = _move_after(self.resumption_us(move.invocation) or self.now_us)
        self._run_until(next_move_us)

    def wait_until(self, at_us: int) -> None:
        """Let time pass, and the timers fire that are due meanwhile."""
        self._run_until(at_us)

    def _deliver(self, sent: Sent, escape: int | None) -> None:
        pending = self.pending
        for index in range(len(pending) - 1, -1, -1):  # most deliveries are of recent messages
            if pending[index] is sent:
                self.delivered.append(pending.pop(index))
                break
        slot = self.slots[sent.dst]
        self._sends_left = escape
        try:
            self._step(slot, Receive(sent.src, sent.message))
        finally:
            self._sends_left = None
        if escape is not None:
            self._restart(slot)

    def _fire(self, slot: int, timer: Any) -> None:
        self._slot = slot
        self.cancel_timer(timer)
        self._step(slot, Fire(timer))

    def _restart(self, slot: int) -> None:
        node = self._names[slot]
        stored = durable_state(self.processes.live[slot])
        self.states[slot] = snapshot(self.processes.recovered(slot, stored))
        self.timers[slot] = {}
        for index, record in enumerate(self.operations):
            if record.node == node and record.outcome is None:
                self.operations[index] = replace(record, crashed=True)
                self._tell_caller(index, info(f"{node} crashed"))
        self.monitor.check_crash(node)
        self._step(slot, Start())

    def _invoke(self, move: Invocation) -> None:
        operation = move.call.operation
        self.outside = self.outside._replace(invocations=(*self.outside.invocations, move))
        if is_caller(type(operation)):
            self.outside = self.outside._replace(callers=(*self.outside.callers, CallerState(move)))
            self._resume_caller(len(self.outside.callers) - 1)
        elif move.call.entry is None:
            self._call(self._engage_client(move), operation)
        else:
            assert move.node is not None
            self._call(move.node, operation)

    def _call(self, node: NodeId, operation: Any) -> None:
        number = len(self.operations)
        self.operations.append(OperationRecord(number, node, operation, self.now_us))
        self._step(self.slots[node], Invoke(number, operation))

    # -- clients and callers ------------------------------------------------------------------

    def _engage_client(self, move: Invocation) -> NodeId:
        """Return the next unused client, and prepare it for a command."""
        outside = self.outside
        client = self.stage.clients[len(outside.clients)]
        outside = outside._replace(clients={**outside.clients, move: client})
        if move.node is not None:
            directions = {**outside.directions, len(self.operations): move.node}
            outside = outside._replace(directions=directions)
        if move.loses_answer:
            outside = outside._replace(unheard=outside.unheard | {client})
        self._set_outside(outside)
        return client

    def _lose_answer(self, client: NodeId) -> None:
        unheard, n_lost = self.outside.unheard - {client}, self.outside.n_lost_answers + 1
        self.outside = self.outside._replace(unheard=unheard, n_lost_answers=n_lost)

    def _set_caller(self, index: int, caller: CallerState) -> None:
        callers = self.outside.callers
        self.outside = self.outside._replace(
            callers=(*callers[:index], caller, *callers[index + 1 :])
        )
        if caller.due_us is not None:
            self._first_due_us = min(self._first_due_us, caller.due_us)

    def _tell_caller(self, operation: int, outcome: Outcome) -> None:
        for index, caller in enumerate(self.outside.callers):
            if caller.awaited == operation:
                self._set_caller(index, caller.thinking(outcome, self.now_us))

    def _resume_caller(self, index: int) -> None:
        """Run a caller until its next ``yield``, and do what that asks for."""
        self.n_steps += 1
        caller = self.outside.callers[index]._replace(due_us=None)
        try:
            wanted = next_yield(caller)
        except AssertionError as error:
            raise Violation(self.monitor.callers_check) from error
        except Exception as error:
            raise Violation(None) from error
        if wanted is ENDED:
            self._set_caller(index, caller)
        elif type(wanted) is int and wanted >= 0:
            self._set_caller(index, caller.pausing(self.now_us + wanted))
        elif len(self.operations) >= _MAX_OPERATIONS:
            raise Runaway
        else:
            self._set_caller(index, caller.calling(len(self.operations)))
            self._call(*self._addressed(wanted, caller.start.node))

    def _addressed(self, wanted: Any, home: NodeId | None) -> tuple[NodeId, Any]:
        """Return the node and the operation for which a caller at ``home`` has asked."""
        node, operation = wanted if type(wanted) is tuple and len(wanted) == 2 else (None, wanted)
        live = zip(self.servers, self.processes.live, strict=False)
        able = [name for name, one in live if type(operation) in spec_of(type(one)).operations]
        if node is None and able:
            node = home if home in able else able[self.servers.index(home) % len(able)]
        if node not in able:
            raise Violation(None)  # the simulator says what is wrong with it
        return node, operation

    # -- steps --------------------------------------------------------------------------------

    def _run_until(self, end_us: int) -> None:
        """Deliver the messages that are not held back, and fire the timers that are due."""
        in_transit, last_step = self._in_transit, self.n_steps + _MAX_STEPS_PER_MOVE
        while in_transit or self._first_due_us < end_us:
            if self.n_steps > last_step:
                raise Runaway
            if in_transit and in_transit[0][0] <= self._first_due_us:
                self.now_us, _, src, dst, message = heappop(in_transit)
                self._step(self.slots[dst], Receive(src, message))
                if self.now_us >= end_us:  # a client is asking one server after another
                    end_us = _move_after(self.now_us)
            else:
                self._fire_if_due()
        self.now_us = max(self.now_us, end_us)

    def _fire_if_due(self) -> None:
        """Run a timer or a caller that is due at ``_first_due_us``, or else correct that time."""
        earliest_us = _NEVER_US
        for slot, timers in enumerate(self.timers):
            for timer, due_us in timers.items():
                if due_us <= self._first_due_us:
                    self.now_us = max(self.now_us, due_us)
                    return self._fire(slot, timer)
                earliest_us = min(earliest_us, due_us)
        for index, caller in enumerate(self.outside.callers):
            if caller.due_us is not None:
                if caller.due_us <= self._first_due_us:
                    self.now_us = max(self.now_us, caller.due_us)
                    return self._resume_caller(index)
                earliest_us = min(earliest_us, caller.due_us)
        self._first_due_us = earliest_us

    def _run_handler(self, slot: int, event: Event) -> None:
        self.n_steps += 1
        self._slot, self._effects = slot, []
        try:
            self.states[slot] = self.processes.step(slot, self.states[slot], event, self)
        except Exception as error:
            raise Violation(None) from error

    def _step(self, slot: int, event: Event) -> None:
        before = self.states[slot]
        self._run_handler(slot, event)
        after = self.states[slot]
        has_changed = slot < len(self.servers) and (after != before or type(event) is Start)
        may_differ = self.monitor.reads_messages or (has_changed and self.monitor.reads_state)
        if self._effects or type(event) is Invoke or may_differ:
            earlier = process = None
            if slot < len(self.servers):
                earlier, process = self._earlier[slot], self.processes.live[slot]
                restore(earlier, before)
            node, effects = self._names[slot], tuple(self._effects)
            self.monitor.check_step(Step("", node, event, effects, before=earlier, after=process))
        if has_changed and self.observer is not None:
            self.observer(slot, event, before, after)

    def _is_cut_off(self) -> bool:
        """Count a message or a reply, and return whether a crash within the step precedes it."""
        if self._sends_left is None:
            return False
        self._sends_left -= 1
        return self._sends_left < 0

    def _draw(self) -> float:
        """Return the next number of the node's random stream in this execution."""
        slot = self._slot
        draws, position = self._draws[slot], self._n_draws[slot]
        if position == len(draws):
            draws.append(self._streams[slot].random())
        self._n_draws[slot] += 1
        return draws[position]

    # -- the handlers' context ----------------------------------------------------------------

    def send(self, dst: NodeId, message: object, /) -> None:
        if self._is_cut_off():
            return
        src, n_servers = self._names[self._slot], len(self.servers)
        is_between_servers = self._slot < n_servers and self.slots[dst] < n_servers
        if is_between_servers and (src != dst or self.holds_own_messages):
            number = len(self.pending) + len(self.delivered)
            cause = None if self.path is None else self.path.move
            self.pending.append(Sent(number, cause, src, dst, message))
            return
        if dst in self.outside.unheard:
            self._lose_answer(dst)
            return
        self._n_in_transit += 1
        due_us = self.now_us if src == dst else self.now_us + LATENCY_US
        heappush(self._in_transit, (due_us, self._n_in_transit, src, dst, message))

    def reply(self, operation: int, outcome: Outcome, /) -> None:
        record = self.operations[operation]
        if not self._is_cut_off() and record.outcome is None:
            self.operations[operation] = OperationRecord(
                operation, record.node, record.call, record.invoked_us, self.now_us, outcome
            )
            self._effects.append(Reply(operation, outcome))
            self._tell_caller(operation, outcome)

    def set_timer(self, timer: object, /, after: Delay) -> None:
        if isinstance(after, tuple):
            low, high = after
            after = low + int(self._draw() * (high - low + 1))
        due_us = self.now_us + after
        self.timers[self._slot] = {**self.timers[self._slot], timer: due_us}
        self._first_due_us = min(self._first_due_us, due_us)

    def cancel_timer(self, timer: object, /) -> None:
        if timer in self.timers[self._slot]:
            self.timers[self._slot] = remaining = self.timers[self._slot].copy()
            del remaining[timer]

    def choose(self, options: Sequence[T], /) -> T:
        return options[int(self._draw() * len(options))]

    def observe(self, observation: object, /) -> None:
        self._effects.append(Observe(observation))

    def sign(self, value: T, /) -> Signed[T]:
        return make_signed(self._names[self._slot], value)

    def now(self) -> int:
        return self.now_us


def retry_timer(timers: Iterable[Any]) -> Any:
    """Return the one of a client's timers on which it tries again, or None."""
    return next((one for one in timers if isinstance(one, RequestTimeout | RetryDue)), None)


def _move_after(at_us: int) -> int:
    return at_us + MOVE_US - at_us % MOVE_US
