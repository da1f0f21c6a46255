"""``threading.local`` for simulated threads.

All simulated threads run in one real thread, so the C implementation would give them the same
attributes. During a run, `Local` replaces the class, and `SharedLocal` wraps existing instances.
"""

from __future__ import annotations

import _threading_local
from typing import Any

from splitbrain.sim.programs.host.threads.scheduler import running

Local: Any = _threading_local.local
"""The standard library's Python implementation. It asks ``threading.current_thread``."""


class SharedLocal:
    """Wraps a real ``threading.local()``, such as one that a module created at import.

    In a host, each simulated thread has its own attributes. Outside, the real object is used.
    """

    __slots__ = ("_parts",)

    def __init__(self, real: Any) -> None:
        object.__setattr__(self, "_parts", (real, _InheritingLocal(real)))

    def __getattribute__(self, name: str) -> Any:
        return getattr(_storage_of(self), name)

    def __setattr__(self, name: str, value: object) -> None:
        setattr(_storage_of(self), name, value)

    def __delattr__(self, name: str) -> None:
        delattr(_storage_of(self), name)


class _InheritingLocal(Local):  # type: ignore[misc]
    def __init__(self, real: Any) -> None:
        # What a module has set at import belongs to the main thread.
        if (host := running.host) is not None and host.threads.current in (None, host.threads.main):
            self.__dict__.update(vars(real))


def _storage_of(local: SharedLocal) -> Any:
    real, simulated = object.__getattribute__(local, "_parts")
    return real if running.host is None else simulated
