"""Message corruption: changes one field of a message in flight."""

from __future__ import annotations

import dataclasses
from enum import Enum
from random import Random
from typing import Any, cast

from splitbrain.protocols.api import Inner, Signed


def corrupt_random_field(message: object, rng: Random) -> object:
    """Return a copy of ``message`` with one randomly chosen field corrupted.

    An int has one of its low 16 bits flipped, a bool is negated, a string or tuple loses its last
    item, and an enum becomes another member. Signed messages and messages without such a field are
    returned unchanged.
    """
    if isinstance(message, Inner):  # keep the routing to the inner process intact
        return Inner(message.part, corrupt_random_field(message.value, rng))
    if isinstance(message, Signed):
        return message
    fields = [f.name for f in dataclasses.fields(cast(Any, message))]
    rng.shuffle(fields)
    for name in fields:
        value = getattr(message, name)
        damaged = _corrupt_value(value, rng)
        if damaged != value:
            return dataclasses.replace(cast(Any, message), **{name: damaged})
    return message


def _corrupt_value(value: object, rng: Random) -> object:
    if isinstance(value, bool):
        return not value
    if isinstance(value, Enum):
        others = [member for member in type(value) if member is not value]
        return rng.choice(others) if others else value
    if isinstance(value, int):
        return value ^ (1 << rng.randrange(16))
    if isinstance(value, str | bytes | tuple):
        return value[:-1]
    return value
