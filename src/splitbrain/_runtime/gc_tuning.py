"""Control when the garbage collector runs.

Runs and searches allocate many small objects but almost no cycles, so reference counting frees
nearly all. The collector stays enabled, because users' handlers and invariants may create cycles.
"""

from __future__ import annotations

import gc
import operator
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from typing import Any

_GC_THRESHOLD = 10_000


@contextmanager
def rare_gc(threshold: int = _GC_THRESHOLD) -> Iterator[None]:
    """Make garbage collection less frequent within the context.

    Raises the generation 0 threshold to this many allocations; Python's default is 700 or 2,000,
    depending on the version.
    """
    was = gc.get_threshold()[0]
    if not 0 < was < threshold:
        yield
        return
    gc.set_threshold(threshold)
    try:
        yield
    finally:
        gc.set_threshold(was)


def call_without_gc(builtin: Callable[..., Any], *args: object) -> Any:
    """Call a function written in C so that no garbage collection starts inside it.

    Python 3.11 may collect at any allocation; later versions collect only between bytecodes.
    """
    if sys.version_info >= (3, 12):
        return builtin(*args)
    # Zero the threshold instead of calling `gc.disable`: another thread may toggle that flag to
    # keep an asyncio program deterministic. `map` runs no bytecode between the two calls, so the
    # GIL is not released between them.
    calls = map(operator.call, [partial(gc.set_threshold, 0), partial(builtin, *args)])
    was = gc.get_threshold()[0]
    try:
        _, result = calls
    finally:
        gc.set_threshold(was)
    return result
