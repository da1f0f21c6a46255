"""One pair of async generator hooks for all hosts.

Setting the hooks is audited, and so too slow for every step. These two stay in place during a run,
and pass each generator to the loop of the host that first iterates it.
"""

from __future__ import annotations

import sys
import weakref
from collections.abc import AsyncGenerator, Iterator
from contextlib import contextmanager, suppress
from typing import Any

from splitbrain.sim.programs.host.running import running

_address_of = object.__hash__
# A generator has lost its weak references when it is finalized, so this is keyed by address. The
# entry of one that needs no finalizer stays until another generator gets its address.
_loops: dict[int, weakref.ref[Any] | None] = {}


def _on_first_iteration(generator: AsyncGenerator[Any, Any]) -> None:
    loop: Any = running.host and running.host.loop
    _loops[_address_of(generator)] = loop and weakref.ref(loop)
    if loop is not None:
        loop._asyncgen_firstiter_hook(generator)


def _on_finalization(generator: AsyncGenerator[Any, Any]) -> None:
    if (reference := _loops.pop(_address_of(generator), None)) is None:
        with suppress(StopIteration):  # it belongs to no host, so do what Python does without hooks
            generator.aclose().send(None)
    elif (loop := reference()) is not None:
        loop._asyncgen_finalizer_hook(generator)


HOOKS = _on_first_iteration, _on_finalization


@contextmanager
def keep_generator_hooks() -> Iterator[None]:
    """Leave `HOOKS` in place within the context, unless the thread has other hooks."""
    if any(sys.get_asyncgen_hooks()):
        yield
        return
    sys.set_asyncgen_hooks(*HOOKS)
    try:
        yield
    finally:
        if sys.get_asyncgen_hooks() == HOOKS:
            sys.set_asyncgen_hooks(None, None)
