"""Single-step execution of a process, shared by all runtimes and useful in unit tests.

``step(process, event)`` runs one handler to completion and returns its effects in order. It also
enforces the API's rules: only declared fields, immutable values and hashable messages.

The functions of `process_state` are part of this module's interface.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, TypeVar, cast

from splitbrain.protocols import canonical
from splitbrain.protocols.api import Context, Delay, Inner, ProtocolError, message
from splitbrain.protocols.client import Outcome
from splitbrain.protocols.process_state import Snapshot as Snapshot
from splitbrain.protocols.process_state import (
    check_attributes_declared as check_attributes_declared,
)
from splitbrain.protocols.process_state import (
    check_new_values_immutable as check_new_values_immutable,
)
from splitbrain.protocols.process_state import durable_state as durable_state
from splitbrain.protocols.process_state import field_names as field_names
from splitbrain.protocols.process_state import flatten_snapshot as flatten_snapshot
from splitbrain.protocols.process_state import recovered as recovered
from splitbrain.protocols.process_state import restore as restore
from splitbrain.protocols.process_state import snapshot as snapshot
from splitbrain.protocols.process_state import state_digest as state_digest
from splitbrain.protocols.routing import find_inner_receiver, is_addressed_from_node_root
from splitbrain.protocols.spec import Spec, remember_parameters, spec_of
from splitbrain.protocols.values import NodeId, Signed, make_signed

T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class Start:
    """Event: the process boots or recovers from a crash, and its ``on_start`` runs."""


@message
class Receive:
    """Event: ``message`` arrives from node ``src``."""

    src: NodeId
    message: Any


@message
class Fire:
    """Event: ``timer`` fires."""

    timer: Any


@message
class Invoke:
    """Event: a client invokes ``operation``. The reply must carry the same ``id``."""

    id: int
    operation: Any


Event = Start | Receive | Fire | Invoke
"""An input to :func:`step`."""


@message
class Send:
    """Effect of ``ctx.send``: send ``message`` to node ``dst``."""

    dst: NodeId
    message: Any


@message
class SetTimer:
    """Effect of ``ctx.set_timer``: start ``timer``. ``after`` is a delay or a range, in µs."""

    timer: Any
    after: Any


@message
class CancelTimer:
    """Effect of ``ctx.cancel_timer``: cancel ``timer``."""

    timer: Any


@message
class Observe:
    """Effect of ``ctx.observe``: emit ``observation``."""

    observation: Any


@message
class Reply:
    """Effect of ``ctx.reply``: complete the operation ``id`` with ``outcome``."""

    id: int
    outcome: Outcome


Effect = Send | SetTimer | CancelTimer | Observe | Reply
"""An output of :func:`step`."""


def check_delay(after: Delay) -> None:
    """Raise ProtocolError unless ``after`` is a non-negative int or an ordered pair of them."""
    if type(after) is int:
        if after >= 0:
            return
    elif type(after) is tuple and len(after) == 2:
        low, high = after
        if type(low) is int and type(high) is int and 0 <= low <= high:
            return
    raise ProtocolError(
        f"timer delay {after!r}: give whole microseconds ≥ 0 (150 * MS), or a range (low, high)"
    )


_SENDABLE: dict[type, bool] = {}
_DEEP_CHECKS = canonical.DEEP_CHECKS


def validate_message[T](value: T) -> T:
    """Return ``value`` if it is an immutable message; otherwise raise ProtocolError."""
    cls = type(value)
    if cls not in _SENDABLE:
        if isinstance(value, type):
            name = value.__name__
            raise ProtocolError(
                f"expected a message instance, but {name} is a class: send {name}(…)"
            )
        if not canonical.is_value_class(cls):
            raise ProtocolError(f"{value!r} cannot be sent: declare its class with @message")
        if cls.__hash__ is None:
            raise ProtocolError(f"{value!r} cannot be sent: its class is unhashable")
        _SENDABLE[cls] = True
    if problem := _DEEP_CHECKS[cls](value):
        raise ProtocolError(f"{value!r} cannot be sent: {problem}")
    return value


def validate_value(value: object) -> None:
    """Raise ProtocolError unless a trace can hold a result, a timer or an observation."""
    if problem := _DEEP_CHECKS[type(value)](value):
        if isinstance(value, type):
            name = value.__name__
            raise ProtocolError(f"expected an instance, but {name} is a class: write {name}(…)")
        raise ProtocolError(f"{value!r} is no valid result, timer or observation: {problem}")


def require_outcome_type(outcome: object) -> None:
    """Raise ProtocolError unless ``outcome`` is an ``Outcome`` with an immutable value."""
    if not isinstance(outcome, Outcome):
        raise ProtocolError(
            f"reply() was given {outcome!r} instead of an Outcome: "
            f"write ok({outcome!r}), fail(reason) or info(reason)"
        )
    validate_value(outcome.value)


class Recording(Context):
    """A context that records effects in the list ``effects`` instead of applying them.

    Args:
        now_us: The time that ``now()`` returns.
        clock: Whether ``now()`` is allowed.
        choose: The implementation of ``choose()``. By default it takes the first option.
        nodes: The valid message destinations, or None to allow any.
        me: The node id that ``sign()`` uses.
    """

    __slots__ = ("_choose", "_clock", "_me", "_nodes", "_now_us", "effects")

    def __init__(
        self,
        *,
        now_us: int = 0,
        clock: bool = True,
        choose: Callable[[Sequence[Any]], Any] | None = None,
        nodes: Collection[NodeId] | None = None,
        me: NodeId | None = None,
    ) -> None:
        self.effects: list[Effect] = []
        self._me = me
        self._now_us = now_us
        self._clock = clock
        self._choose = choose
        self._nodes = nodes

    def send(self, dst: NodeId, message: object, /) -> None:
        validate_message(message)
        if self._nodes is not None and dst not in self._nodes:
            known = ", ".join(sorted(self._nodes)[:8])
            raise ProtocolError(f"message to unknown node {dst!r}; the nodes are {known}")
        self.effects.append(Send(dst, message))

    def reply(self, operation: int, outcome: Outcome, /) -> None:
        require_outcome_type(outcome)
        self.effects.append(Reply(operation, outcome))

    def set_timer(self, timer: object, /, after: Delay) -> None:
        check_delay(after)
        validate_value(timer)
        self.effects.append(SetTimer(timer, after))

    def cancel_timer(self, timer: object, /) -> None:
        self.effects.append(CancelTimer(timer))

    def choose(self, options: Sequence[T], /) -> T:
        if not options:
            raise ProtocolError(
                "choose() was given no options; pass a sequence with at least one element"
            )
        return options[0] if self._choose is None else cast(T, self._choose(options))

    def observe(self, observation: object, /) -> None:
        validate_value(observation)
        self.effects.append(Observe(observation))

    def sign(self, value: T, /) -> Signed[T]:
        return make_signed(self._me, value)

    def now(self) -> int:
        if not self._clock:
            raise ProtocolError("ctx.now() requires a process declared with @process(clock=True)")
        return self._now_us


class InnerContext(Context):
    """The context of an inner process, which wraps its messages and timers in ``Inner``.

    Observations go to the outer process's ``@on_observation`` handler if there is one, and
    otherwise to the outer context.
    """

    __slots__ = ("_part", "outer", "outer_ctx")

    def __init__(self, outer: Any, part: str, ctx: Context) -> None:
        self.outer, self._part, self.outer_ctx = outer, part, ctx

    def send(self, dst: NodeId, message: object, /) -> None:
        addressed = type(message) is Inner and is_addressed_from_node_root(message)
        self.outer_ctx.send(dst, message if addressed else Inner(self._part, message))

    @property
    def dotted_field_path(self) -> str:
        """The fields that lead from the node's process to this one, joined by dots."""
        outer = self.outer_ctx
        return (
            f"{outer.dotted_field_path}.{self._part}"
            if isinstance(outer, InnerContext)
            else self._part
        )

    def reply(self, operation: int, outcome: Outcome, /) -> None:
        self.outer_ctx.reply(operation, outcome)

    def set_timer(self, timer: object, /, after: Delay) -> None:
        self.outer_ctx.set_timer(Inner(self._part, timer), after)

    def cancel_timer(self, timer: object, /) -> None:
        self.outer_ctx.cancel_timer(Inner(self._part, timer))

    def choose(self, options: Sequence[T], /) -> T:
        return self.outer_ctx.choose(options)

    def observe(self, observation: object, /) -> None:
        handler = spec_of(type(self.outer)).observations.get(type(observation))
        if handler is None:
            self.outer_ctx.observe(observation)
        else:
            handler(self.outer, self.outer_ctx, observation)

    def sign(self, value: T, /) -> Signed[T]:
        return self.outer_ctx.sign(value)

    def now(self) -> int:
        return self.outer_ctx.now()


