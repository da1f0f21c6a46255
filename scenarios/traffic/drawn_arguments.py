"""Draws the arguments of an operation from their annotations, as a workload writes them.

Suppose that a class handles ``Put(key: str, value: str)``. Two calls conflict only if they have the
same key, so most values come from a pool of three. But a property such as "nothing is delivered
twice" tells calls apart by their values, as the papers do, so no two calls have the same *payload*.
An argument is one if its annotation or a pilot says so, whatever its name.

Any other value of the type is legal too, so some are *unusual*: 0, negative, empty or large.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import MISSING, dataclass
from dataclasses import field as dataclass_field
from enum import Enum, Flag
from fractions import Fraction
from random import Random
from types import NoneType
from typing import Any, Literal, NamedTuple, get_args, get_origin

from splitbrain._runtime.parameters import written_name
from splitbrain.protocols.api import Delay
from splitbrain.protocols.canonical import encode, enum_name
from splitbrain.protocols.values import KEY, MAPS, PAYLOAD, NodeId
from splitbrain.scenarios.process.plain_data import plain_scalar
from splitbrain.scenarios.traffic.argument_syntax import (
    CLASS_KEY,
    VALUE_KEY,
    has_text_keys,
    parse_argument,
    record_fields,
)
from splitbrain.scenarios.traffic.argument_types import (
    UNIONS,
    field_types,
    is_within,
    limits_in,
    record_class,
    resolve,
    spell,
)
from splitbrain.scenarios.traffic.node_annotations import Node
from splitbrain.sim.units import format_duration
from splitbrain.sim.validation import FieldError

DURATION = ("_us",)
"""The suffix that declares a duration, which a scenario writes with a unit."""
LARGE_NUMBERS = (100, 1_000, 65_536)  # a handler may well loop that often
LONG_TEXT, LONG_COLLECTION = 100, 10
_POOL = 3
_MAX_DEPTH = 3  # from here on, collections are empty and optional values None
_ATTEMPTS = 500
_DRAWABLE = (
    "a string, number, boolean, node id, bytes, enum, literal or message, or a collection or "
    "union of those"
)


class _Field(NamedTuple):
    """Where a value goes. An item of a collection belongs to the collection's field."""

    owner: type
    name: str
    default: Any
    depth: int
    is_payload: bool | None  # None if nothing declares it; the fields of a record inherit it
    is_time: bool
    metadata: tuple[object, ...] = ()

    def limit(self, name: str, default: Any) -> Any:
        """Return the strictest limit of one kind, such as ``min_length``."""
        limits = [limit for kind, limit in limits_in(self.metadata) if kind == name]
        strictest = min if name in ("lt", "le", "max_length") else max
        return strictest(limits, default=default)

    def clamp_length(self, length: int) -> int:
        """Return the nearest length that the limits allow."""
        shortest: int = self.limit("min_length", 0)
        longest: int = self.limit("max_length", length)
        return max(shortest, min(length, longest))

    def error(self, allowed: str, hint: str) -> FieldError:
        """Return the error for a field that cannot be drawn."""
        given = f"{self.owner.__name__}.{self.name}"
        return FieldError(given, f"an argument {allowed}", path=("protocol",), hint=hint)


