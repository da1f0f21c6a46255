"""The interface through which `Machine`, `Kernel` and `World` use a `Host` without importing it."""

from __future__ import annotations

import sys
import warnings
from collections.abc import Callable
from typing import Any, Protocol, TypeVar

from splitbrain.protocols.api import Context, timer
from splitbrain.sim.programs.host.loop import LoopHost

T = TypeVar("T")


@timer
class Wake:
    """The earliest timer of the event loop or of TCP is due."""


class MachineHost(LoopHost, Protocol):
    """A host, as its machine sees it. `Host` describes the members."""

    wake_us: int

    def call_in_context(self, function: Callable[..., T], *args: Any) -> T: ...
    def run_event_step(self, ctx: Context, event: Callable[..., object]) -> None: ...
    def mark_wake_timer_unset(self) -> None: ...
    def snapshot_fields_at_crash(self) -> None: ...
    def restore_crash_snapshot(self) -> None: ...
    def release_program_objects(self) -> None: ...


def run_cleanup_in_dead_host(host: MachineHost, action: Callable[[], object]) -> None:
    """Run cleanup code in a dead host, silencing its complaints about unclosed resources."""
    hook, sys.unraisablehook = sys.unraisablehook, lambda error: None
    # Not catch_warnings, after which every warning that was shown once would be shown again.
    filters, warnings.filters = warnings.filters, [("ignore", None, Warning, None, 0)]
    try:
        host.call_in_context(host.loop.run_finalizers, action)
    finally:
        warnings.filters = filters
        sys.unraisablehook = hook
