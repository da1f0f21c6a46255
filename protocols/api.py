"""The API for writing protocols.

A process is a class with declared fields and event handlers. Fields hold immutable values, and
handlers have side effects only through their :class:`Context`. The same class therefore runs in the
simulator, the model checker, a unit test or on a real network. See :func:`process` for an example
and the rules.
"""

from __future__ import annotations

import dataclasses
from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from typing import Any, Literal, TypeVar, dataclass_transform, overload

from splitbrain.protocols.assumptions import assumes
from splitbrain.protocols.client import Outcome
from splitbrain.protocols.contract import contract
from splitbrain.protocols.spec import FieldDeclaration, ProtocolError, make_process_class
from splitbrain.protocols.value_class import value_class
from splitbrain.protocols.values import MINUTE, MS, SECOND, US, Log, Map, NodeId, Signed, in_order

__all__ = [
    "MINUTE",
    "MS",
    "SECOND",
    "US",
    "Context",
    "Delay",
    "Inner",
    "Log",
    "Map",
    "NodeId",
    "ProtocolError",
    "Signed",
    "assumes",
    "contract",
    "durable",
    "in_order",
    "inner",
    "message",
    "observation",
    "on",
    "on_observation",
    "on_operation",
    "on_timer",
    "operation",
    "process",
    "timer",
    "volatile",
]

T = TypeVar("T")
C = TypeVar("C", bound=type)
F = TypeVar("F", bound=Callable[..., None])

Delay = int | tuple[int, int]
"""A delay in microseconds, or an inclusive range ``(low, high)`` to draw the delay from."""
DEPENDS_ON = "__depends_on__"
"""The class attribute in which :func:`message` keeps its argument ``depends_on``."""


class Context(ABC):
    """The interface through which a handler sends messages, sets timers and replies to clients.

    Every handler receives a context as its ``ctx`` argument. Sends, timers and replies take effect
    after the handler returns, in the order of the calls. Do not keep a context beyond the handler
    call.
    """

    __slots__ = ()

    @abstractmethod
    def send(self, dst: NodeId, message: object, /) -> None:
        """Send a message to a node.

        The network may drop, delay, duplicate or reorder it; the sender is not notified.

        Args:
            dst: The destination node.
            message: An instance of a :func:`message` class. The destination needs an :func:`on`
                handler for that class.

        Raises:
            ProtocolError: If ``dst`` does not exist, or ``message`` is not a hashable instance of a
                message class.
        """

    @abstractmethod
    def reply(self, operation: int, outcome: Outcome, /) -> None:
        """Complete a client operation that was invoked at this node.

        To reply in a later step, for example once a quorum has responded, keep the id in a field.

        Args:
            operation: The id that was passed to the :func:`on_operation` handler.
            outcome: ``ok(value)``, ``fail(reason)`` or ``info(reason)``.

        Raises:
            ProtocolError: If ``outcome`` is not an ``Outcome``.
        """

    @abstractmethod
    def set_timer(self, timer: object, /, after: Delay) -> None:
        """Start a one-shot timer, replacing any pending timer that is equal to it.

        For a periodic timer, set it again in its handler. A crash cancels all of a node's timers,
        so start periodic timers in ``on_start``.

        Args:
            timer: An instance of a :func:`timer` class, to be passed to its :func:`on_timer`
                handler.
            after: The delay in integer microseconds of the node's clock, such as ``150 * MS``, or
                an inclusive range ``(low, high)`` for a randomized delay.

        Raises:
            ProtocolError: If the delay is negative or not an integer, or the range is empty.
        """

    @abstractmethod
    def cancel_timer(self, timer: object, /) -> None:
        """Cancel the pending timer that equals ``timer``. Do nothing if there is none."""

    @abstractmethod
    def choose(self, options: Sequence[T], /) -> T:
        """Return one of ``options``, chosen nondeterministically.

        Use this instead of the ``random`` module. The simulator draws from a seeded RNG, and the
        model checker tries every option.

        Args:
            options: A sequence in a deterministic order. Sort a set with ``in_order`` first.

        Raises:
            ProtocolError: If ``options`` is empty.
        """

    @abstractmethod
    def observe(self, observation: object, /) -> None:
        """Emit an observation, such as a decision or a suspicion, for checks and plots.

        Other nodes do not see observations. If this is an :func:`inner` process, and its outer
        process has a matching :func:`on_observation` handler, the observation goes to that handler
        instead of the checks and plots.

        Args:
            observation: An instance of an :func:`observation` class.
        """

    def sign(self, value: T, /) -> Signed[T]:
        """Sign ``value`` as this node, with an ideal signature that no other node can forge.

        Returns:
            A ``Signed`` whose ``by`` is the process's ``me`` parameter.
        """
        raise NotImplementedError(f"{type(self).__name__} does not implement sign()")

    @abstractmethod
    def now(self) -> int:
        """Return the node's local time in microseconds, which is subject to clock skew and jumps.

        Raises:
            ProtocolError: If the process was not declared with ``@process(clock=True)``.
        """