@dataclass(slots=True)
class ArgumentSampler:
    """Draws the arguments of all calls of one seed.

    Attributes:
        scale_us: The size of a typical duration.
        payloads: Undeclared arguments that differ in every call; see `is_listed`.
        repeats_strings: Whether strings come from a small pool. Numbers always do.
        varies_defaults: Whether an argument with a default may get another value.
        unusual_share: The probability that a number, a string or a collection is unusual.
        near_state: Further unusual numbers, which lie near those in the nodes' state.
        time_units: The suffixes of the numbers that are neither negative nor large.
        unique_values: The number of the latest value that is not from the pool.
    """

    rng: Random
    nodes: Sequence[NodeId]
    scale_us: int
    payloads: Collection[str] = ()
    repeats_strings: bool = False
    varies_defaults: bool = False
    unusual_share: float = 0
    near_state: Sequence[int] = ()
    time_units: tuple[str, ...] = DURATION
    unique_values: int = 0
    _taken: set[object] = dataclass_field(default_factory=set)

    def arguments(self, cls: type) -> dict[str, Any]:
        """Draw the fields of an operation, or of any other record.

        Raises:
            FieldError: If a field has no default, and a type that cannot be drawn.
        """
        return self._fields(cls, depth=0, is_payload=None)

    def argument(self, cls: type, name: str) -> Any:
        """Draw one field of a record, like `arguments`."""
        return self._value(field_types(cls)[name], self._field(cls, name, 0, None))

    def is_payload(self, cls: type, name: str) -> bool:
        """Return whether an argument differs in every call."""
        metadata = resolve(field_types(cls)[name])[1]
        return bool(_declared(self._field(cls, name, 0, None), metadata).is_payload)

    def _field(self, cls: type, name: str, depth: int, is_payload: bool | None) -> _Field:
        if depth == 0 and is_listed(cls, name, self.payloads):
            is_payload = True
        default = record_fields(cls)[name]
        return _Field(cls, name, default, depth, is_payload, name.endswith(self.time_units))

    def _fields(self, form: Any, depth: int, is_payload: bool | None) -> dict[str, Any]:
        cls, drawn = get_origin(form) or form, {}
        hints = field_types(form)
        for name, default in record_fields(cls).items():
            field, annotation = self._field(cls, name, depth, is_payload), hints.get(name, Any)
            if default is MISSING:
                drawn[written_name(name)] = self._value(annotation, field)
            elif self.varies_defaults and self.rng.random() < 0.5:
                with suppress(FieldError):
                    drawn[written_name(name)] = self._value(annotation, field)
        return drawn

    def _value(self, annotation: Any, field: _Field) -> Any:
        form, metadata = resolve(annotation)
        field = _declared(field, metadata)
        if not limits_in(metadata):
            return self._of_type(form, field)
        # Numbers and lengths aim at their limits. For a predicate, we can only try.
        for attempt in range(_ATTEMPTS):
            is_stuck = attempt > _ATTEMPTS // 10  # the pool may have too few values
            written = self._of_type(form, field._replace(is_payload=True) if is_stuck else field)
            with suppress(FieldError):  # a record may refuse its fields
                if is_within(metadata, parse_argument(field.name, form, written)):
                    return written
        hint = f"none of {_ATTEMPTS} values did; list some with `Literal`"
        raise field.error("whose values can keep the limits in its `Annotated`", hint)

    def _of_type(self, form: Any, field: _Field) -> Any:
        origin, items = get_origin(form), get_args(form)
        inner = field._replace(depth=field.depth + 1, metadata=())
        is_deep = field.depth >= _MAX_DEPTH
        count = 0 if is_deep else self.rng.choice((1, 1, 2, 2, 3)) if origin else 0
        if field.depth > 4 * _MAX_DEPTH:
            raise field.error("whose values are finite", f"every {spell(form)} contains another")
        if origin in UNIONS:
            simple = [member for member in items if not _has_parts(member)]
            member = self.rng.choice(simple if is_deep and simple else items)
            is_time = field.is_time or form == Delay
            return self._member(form, member, field._replace(is_time=is_time))
        if origin is Literal:
            return _written_constant(form, self.rng.choice(items))
        if origin is tuple and items[-1] is not ...:
            values = [self._value(item, inner) for item in items]
            if field.is_time and items == (int, int):  # a range
                values.sort(key=lambda end: parse_argument(field.name, int, end))
            return values
        if origin in (tuple, frozenset, *MAPS):
            if self._is_unusual() and field.depth == 0:
                is_empty = self.rng.random() < 0.7 and self._take((), field)
                count = 0 if is_empty else LONG_COLLECTION
            if origin in MAPS:
                return self._mapping(items, field.clamp_length(count), inner)
            values = [self._value(items[0], inner) for _ in range(field.clamp_length(count))]
            # A list of nodes or keys usually stands for a set of them.
            different = [one for index, one in enumerate(values) if one not in values[:index]]
            may_repeat = count == LONG_COLLECTION or len(different) < field.clamp_length(0)
            return values if origin is tuple and may_repeat else different
        if record_class(form):
            return self._fields(form, inner.depth, field.is_payload)
        return self._scalar(form, field)

    def _member(self, union: Any, member: Any, field: _Field) -> Any:
        """Draw a member of a union, and write it so that no other member reads it."""
        written = self._value(member, field)
        if cls := record_class(resolve(member)[0]):
            written = {CLASS_KEY: cls.__name__, **written}
        with suppress(FieldError):
            meant, read = (parse_argument(field.name, one, written) for one in (member, union))
            if encode(meant) == encode(read):  # 1 equals 1.0 and True
                return written
        return {CLASS_KEY: spell(member), VALUE_KEY: written}

    def _mapping(self, items: tuple[Any, ...], count: int, field: _Field) -> Any:
        key = field._replace(name="key", default=MISSING, is_time=False)
        keys = [self._value(items[0], key) for _ in range(count)]
        pairs = [[one, self._value(items[1], field)] for one in keys]
        if has_text_keys(items[0]):
            return {str(one): value for one, value in pairs}
        return list({repr(pair[0]): pair for pair in pairs}.values())

    def _scalar(self, form: Any, field: _Field) -> Any:
        choice = self.rng.choice
        if form in (None, NoneType):
            return None
        if form is bool:
            return choice((False, True))
        if form is Node:
            return choice(self.nodes)
        if isinstance(form, type) and issubclass(form, Flag):
            flags = form(0)
            for member in form.__members__.values():  # iteration omits those of several bits
                if self.rng.random() < 1 / max(2, len(form.__members__)):
                    flags |= member
            return _written_constant(form, flags)
        if isinstance(form, type) and issubclass(form, Enum):
            return _written_constant(form, choice(list(form)))
        if form is int and field.name.endswith("_us"):
            return format_duration(self._duration_us(field))
        if form in (str, bytes, Any, int, float):
            for _ in range(_ATTEMPTS // 10):  # narrow limits may leave no new payload
                value = self._number(form, field) if form in (int, float) else self._text(field)
                if self._take(value, field):
                    break
            return value
        hint = "give it a default, or list the calls with --set 'workload=[…]'"
        if isinstance(form, type) and issubclass(form, tuple):
            hint = f"no message can hold a named tuple; make {form.__name__} an `@sb.message`"
        raise field.error(f"that is {_DRAWABLE}", hint)

    def _text(self, field: _Field) -> str:
        text = f"v{self._rank(field, may_repeat=self.repeats_strings)}"
        length = self.rng.choice((0, 0, LONG_TEXT)) if self._is_unusual() else len(text)
        length = field.clamp_length(length)
        return text.rjust(length, "v")[-length:] if length else ""

    def _duration_us(self, field: _Field) -> int:
        typical_us = (field.default if type(field.default) is int else 0) or self.scale_us
        factor = 0 if self._is_unusual() else self.rng.choice((0.5, 1, 3))
        steps = _Steps.of(int, field)
        return int(steps.nearest(round(typical_us * factor)))

    def _number(self, form: Any, field: _Field) -> Any:
        choice, steps = self.rng.choice, _Steps.of(form, field)
        if self._is_unusual():
            ends = [end * steps.size for end in (steps.first, steps.last) if math.isfinite(end)]
            kinds: list[Sequence[Any]] = [(0,), ends]
            if not field.is_time:  # a long wait would only outlast the run
                kinds += [(-1, -2, -LARGE_NUMBERS[0]), LARGE_NUMBERS, self.near_state]
            return form(steps.nearest(choice(choice([kind for kind in kinds if kind]))))
        # A default shows the magnitude, which may be that of a timeout in microseconds.
        if isinstance(field.default, form) and not 0 <= field.default <= _POOL:
            return form(steps.nearest(form(field.default * choice((0.5, 2)))))
        return form(steps.nth(self._rank(field, may_repeat=True)))

    def _rank(self, field: _Field, *, may_repeat: bool) -> int:
        """Choose among the usual values, counting from 1."""
        if field.is_payload is False or (may_repeat and not field.is_payload):
            return self.rng.randrange(1, _POOL + 1)
        self.unique_values += 1
        return self.unique_values

    def _take(self, value: object, field: _Field) -> bool:
        """Return whether a field may have a value, which a payload then cannot have again."""
        if not field.is_payload:
            return True
        is_new = value not in self._taken
        self._taken.add(value)
        return is_new

    def _is_unusual(self) -> bool:
        return self.unusual_share > 0 and self.rng.random() < self.unusual_share


class _Steps(NamedTuple):
    """The numbers within a field's limits: ``size`` times a whole number from first to last."""

    size: Fraction
    first: float
    last: float

    @classmethod
    def of(cls, form: type, field: _Field) -> _Steps:
        """Find the steps for an int or a float."""
        lowest = max(field.limit("ge", -math.inf), 0 if field.is_time else -math.inf)
        above, highest = field.limit("gt", -math.inf), field.limit("le", math.inf)
        below = field.limit("lt", math.inf)
        width = min(highest, below) - max(lowest, above)
        usual = 1 if form is int else min(width, 1) / 4 or abs(lowest) or 1
        size = Fraction(field.limit("multiple_of", usual))
        firsts, lasts = [-math.inf], [math.inf]
        if math.isfinite(lowest):
            firsts.append(math.ceil(Fraction(lowest) / size))
        if math.isfinite(above):
            firsts.append(Fraction(above) // size + 1)
        if math.isfinite(highest):
            lasts.append(Fraction(highest) // size)
        if math.isfinite(below):
            lasts.append(math.ceil(Fraction(below) / size) - 1)
        return cls(size, max(firsts), min(lasts))

    def nearest(self, number: Any) -> Any:
        """Return the number within the limits that is nearest to this one."""
        return self.size * max(self.first, min(round(Fraction(number) / self.size), self.last))

    def nth(self, rank: int) -> Any:
        """Count upwards from the least positive number. Past the last, go on with the others."""
        step = max(1, self.first) + rank - 1
        if step > self.last:
            count = max(1, self.last - self.first + 1)
            step = self.last - (step % count if math.isfinite(count) else step)
        return self.size * step


def argument_path(operation: type, name: str) -> str:
    """Name an argument of one operation, as in ``Say.line``."""
    return f"{operation.__name__}.{name}"


def is_listed(operation: type, name: str, listed: Collection[str]) -> bool:
    """Return whether a list has an argument's path, or its name, which means any operation's."""
    return name in listed or argument_path(operation, name) in listed


def numbers_near(state: object, time_units: tuple[str, ...] = DURATION) -> list[int]:
    """Return the numbers around the large ones in some state, unless they are durations."""
    large = [number for number in _numbers_in(state, time_units) if number > _POOL]
    # Just over half is for two calls that are each within a limit, but not together.
    return sorted({near for n in large for near in (n // 2 + 1, n - 1, n, n + 1)})


def _numbers_in(value: object, time_units: tuple[str, ...]) -> Iterator[int]:
    if record_class(type(value)):
        value = {name: getattr(value, name) for name in record_fields(type(value))}
    if isinstance(value, Mapping):
        value = tuple(item for key, item in value.items() if not str(key).endswith(time_units))
    if isinstance(value, tuple | frozenset):
        for item in value:
            yield from _numbers_in(item, time_units)
    elif type(value) is int:
        yield value


def _declared(field: _Field, metadata: tuple[object, ...]) -> _Field:
    is_payload = True if PAYLOAD in metadata else False if KEY in metadata else field.is_payload
    return field._replace(is_payload=is_payload, metadata=(*field.metadata, *metadata))


def _has_parts(annotation: Any) -> bool:
    """Return whether every value of a type contains others, which might never end."""
    form = resolve(annotation)[0]
    return bool(record_class(form)) or (get_origin(form) is tuple and get_args(form)[-1] is not ...)


def _written_constant(form: Any, value: object) -> Any:
    written = plain_scalar(value)
    with suppress(FieldError):
        if not isinstance(value, Enum) or parse_argument("", form, written) is value:
            return written
    # The value of one member may be the name of another.
    return enum_name(value)  # type: ignore[arg-type]
