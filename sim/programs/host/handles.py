"""asyncio's handles, built without their constructors, which mostly serve debug mode."""

from __future__ import annotations

import asyncio
from typing import Any

_Timer: Any = asyncio.TimerHandle  # its private members have no type stubs
_Handle: Any = asyncio.Handle
_is_patched = getattr(_Handle._run, "__globals__", None) is not vars(asyncio.events)
STANDARD_RUN = None if _is_patched else _Handle._run
"""CPython's ``Handle._run``. Libraries replace it, for example to find slow callbacks."""


class Handle(_Handle):  # type: ignore[misc]
    """A callback that is ready. Whoever creates it assigns the slots."""

    __slots__ = ()
    __init__ = object.__init__
    _source_traceback = _repr = None


class TimerHandle(_Timer):  # type: ignore[misc]
    """A callback with a deadline. Whoever creates it assigns the slots."""

    __slots__ = ()
    __init__ = object.__init__
    _source_traceback = _repr = None

    def __lt__(self, other: Any) -> bool:
        return self._when < other._when  # type: ignore[no-any-return]

    def cancel(self: Any) -> None:
        if not self._cancelled:
            self._loop._timer_cancelled_count += self._scheduled
            self._cancelled, self._callback, self._args = True, None, None