@overload
def message[C: type](cls: C) -> C: ...
@overload
def message(*, depends_on: Sequence[str] | None = None) -> Callable[[C], C]: ...
@dataclass_transform(frozen_default=True)
def message(cls: Any = None, *, depends_on: Sequence[str] | None = None) -> Any:
    """Declare a message class, to send with ``ctx.send`` and handle with :func:`on`.

    The class becomes a frozen, hashable dataclass with slots. Its fields must hold immutable values
    (see :func:`process`). Such a class can also serve as a record in a process's state::

        @message
        class Replicate:
            key: str
            version: int = 0

    A message normally leaves once all of its sender's earlier writes are durable. With
    ``depends_on`` it waits only for some of them, like a heartbeat from a thread of its own::

        @message(depends_on=("term",))
        class Alive:
            term: int

    Such a message may overtake earlier ones, and may arrive although a crash has undone the step
    that sent it. It is safe only if it reveals nothing about the other durable fields.

    A simulation checks the names only once the sender's disk has a latency, so test the
    declaration with a slow disk. The model checker refuses it if crashes or FIFO links are enabled.

    Args:
        cls: The class, when the decorator is used without arguments.
        depends_on: The names of the sender's :func:`durable` fields whose pending writes the
            message waits for. With ``()`` it never waits. A subclass does not inherit them.

    Raises:
        TypeError: If ``depends_on`` is not a tuple or list of names.
    """
    if depends_on is not None and not (
        isinstance(depends_on, tuple | list) and all(isinstance(one, str) for one in depends_on)
    ):
        raise TypeError(
            f"depends_on {depends_on!r} is invalid, expected: a tuple of the names of durable "
            'fields, such as ("term",)'
        )

    def declare(decorated: C) -> C:
        made = value_class(decorated)
        if depends_on is not None:
            setattr(made, DEPENDS_ON, tuple(depends_on))
        return made

    return declare if cls is None else declare(cls)


@dataclass_transform(frozen_default=True)
def timer[C: type](cls: C) -> C:
    """Declare a timer class, to start with ``ctx.set_timer`` and handle with :func:`on_timer`.

    The class becomes a frozen dataclass. Timers are identified by value: ``Retry("n2")`` and
    ``Retry("n3")`` run independently, and setting ``Retry("n2")`` again restarts that timer.
    """
    return value_class(cls)


@dataclass_transform(frozen_default=True)
def operation[C: type](cls: C) -> C:
    """Declare a client operation class, to handle with :func:`on_operation`.

    The class becomes a frozen dataclass. A scenario's workload invokes it by class name, with its
    fields under ``with``::

        workload:
          - {at: 100ms, node: n1, invoke: Write, with: {key: x, value: a}}
    """
    return value_class(cls)


