"""Draw the arguments of a user's commands from their type annotations."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import MISSING, fields
from enum import Enum
from functools import partial
from random import Random
from typing import Any, Literal, get_args, get_origin

from splitbrain.scenarios.process.class_loading import hints_of
from splitbrain.sim.validation import FieldError

_CHOICES: dict[object, tuple[object, ...]] = {
    bool: (False, True),
    int: (1, 2, 3, 4, 5),
    str: ("v1", "v2", "v3", "v4", "v5"),
}
"""Few values per type, so that commands conflict."""


def command_sampler(cls: type, rng: Random, key: Callable[[], str]) -> Callable[[], Any]:
    """Return a function that draws a command of class ``cls``. Fields with defaults keep them.

    Raises:
        FieldError: If a field has no default and its type cannot be drawn.
    """
    samplers: dict[str, Callable[[], object]] = {}
    for field in fields(cls):
        if field.default is not MISSING or field.default_factory is not MISSING:
            continue
        annotation = hints_of(cls)[field.name]
        if field.name == "key" and annotation is str:
            samplers[field.name] = key
        elif (choices := _choices(annotation)) and not field.name.endswith("_us"):
            samplers[field.name] = partial(rng.choice, choices)
        else:
            raise FieldError(
                f"{cls.__name__}.{field.name}",
                "a bool, str, int, Literal or Enum field; traffic cannot generate durations",
                hint="give it a default, or set traffic.workload to your own CommandGenerator",
            )
    return lambda: cls(**{name: draw() for name, draw in samplers.items()})


def _choices(annotation: Any) -> tuple[object, ...]:
    if get_origin(annotation) is Literal:
        return get_args(annotation)
    if isinstance(annotation, type) and issubclass(annotation, Enum):
        return tuple(annotation)
    return _CHOICES.get(annotation, ())