def inner_context(outer: Any, part: str, ctx: Context) -> Context:
    """Return the context to pass when calling a method of an inner process.

    Args:
        outer: The outer process, usually ``self``.
        part: The name of the field that holds the inner process.
        ctx: The outer handler's context.
    """
    return InnerContext(outer, part, ctx)


def dispatch(process: Any, event: Event, ctx: Context) -> None:
    """Run the handler of ``event``. Raises ProtocolError if there is none."""
    spec = spec_of(type(process))
    kind = type(event)
    if kind is Receive:
        value = event.message  # type: ignore[union-attr]
        src = event.src  # type: ignore[union-attr]
        handler = spec.handlers.get(type(value))
        if handler is None or type(value) is Inner:
            part, value = find_inner_receiver(process, src, value)
            if part is not None:
                return _dispatch_to_inner_process(process, part, Receive(src, value), ctx)
            handler = _find_handler(spec, spec.handlers, value, "message", "on")
        handler(process, ctx, src, value)
    elif kind is Fire:
        value = event.timer  # type: ignore[union-attr]
        if type(value) is Inner:
            return _dispatch_to_inner_process(process, value.part, Fire(value.value), ctx)
        _find_handler(spec, spec.timers, value, "timer", "on_timer")(process, ctx, value)
    elif kind is Start:
        remember_parameters(process)
        start = getattr(process, "on_start", None)
        if start is not None:
            start(ctx)
        for part in spec.inner:
            _dispatch_to_inner_process(process, part, event, ctx)
    else:
        value = event.operation  # type: ignore[union-attr]
        handler = _find_handler(spec, spec.operations, value, "operation", "on_operation")
        handler(process, ctx, event.id, value)  # type: ignore[union-attr]