@dataclass_transform(frozen_default=True)
def observation[C: type](cls: C) -> C:
    """Declare an observation class: an event that a process emits with ``ctx.observe``.

    The class becomes a frozen dataclass. Built-in checks match observations by class name, and
    reports quote the first paragraph of the class's docstring.
    """
    return value_class(cls)


def durable[T](default: T, *, init: Literal[False] = False) -> T:
    """Declare a state field that survives crashes.

    When a handler assigns it, the value reaches stable storage (fsync) before any of that handler's
    messages is sent, unless a :func:`message` declares that it does not depend on the field::

        term: int = durable(0)

    Args:
        default: The value at first boot. It must be immutable.
        init: For type checkers only: state fields are not constructor parameters.
    """
    return FieldDeclaration("durable", default)  # type: ignore[return-value]


def volatile[T](default: T, *, init: Literal[False] = False) -> T:
    """Declare a state field that a crash resets to its default.

    For example::

        votes: int = volatile(0)

    Args:
        default: The value at boot and after every crash. It must be immutable.
        init: For type checkers only: state fields are not constructor parameters.
    """
    return FieldDeclaration("volatile", default)  # type: ignore[return-value]


def inner[T](make: Callable[[Any], T], *, init: Literal[False] = False) -> T:
    """Declare a field that embeds another process, such as a failure detector.

    The inner process starts after the outer one and crashes with it.

    A message that it sends goes to its counterpart: the inner process in the same field of the
    destination node. If the destination has no such field, the message goes to whichever process
    there has a handler for it.

    The outer process can handle the inner one's observations with :func:`on_observation`, and call
    its methods with an ``inner_context``. Declare the field like this::

        detector: Detector = inner(lambda outer: Detector(me=outer.me, peers=outer.peers))

    Args:
        make: A function that takes the outer process and returns the inner one.
        init: For type checkers only: inner processes are not constructor parameters.
    """
    return FieldDeclaration("inner", make)  # type: ignore[return-value]


@dataclasses.dataclass(frozen=True, slots=True)
class Inner:
    """The envelope that routes a message or timer to an inner process.

    Attributes:
        part: The name of the field that holds the inner process.
        value: The inner process's message or timer.
    """

    part: str
    value: Any


Cls = TypeVar("Cls")


