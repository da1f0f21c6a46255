"""Completes the records that earlier releases pickled, which lack the fields added since."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import MISSING, Field, fields
from typing import Any, TypeVar

T = TypeVar("T", bound=type)

_SINCE_0_7 = ("enospc", "interleave", "torn", "power_loss")
_SINCE_0_8 = ("supposed", "repeating_entry")
_NEWEST_FIRST = (*_SINCE_0_8, *_SINCE_0_7, "threads", "timers_first", "optional")


def with_added_fields(fields: tuple[Field[Any], ...], state: list[Any]) -> list[Any]:
    """Insert the defaults of as many of the newest fields as ``state`` lacks."""
    names = [field.name for field in fields]
    missing = [name for name in _NEWEST_FIRST if name in names][: len(names) - len(state)]
    stored = dict(zip((name for name in names if name not in missing), state, strict=True))
    return [stored.get(field.name, field.default) for field in fields]


def restore_result(result: Any, state: list[Any]) -> None:
    """Restore a check's result. Early releases pickled the positional fields, then ``skipped``."""
    if isinstance(state[0], str):  # that old form begins with `why`
        count = len(result.__match_args__)
        skipped = state[count] if len(state) > count else ()
        result.__init__(*state[:count], skipped=skipped)
    else:
        defaults = [added.default for added in fields(result)[len(state) :]]
        for declared, value in zip(fields(result), [*state, *defaults], strict=True):
            object.__setattr__(result, declared.name, value)


def _default(field: Field[Any]) -> Any:
    return field.default if field.default_factory is MISSING else field.default_factory()


def completes_old_pickles(**former: object) -> Callable[[T], T]:
    """Decorate a dataclass with slots, to which fields with defaults have been appended.

    A field that a pickle lacks gets its value in ``former``, or else its default.
    """

    def restore(record: Any, state: Any) -> None:
        declared = fields(record)
        if isinstance(state, list):  # a frozen dataclass stores values without names
            stored = dict(zip((field.name for field in declared), state, strict=False))
        else:
            attributes, slots = state
            stored = {**(attributes or {}), **slots}
        defaults = {field.name: _default(field) for field in declared}
        for name, value in (defaults | former | stored).items():
            object.__setattr__(record, name, value)

    def decorate(cls: T) -> T:
        cls.__setstate__ = restore  # type: ignore[attr-defined]
        return cls

    return decorate
