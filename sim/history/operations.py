"""The immutable `Operation` and `History` types.

An operation combines Jepsen's ``invoke`` event with its ``ok``, ``fail`` or ``info`` completion.
Times are integers in one unit per history: simulated µs, or event numbers for files that only give
an order.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from fractions import Fraction
from typing import Any, Literal, get_args

from splitbrain.protocols.values import MAPS, Map
from splitbrain.sim.history.errors import HistoryError, short_repr

Kind = Literal["ok", "fail", "info"]
KINDS: tuple[str, ...] = get_args(Kind)
READS = frozenset({"read", "get"})
"""The names of the operations that return an object's value."""
QUERY_OPERATIONS = READS | {"dequeue"}
"""The names of the operations that take no argument and return a result."""
TRANSACTION = "txn"
STEPS = frozenset({"r", "w", "append"})
"""The micro-operations of a transaction: read, write and list append."""
_SPELLED_OUT = {"read": "r", "write": "w"}


def is_micro_operation(step: Any) -> bool:
    """Return whether ``step`` is a transaction micro-operation, ``(function, key, value)``."""
    known = type(step) is tuple and len(step) == 3 and isinstance(step[0], str)
    return known and step_function(step[0]) in STEPS


def step_function(name: str) -> str:
    """Return a micro-operation's function as in `STEPS`. Knossos spells out read and write."""
    name = name.lstrip(":")
    return _SPELLED_OUT.get(name, name)


class MixedKeyMap(Map[Any, Any]):
    """A map with keys of mixed types; incomparable keys are sorted by their repr."""

    __slots__ = ()

    def __iter__(self) -> Iterator[Any]:
        keys = [key for key, _ in self.raw_items()]
        try:
            return iter(sorted(keys))
        except TypeError:
            return iter(sorted(keys, key=stable_repr))


def stable_repr(value: Any) -> str:
    """Format a value like ``repr``, but with set members in a deterministic order."""
    if isinstance(value, frozenset):
        return "{" + ", ".join(sorted(map(stable_repr, value))) + "}"
    if type(value) is tuple:
        inside = ", ".join(map(stable_repr, value))
        return f"({inside},)" if len(value) == 1 else f"({inside})"
    if isinstance(value, MAPS):
        return (
            "{" + ", ".join(f"{stable_repr(key)}: {stable_repr(value[key])}" for key in value) + "}"
        )
    return str(value) if isinstance(value, Fraction) else repr(value)


@dataclass(frozen=True, slots=True)
class Operation:
    """One client operation, from invocation to completion.

    Attributes:
        end: The completion time, or None if it never completed, which requires kind *info*.
        kind: *ok* if it took effect and returned ``result``; *fail* if it certainly had no effect;
            *info* if it is indeterminate and may take effect any time after ``start``, regardless
            of ``end``.
        key: The object accessed (hashable), or None if there is only one.
        value: The argument (hashable); several arguments form a tuple.
        line: The line in the source file, or 0.

    Raises:
        HistoryError: If it ends before it starts, or is *ok* or *fail* without an end.
    """

    id: int
    client: str
    start: int
    end: int | None
    kind: Kind
    op: str
    key: Any = None
    value: Any = None
    result: Any = None
    line: int = field(default=0, compare=False)

    def __post_init__(self) -> None:
        """Validate the kind and the timestamps."""
        if self.kind not in KINDS:
            problem = f"operation {self.id} has the kind {short_repr(self.kind)}"
            raise HistoryError(problem, ", ".join(KINDS), line=self.line, field="kind")
        if self.end is None:
            if self.kind != "info":
                problem = f"operation {self.id} is {self.kind!r} but has no end"
                raise HistoryError(
                    problem,
                    "kind 'info' for an operation that never returned",
                    line=self.line,
                    field="end",
                )
        elif self.end < self.start:
            problem = f"operation {self.id} ends at {self.end}, before its start at {self.start}"
            raise HistoryError(problem, f"at least {self.start}", line=self.line, field="end")

    def __str__(self) -> str:
        """Format the operation as ``client n1: put('x', 3) → True``."""
        given = [stable_repr(part) for part in (self.key, self.value) if part is not None]
        answer = {"ok": stable_repr(self.result), "fail": "failed", "info": "?"}[self.kind]
        return f"client {self.client}: {self.op}({', '.join(given)}) → {answer}"


@dataclass(frozen=True, slots=True)
class History:
    """Client operations in invocation order, with metadata from their source.

    Attributes:
        unit: The time unit, "us" or "event".
        model: The data type to check against, or "" if the source does not name one.
        initial: ``(True, value)`` if the objects start with ``value``; ``(False, None)`` to use the
            data type's initial value.
        source: The file name, for messages.
        notes: One sentence for each thing that the parser ignored or assumed.
        unclear: What the source leaves ambiguous, as names of arguments of ``read_history``, such
            as "nil". If another reading would avoid a violation, checkers return ``Unknown`` and
            name the argument to set. The extra name "padded" means that cells such as ``007`` could
            be text or numbers; checkers return ``Unknown`` if the two readings give different
            verdicts.
        missing: What the source does not record: "invocations", "processes" or both. Histories for
            Elle may omit them. Checks that need real-time order or sessions are then inconclusive.
        event_times_ns: The time of each event, if the unit is "event" and the source has times.
    """

    operations: tuple[Operation, ...]
    unit: Literal["us", "event"] = "us"
    model: str = ""
    initial: tuple[bool, Any] = (False, None)
    source: str = ""
    notes: tuple[str, ...] = field(default=(), compare=False)
    unclear: tuple[str, ...] = field(default=(), compare=False)
    missing: tuple[str, ...] = field(default=(), repr=False)
    event_times_ns: tuple[float, ...] = field(default=(), compare=False, repr=False)

    @classmethod
    def of(cls, operations: Iterable[Operation], **more: Any) -> History:
        """Build a history from operations in any order, stably sorted by start time."""
        return cls(tuple(sorted(operations, key=lambda o: o.start)), **more)

    def __len__(self) -> int:
        return len(self.operations)

    def __iter__(self) -> Iterator[Operation]:
        return iter(self.operations)

    def names(self) -> tuple[str, ...]:
        """Return the distinct operation names, in order of first appearance."""
        return tuple(dict.fromkeys(operation.op for operation in self.operations))