@overload
def process[Cls](cls: type[Cls], /) -> type[Cls]: ...
@overload
def process(
    *, clock: bool = False, client: type | None = None
) -> Callable[[type[Cls]], type[Cls]]: ...
@dataclass_transform(kw_only_default=True, field_specifiers=(durable, volatile, inner))
def process(cls: Any = None, /, *, clock: bool = False, client: type | None = None) -> Any:
    """Declare a process class: the state and event handlers of one node.

    **Parameters** are plain annotated fields. They are passed by keyword, as in
    ``Replica(me="n1", peers=("n2", "n3"))``, and handlers cannot change them. A scenario fills in
    the following parameters if the class declares them:

    * ``me``: the node's own id.
    * ``peers``: the other nodes that it can reach, as a tuple.
    * ``members`` or ``nodes``: all nodes, including this one.
    * ``neighbours``: the nodes adjacent to it in the topology.

    Other parameters come from the scenario's ``parameters`` key. A duration is written there
    without its suffix: ``timeout: 1s`` sets the parameter ``timeout_us``.

    ``on_start``, unlike a handler, may assign a parameter, to compute it from others. A crash
    resets all parameters to the values that the constructor was given.

    **State** is declared with :func:`durable` or :func:`volatile`; handlers may assign no other
    attribute. Values must be immutable: ``None``, ``bool``, ``int``, ``float``, ``str``, ``bytes``,
    enum members, sentinels, or tuples, frozensets, frozendicts, frozen dataclasses, ``Map`` and
    ``Log`` of these. Change a field by assigning a new value.

    **Handlers** are methods decorated with :func:`on`, :func:`on_timer`, :func:`on_operation` or
    :func:`on_observation`. An optional ``on_start(self, ctx)`` runs at boot and after every
    recovery. Handlers run one at a time, to completion, and cannot be coroutines or generators.
    They must be deterministic: use ``ctx.choose`` for randomness, ``ctx.now`` for time and
    ``in_order`` to iterate over a set.

    A subclass of a process is a process too, and a method that overrides a handler needs no
    decorator. If the subclass adds fields, decorate it with ``@process`` so that type checkers see
    them.

    Example:
        A grow-only set that is replicated by periodic gossip::

            import splitbrain as sb

            @sb.operation
            class Add:
                item: str

            @sb.message
            class Gossip:
                items: frozenset[str]

            @sb.timer
            class GossipDue:
                pass

            @sb.process
            class Replica:
                me: sb.NodeId
                peers: tuple[sb.NodeId, ...]
                items: frozenset[str] = sb.durable(frozenset())

                def on_start(self, ctx):
                    ctx.set_timer(GossipDue(), after=100 * sb.MS)

                @sb.on_operation(Add)
                def add(self, ctx, id, op):
                    self.items = self.items | {op.item}
                    ctx.reply(id, sb.ok())

                @sb.on_timer(GossipDue)
                def gossip(self, ctx, timer):
                    ctx.send(ctx.choose(self.peers), Gossip(self.items))
                    ctx.set_timer(timer, after=100 * sb.MS)

                @sb.on(Gossip)
                def merge(self, ctx, src, message):
                    self.items = self.items | message.items

        If the file is ``gset.py``, a scenario selects it with ``protocol: gset:Replica``.

    Args:
        cls: The class, when the decorator is used without arguments.
        clock: Whether handlers may call ``ctx.now()``.
        client: The process class of the clients that a scenario's ``traffic`` adds, if the default
            ``SessionClient`` does not suit this protocol. It must take the parameters ``me``,
            ``servers`` and ``options``.

    Raises:
        TypeError: If a state field has no type annotation, a default is mutable, or ``client`` does
            not take the required parameters.
    """
    if cls is None:
        return lambda decorated: make_process_class(decorated, clock=clock, client=client)
    return make_process_class(cls, clock=clock, client=client)


def _handler_decorator(kind: str, types: tuple[type, ...]) -> Callable[[F], F]:
    if not types or not all(isinstance(t, type) for t in types):
        raise TypeError(f"@{kind} takes one or more classes, not {types!r}")

    def mark_as_handler(handler: F) -> F:
        marks = getattr(handler, "__handles__", ())
        handler.__handles__ = (*marks, *((kind, t) for t in types))  # type: ignore[attr-defined]
        return handler

    return mark_as_handler


def on(*messages: type) -> Callable[[F], F]:
    """Register a method ``(self, ctx, src, message)`` as a message handler.

    ``src`` is the sender's node id. Receiving a message that has no handler raises
    ``ProtocolError``.

    Args:
        *messages: The :func:`message` classes to handle. Subclasses do not match.
    """
    return _handler_decorator("on", messages)


def on_timer(*timers: type) -> Callable[[F], F]:
    """Register a method ``(self, ctx, timer)`` to be called when a timer fires.

    Args:
        *timers: The :func:`timer` classes to handle.
    """
    return _handler_decorator("on_timer", timers)


def on_operation(*operations: type) -> Callable[[F], F]:
    """Register a method ``(self, ctx, id, operation)`` as a client operation handler.

    Complete the operation with ``ctx.reply(id, outcome)``, in this handler or a later one.

    Args:
        *operations: The :func:`operation` classes to handle.
    """
    return _handler_decorator("on_operation", operations)


def on_observation(*observations: type) -> Callable[[F], F]:
    """Register a method ``(self, ctx, observation)`` to handle an inner process's observations.

    The handler runs immediately, within the inner process's step, and consumes the observation.
    Emit it again with ``ctx.observe`` if checks should see it.

    Args:
        *observations: The :func:`observation` classes to handle.
    """
    return _handler_decorator("on_observation", observations)