def _dispatch_to_inner_process(outer: Any, part: str, event: Event, ctx: Context) -> None:
    if part not in spec_of(type(outer)).inner:
        raise ProtocolError(f"{type(outer).__name__} has no inner process {part!r}")
    dispatch(getattr(outer, part), event, InnerContext(outer, part, ctx))


def _find_handler(
    spec: Spec,
    table: Mapping[type, Callable[..., None]],
    value: object,
    event_kind: str,
    decorator: str,
) -> Callable[..., None]:
    # A class that is created at run time names the class whose handler it shares.
    handler = table.get(type(value)) or table.get(getattr(value, "_handled_as", type(value)))
    if handler is None:
        handled = ", ".join(sorted(t.__name__ for t in table)) or "none"
        raise ProtocolError(
            f"{spec.cls.__name__} has no handler for the {event_kind} {value!r}; "
            f"it handles: {handled}. "
            f"Mark a method with @{decorator}({type(value).__name__})"
        )
    return handler


def step(
    process: Any,
    event: Event,
    *,
    now_us: int = 0,
    choose: Callable[[Sequence[Any]], Any] | None = None,
    nodes: Collection[NodeId] | None = None,
) -> tuple[Effect, ...]:
    """Deliver one event to a process, update its fields in place and return its effects.

    Use this to unit-test handlers without a simulator::

        node = Replica(me="n1", peers=("n2", "n3"))
        assert step(node, Invoke(1, Add("x"))) == (Reply(1, ok()),)
        assert node.items == {"x"}

    Args:
        process: An instance of a ``@process`` class.
        event: A :class:`Start`, :class:`Receive`, :class:`Fire` or :class:`Invoke`.
        now_us: The time that ``ctx.now()`` returns.
        choose: The implementation of ``ctx.choose``. By default it takes the first option.
        nodes: The valid message destinations, or None to allow any.

    Returns:
        The :class:`Send`, :class:`SetTimer`, :class:`CancelTimer`, :class:`Observe` and
        :class:`Reply` effects, in the order in which the handler produced them.

    Raises:
        ProtocolError: If the event has no handler or the handler misuses the API. The process must
            not be used afterwards.
    """
    if not isinstance(event, Event):
        raise ProtocolError(
            "expected an event: Start(), Receive(src, message), Fire(timer) or "
            f"Invoke(id, operation); got {event!r}"
        )
    spec: Spec = getattr(process, "__splitbrain__", None) or spec_of(type(process))
    me = getattr(process, "me", None)
    ctx = Recording(now_us=now_us, clock=spec.clock, choose=choose, nodes=nodes, me=me)
    dispatch_and_validate(process, event, ctx)
    return tuple(ctx.effects)


def dispatch_and_validate(process: Any, event: Event, ctx: Context) -> None:
    """Run the handler of ``event``, and raise ProtocolError if it leaves an illegal state."""
    spec: Spec = getattr(process, "__splitbrain__", None) or spec_of(type(process))
    try:
        if spec.inner:
            before = snapshot(process)
            dispatch(process, event, ctx)
            check_attributes_declared(process)
            check_new_values_immutable(process, before, snapshot(process))
        else:
            _step_without_inner_processes(spec, process, event, ctx)
    except ProtocolError as error:
        raise ProtocolError(f"{error} (in {type(process).__name__}, at {event!r})") from error


def _step_without_inner_processes(spec: Spec, process: Any, event: Event, ctx: Context) -> None:
    """Run a step of a process that has no inner processes (the fast path)."""
    before = spec.read_fields(process)
    handler = None
    if type(event) is Receive:
        handler = spec.handlers.get(type(event.message))
    if handler is None:
        dispatch(process, event, ctx)
    else:
        handler(process, ctx, event.src, event.message)  # type: ignore[union-attr]
    if not spec.is_attribute_count_as_declared(process):
        check_attributes_declared(process)
    after = spec.read_fields(process)
    for was, now in zip(before, after):  # noqa: B905 (both have one value per field)
        if was is not now and type(now) not in canonical.LEAVES:
            check_new_values_immutable(process, before, after)
            break
