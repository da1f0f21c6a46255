"""Applies a node's restart policy, and decides whether its command has ever started."""

from __future__ import annotations

from collections import deque

from splitbrain.protocols.api import SECOND
from splitbrain.sim.cluster.node import Node
from splitbrain.sim.programs.output import strip_ansi_colours
from splitbrain.sim.units import format_duration

_START_US = 1 * SECOND  # as in supervisord, a process that exits sooner has failed to start
_LAST_LINES = 3


class NonZeroExit(Exception):
    """A command exited with a status other than 0, and has no restart policy."""


class Supervisor:
    """Follows the incarnations of one node, and makes the run inconclusive if none has started.

    Attributes:
        has_sent: Whether the current incarnation has sent data.
        is_idle: Whether it has not bound a socket either, and waits for input.
        output: Its last lines.
    """

    def __init__(self, node: Node) -> None:
        self._node = node
        self._start_delay_us: int = node.process.start_delay_us
        self.has_sent = self.is_idle = False
        self.output: deque[str] = deque(maxlen=_LAST_LINES)
        self._booted_us: int | None = None
        self._has_started = False
        self._failed_start = ""
        node.cluster.cleanup.callback(self._report_failed_start)

    def remaining_start_delay(self) -> int:
        """Return the time in µs for which ``start_delay`` still keeps the node down."""
        return max(0, self._start_delay_us - self._node.cluster.now)

    def record_boot(self) -> None:
        """Begin an incarnation."""
        self._booted_us, self.has_sent, self.is_idle = self._node.cluster.now, False, False
        self.output.clear()

    def record_kill(self) -> None:
        """End the incarnation, by a fault or with the run, unless it has exited."""
        if self._booted_us is not None and self.is_idle and not self.has_sent:
            self._failed_start = f"it waited for input{self._last_output()}. Set `stdin`"
        elif self._booted_us is not None:
            self._has_started |= self._node.cluster.now - self._booted_us >= _START_US
        self._booted_us = None

    def record_exit(self, status: int) -> int | None:
        """End the incarnation. Return the delay before its restart in µs, or None."""
        assert self._booted_us is not None
        uptime_us, self._booted_us = self._node.cluster.now - self._booted_us, None
        if self.has_sent and (status == 0 or uptime_us >= _START_US):
            self._has_started = True
        else:
            unused = "" if self.has_sent else ", without having used the network"
            self._failed_start = (
                f"it exited with status {status} after {format_duration(uptime_us)}{unused}"
                f"{self._last_output()}"
            )
        keys = self._node.process
        restarts = keys.restart == "always" or (keys.restart == "on-failure" and status != 0)
        return max(1, keys.restart_delay_us) if restarts else None

    def exit_error(self, status: int) -> NonZeroExit:
        """Return the error for an unexpected exit."""
        error = NonZeroExit(f"the command exited with status {status}{self._last_output()}")
        error.add_note("If that is intended, set `restart: on-failure` or `unhandled: log`.")
        return error

    def _last_output(self) -> str:
        text = " / ".join(strip_ansi_colours(line).strip()[:200] for line in self.output)
        return f"; its last output was: {text}" if text else ""

    def _report_failed_start(self) -> None:
        self.record_kill()
        if self._start_delay_us >= max(1, self._node.cluster.now):
            self._failed_start = f"its `start_delay` is {format_duration(self._start_delay_us)}"
        if self._failed_start and not self._has_started:
            why = f"{self._node.id} never started: {self._failed_start}"
            self._node.cluster.inconclusive.setdefault("never-started", why)
