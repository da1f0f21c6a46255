"""Runtime type checks of decoded fields against their annotations.

Handlers rely on the annotations of their messages, but network input is untrusted. Checks recurse
into tuples, frozensets, mappings and Logs; ``Any`` and unsupported annotations accept every
value.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from types import NoneType, UnionType
from typing import Any, Literal, Union, get_args, get_origin

from splitbrain.protocols.hints import Unavailable, type_hints
from splitbrain.protocols.values import FrozenDict, Log, Map, Sentinel, Signed

Check = Callable[[Any], bool]


def field_checks(cls: type, names: Iterable[str]) -> list[Check | None]:
    """Return a type-checking predicate for each named field, or None if any value is allowed."""
    try:
        hints = type_hints(cls)
    except NameError, TypeError:  # as for a function's local class, named in quotes
        hints = {}
    checks = [_check(hints.get(name, Any)) for name in names]
    return [None if check is _anything else check for check in checks]


def matches_type(value: object, annotation: Any) -> bool:
    """Return whether ``value`` conforms to a type annotation, as far as it can be checked."""
    return _check(annotation)(value)


def _anything(value: object) -> bool:
    return True


def _check(hint: Any) -> Check:
    origin, parts = get_origin(hint), get_args(hint)
    if origin is None:
        return _check_class(hint)
    if origin is Literal:
        return lambda v: any(type(v) is type(part) and v == part for part in parts)
    if origin in (Union, UnionType):
        kinds = [_check(part) for part in parts]
        return _anything if _anything in kinds else lambda v: any(fits(v) for fits in kinds)
    if origin is tuple and parts[1:] != (Ellipsis,):
        places = [_check(part) for part in parts]
        return lambda v: (
            type(v) is tuple
            and len(v) == len(places)
            and all(fits(part) for fits, part in zip(places, v, strict=True))
        )
    if origin in (tuple, frozenset, Log):
        fits = _check(parts[0])
        if fits is _anything:
            return lambda v: type(v) is origin
        return lambda v: type(v) is origin and all(map(fits, v))
    if origin is Signed:
        content = _check(parts[0])
        return lambda v: type(v) is Signed and content(v.value)
    if origin is Map:
        key, value = map(_check, parts)
        return lambda v: type(v) is Map and all(key(k) and value(x) for k, x in v.raw_items())
    if origin is FrozenDict:
        key, value = map(_check, parts)
        return lambda v: type(v) is FrozenDict and all(key(k) and value(x) for k, x in v.items())
    return _check_class(origin)


def _check_class(hint: Any) -> Check:
    if hint is None:
        hint = NoneType
    if type(hint) is Sentinel:
        return lambda v: v is hint
    if isinstance(hint, Unavailable):
        return _anything
    if hint in (Any, object) or not isinstance(hint, type) or getattr(hint, "_is_protocol", False):
        return _anything
    if hint is float:
        return lambda v: type(v) is float or type(v) is int
    if hint in (int, bool, str, bytes, NoneType):
        return lambda v: type(v) is hint
    return lambda v: isinstance(v, hint)
