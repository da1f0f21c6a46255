"""The checks that a process's fields hold immutable values, which unrecorded steps run."""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from types import MethodType
from typing import Any, NoReturn

from splitbrain.protocols.canonical import (
    DEEP_CHECKS,
    LEAVES,
    MUTABILITY_CHECKS,
    describe_mutability,
    is_shallowly_immutable,
)
from splitbrain.protocols.spec import ProtocolError, Spec, spec_of
from splitbrain.protocols.step import (
    check_new_values_immutable,
    field_names,
    flatten_snapshot,
    snapshot,
)

_IMMUTABLE = set(LEAVES)  # cache of field types known to be immutable
_UNCHECKED = object()  # identical to no value, so the first check examines the field


class FieldChecks:
    """The two checks of one node's fields. Each takes the process and raises ProtocolError.

    Attributes:
        check_types: Checks the type of every field, but not the values inside it.
        check_new_values: Also checks the values inside the fields that were assigned since its
            last call, as a recorded run does at every step.
    """

    __slots__ = ("check_new_values", "check_types")

    def __init__(self, process: Any) -> None:
        spec = spec_of(type(process))
        self.check_types = compile_immutability_check(spec)
        build = _build_nested_value_check if spec.inner else _compile_value_check_builder(spec)
        self.check_new_values: Callable[[Any], None] = build(process)


def _build_nested_value_check(process: Any) -> Callable[[Any], None]:
    checked = snapshot(process)
    check_types = compile_immutability_check(spec_of(type(process)))

    def check_new_values(process: Any) -> None:
        nonlocal checked
        check_types(process)
        before = checked
        checked = snapshot(process)
        check_new_values_immutable(process, before, checked)

    return check_new_values


# The generated test of one field. `p` is the process, and `seen` holds the values last checked.
# `leaves` are the types that contain no other values, and `checks` detect mutable values by type.
_VALUE_TEST = """
    if p.{name} is not seen.{name}:
        seen.{name} = v = p.{name}
        if type(v) not in leaves and checks[type(v)](v): reject(p, {name!r})"""


@cache
def _compile_value_check_builder(spec: Spec) -> Callable[[Any], Callable[[Any], None]]:
    """Generate a function that builds a process's `FieldChecks.check_new_values`.

    The check remembers the value that it last saw in each field. A short run validates every step,
    and most steps assign few fields, so an unchanged field must cost only one comparison.
    """
    tests = "".join(_VALUE_TEST.format(name=name) for name in spec.fields)
    scope: dict[str, Any] = {"leaves": LEAVES, "checks": MUTABILITY_CHECKS, "reject": _reject_field}
    exec(f"def check_new_values(seen, p):{tests or ' pass'}", scope)
    # Slots, because a closure cell for each field would more than double a short run's garbage.
    seen_class = type("Seen", (), {"__slots__": spec.fields})

    def build(process: Any) -> Callable[[Any], None]:
        values = spec.read_fields(process)
        if not _IMMUTABLE.issuperset(map(type, values)):
            values = tuple(value if _has_immutable_type(value) else _UNCHECKED for value in values)
        seen = seen_class()
        spec.write_fields(seen, values)
        return MethodType(scope["check_new_values"], seen)

    return build


@cache
def compile_immutability_check(spec: Spec) -> Callable[[Any], object]:
    """Generate a function that raises ProtocolError if a process's field has a mutable type.

    Most fields keep the type of their default. Testing for that first, without a loop, takes half
    the time of looking up every type.
    """
    scope: dict[str, Any] = {"immutable": _IMMUTABLE, "check_each": _check_fields_immutable}
    tests = []
    for name in spec.fields:
        default = spec.defaults[name]
        if default is not None and is_shallowly_immutable(type(default)):
            scope[f"type_of_{name}"] = type(default)
            usual = f"type(p.{name}) is type_of_{name}"
        else:
            usual = f"p.{name} is None"
        tests.append(f"({usual} or type(p.{name}) in immutable)")
    # For a field `term` with the default 0, the source is:
    #   lambda p: None if (type(p.term) is type_of_term or type(p.term) in immutable)
    #             else check_each(p)
    source = f"lambda p: None if {' and '.join(tests) or True} else check_each(p)"
    check: Callable[[Any], object] = eval(source, scope)
    return check


def check_whole_fields(process: Any) -> None:
    """Raise ProtocolError if any part of a field, even inside a Map or a Log, is not allowed."""
    values = flatten_snapshot(process, snapshot(process))
    for name, value in zip(field_names(process), values, strict=True):
        if type(value) not in LEAVES and (problem := DEEP_CHECKS[type(value)](value)):
            raise ProtocolError.for_field(type(process), name, f" = {value!r}: {problem}")


def _check_fields_immutable(process: Any) -> None:
    for name in spec_of(type(process)).fields:
        if not _has_immutable_type(getattr(process, name)):
            _reject_field(process, name)


def _has_immutable_type(value: object) -> bool:
    if is_shallowly_immutable(type(value)):
        _IMMUTABLE.add(type(value))
    return type(value) in _IMMUTABLE


def _reject_field(process: Any, name: str) -> NoReturn:
    value = getattr(process, name)
    raise ProtocolError.for_field(
        type(process), name, f" = {value!r}: {describe_mutability(value)}"
    )
