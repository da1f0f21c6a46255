"""Value classes, the basis of messages, timers, operations and outcomes.

They behave as frozen dataclasses with slots. Construction and hashing are optimized, because a run
creates millions of instances.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Callable
from dataclasses import MISSING
from typing import Any, cast, dataclass_transform
from zlib import crc32


@dataclass_transform(frozen_default=True)
def value_class[C: type](cls: C) -> C:
    """Turn ``cls`` into a frozen dataclass with slots and a fast constructor and hash."""
    has_hash, has_init = ("__hash__" in cls.__dict__, "__init__" in cls.__dict__)
    made: Any = dataclasses.dataclass(frozen=True, slots=True)(cls)
    fields = dataclasses.fields(made)
    plain = all(f.init and not f.kw_only for f in fields)
    if plain and not has_init and not hasattr(made, "__post_init__"):
        made.__init__ = _generate_fast_init(made, fields)
    if not fields and not has_hash:  # most timers: the runtime looks them up all the time
        made.__hash__ = crc32(cls.__qualname__.encode()).__index__  # constant; no Python call
    return cast(C, made)


def _generate_fast_init(
    cls: type, fields: tuple[dataclasses.Field[Any], ...]
) -> Callable[..., None]:
    """Generate an ``__init__`` that sets slots directly, twice as fast as the dataclass's own."""
    scope: dict[str, Any] = {"_MISSING": MISSING}
    params, lines = [], ["    pass"]
    for field in fields:
        owner = next(c for c in cls.__mro__ if field.name in c.__dict__)
        scope[f"_set_{field.name}"] = owner.__dict__[field.name].__set__
        if field.default_factory is not MISSING:
            scope[f"_factory_{field.name}"] = field.default_factory
            params.append(f"{field.name}=_MISSING")
            lines.append(f"    if {field.name} is _MISSING: {field.name} = _factory_{field.name}()")
        elif field.default is MISSING:
            params.append(field.name)
        else:
            scope[f"_default_{field.name}"] = field.default
            params.append(f"{field.name}=_default_{field.name}")
        lines.append(f"    _set_{field.name}(self, {field.name})")
    exec(f"def __init__(self, {', '.join(params)}):\n" + "\n".join(lines), scope)
    init: Callable[..., None] = scope["__init__"]
    init.__qualname__ = f"{cls.__qualname__}.__init__"
    return init
