"""Carries the Python warnings of a seed from its worker to the caller, as plain data."""

from __future__ import annotations

import sys
import warnings
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any

_MAX_PER_SEED = 10


@contextmanager
def recorded_warnings() -> Iterator[list[dict[str, str]]]:
    """Record the block's distinct warnings in the list that this yields, instead of showing them.

    The result is the same in every process, whatever its filters and its earlier seeds: changing
    the filters also makes Python forget which warnings it has shown.
    """
    found: list[dict[str, str]] = []

    def record(message: Warning | str, category: type[Warning], *_: object) -> None:
        one = {"category": f"{category.__module__}:{category.__name__}", "message": str(message)}
        if len(found) < _MAX_PER_SEED and one not in found:
            found.append(one)

    with warnings.catch_warnings(action="default"):
        # The garbage collector raises these, so they may concern an earlier seed.
        warnings.simplefilter("ignore", ResourceWarning)
        warnings.showwarning = record  # type: ignore[assignment]
        yield found


def reissue(recorded: Iterable[Mapping[str, Any]]) -> None:
    """Issue recorded warnings in this process. An unknown category becomes `UserWarning`."""
    for one in recorded:
        module, _, name = one["category"].partition(":")
        category: Any = getattr(sys.modules.get(module), name, None)  # stored data imports nothing
        if not (isinstance(category, type) and issubclass(category, Warning)):
            category = UserWarning
        warnings.warn(one["message"], category, stacklevel=3)
