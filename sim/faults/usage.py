"""The record of what a planned fault has affected, which its handler keeps up to date."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from splitbrain.protocols.values import NodeId
from splitbrain.sim.faults import faults as f
from splitbrain.sim.units import format_duration


@dataclass(slots=True)
class Usage:
    """Tracks the effect of one planned fault.

    ``touched`` counts the affected nodes, messages or writes; 0 means that the fault tested
    nothing. ``used_up_us`` is the time at which a message fault affected its last message, or None.
    If a protocol event has triggered the fault, ``fired`` is a copy of the fault with its actual
    start and end times.
    """

    index: int
    fault: Any
    touched: int = 0
    targets: tuple[NodeId, ...] = ()
    used_up_us: int | None = None
    fired: f.Fault | None = None

    @property
    def fault_with_actual_times(self) -> Any:
        """The fault with its actual start and end times, or None if it was never triggered."""
        return self.fault if self.fault.after is None else self.fired

    @property
    def start_time_us(self) -> int:
        """The time at which the fault starts, in µs.

        If the fault's triggering event has not occurred, this is when it began to wait for the
        event.
        """
        return (self.fired or self.fault).at_us

    @property
    def trigger_status_suffix(self) -> str:
        """A suffix for the description of a triggered fault, saying whether and when it fired."""
        if self.fired is not None:
            return f" (triggered at {format_duration(self.start_time_us)})"
        return "" if self.fault.after is None else " (never triggered)"


Undo = Callable[[int], None]
"""Ends a fault, given the trace event of its end."""
StartHandler = Callable[[Usage, int], Undo | None]
"""Starts a fault, given the trace event of its start. Returns None if there is nothing to undo."""
