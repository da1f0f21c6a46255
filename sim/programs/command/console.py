"""A channel to a running command through its standard streams, which no network fault affects."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from splitbrain.sim.programs.host.host import Host


class Console:
    """The terminal of one incarnation, in either runtime.

    Attributes:
        filter_line: Returns what to keep of a line of output, or None to keep it out of the trace.
    """

    def __init__(self, host: Host) -> None:
        self.filter_line: Callable[[str], str | None] = str  # keeps every line
        self._early: list[str] = []  # the input before `attach`
        self._write: Callable[[str], None] = self._early.append

    def type_line(self, line: str) -> None:
        """Append a line to the command's input, even before it has started."""
        self._write(line)

    def attach(self, write: Callable[[str], None]) -> None:
        """Pass all lines of input to a runtime's ``write``."""
        self._write = write
        while self._early:
            write(self._early.pop(0))
