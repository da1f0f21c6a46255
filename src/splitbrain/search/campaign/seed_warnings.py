"""Carries the warnings of a seed from its worker to the caller, as plain data."""

from __future__ import annotations

import sys
import warnings
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from types import FrameType
from typing import Any

from splitbrain._user_warnings import warn_user
from splitbrain.scenarios.process.nondeterminism import NondeterminismWarning

_MAX_PER_SEED = 10


@contextmanager
def recorded_warnings() -> Iterator[list[dict[str, Any]]]:
    """Record the block's distinct warnings in the list that this yields, instead of showing them.

    The result is the same in every process, whatever its filters and its earlier seeds: changing
    the filters also makes Python forget which warnings it has shown.
    """
    found: set[tuple[str, str, str]] = set()
    rows: list[dict[str, Any]] = []
    block = sys._getframe(2)  # beyond contextlib

    def record(text: object, category: type[Warning], file: str, line: int, *_: object) -> None:
        name, module = _category_name(category), _module_of(file, block)
        if len(rows) < _MAX_PER_SEED and (name, str(text), module) not in found:
            found.add((name, str(text), module))
            place = {"module": module, "line": line} if module else {}
            rows.append({"category": name, "message": str(text), **place})

    with warnings.catch_warnings(action="default"):
        # The garbage collector raises these, so they may concern an earlier seed.
        warnings.simplefilter("ignore", ResourceWarning)
        warnings.showwarning = record  # type: ignore[assignment]
        yield rows


def mark_program_warnings(rows: Iterable[dict[str, Any]]) -> list[dict[str, Any]]:
    """Mark the warnings of a run of programs, which a campaign's short report only summarizes.

    A warning of nondeterminism stays unmarked, because it puts every result in doubt.
    """
    unmarked = _category_name(NondeterminismWarning)
    return [row if row["category"] == unmarked else {**row, "of_program": True} for row in rows]


def setup_warning_rows(messages: Iterable[str]) -> list[dict[str, Any]]:
    """Record a run's warnings about its setup. As in a single run, they are only reported."""
    category = _category_name(UserWarning)
    rows = [{"category": category, "message": text, "of_setup": True} for text in messages]
    return rows[:_MAX_PER_SEED]


def _category_name(category: type[Warning]) -> str:
    return f"{category.__module__}:{category.__name__}"


def _module_of(file: str, block: FrameType) -> str:
    """Name the module that runs ``file`` inside the block; frames outside it depend on the pool."""
    frame: FrameType | None = sys._getframe()
    while frame is not None and frame is not block:
        if frame.f_code.co_filename == file:
            name = str(frame.f_globals.get("__name__", ""))
            # Workers import the main script under its file's name.
            is_script = name in ("__main__", "__mp_main__") and "__file__" in frame.f_globals
            return Path(file).stem if is_script else name
        frame = frame.f_back
    return ""


def reissue(recorded: Iterable[Mapping[str, Any]]) -> None:
    """Issue recorded warnings from their original module and line, so that filters apply.

    A warning without a location is issued from the user's code that started the seeds.
    """
    for one in recorded:
        if one.get("of_setup"):  # it would fail the tests of those who treat warnings as errors
            continue
        warning = _rebuild(one["category"], one["message"])
        if not (name := one.get("module")):
            warn_user(warning)
            continue
        module = sys.modules.get(name)  # stored data imports nothing
        file, line = getattr(module, "__file__", None) or name, one.get("line", 0)
        warnings.warn_explicit(
            warning, type(warning), file, line, getattr(module, "__name__", name)
        )


def _rebuild(category: str, message: str) -> Warning:
    """Create a warning of the recorded category, or else a `UserWarning`."""
    module, _, name = category.partition(":")
    cls: Any = getattr(sys.modules.get(module), name, None)
    if isinstance(cls, type) and issubclass(cls, Warning):
        with suppress(Exception):  # its __new__ or __str__ may need what was not recorded
            warning = cls.__new__(cls, message)  # __init__ may take other arguments
            if str(warning) == message:
                return warning
    return UserWarning(message)
