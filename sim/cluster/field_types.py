"""The check that a process's fields have immutable types, which unrecorded steps run."""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from typing import Any

from splitbrain.protocols.canonical import LEAVES, describe_mutability, is_shallowly_immutable
from splitbrain.protocols.spec import ProtocolError, Spec, spec_of

_IMMUTABLE = set(LEAVES)  # cache of field types known to be immutable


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
    source = f"lambda p: None if {' and '.join(tests) or True} else check_each(p)"
    check: Callable[[Any], object] = eval(source, scope)
    return check


def _check_fields_immutable(process: Any) -> None:
    for name in spec_of(type(process)).fields:
        value = getattr(process, name)
        if not is_shallowly_immutable(type(value)):
            raise ProtocolError.for_field(
                type(process), name, f" = {value!r}: {describe_mutability(value)}"
            )
        _IMMUTABLE.add(type(value))
