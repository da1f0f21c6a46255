"""Excuses the exceptions of an invariant or a probe that reads a command which is still starting.

A script defines its variables one by one, so a *reader* (an invariant or a probe) may raise merely
because it has come too early. The start counts as finished once the reader has run without an
exception. Nothing is checked until then, so a start that takes too long makes the run inconclusive.

While one node restarts, the invariant is evaluated as if that node were down, so that the others
are still checked. The run is inconclusive if the invariant raises until the end or for half of the
run, or for more than a second with an error such as a missing key or index.
"""

from __future__ import annotations

from collections.abc import Callable
from pathlib import PurePath
from typing import TYPE_CHECKING, TypeVar

from splitbrain._runtime.error_attribution import describe_error, error_location
from splitbrain.protocols.api import SECOND
from splitbrain.sim.programs.lifecycle import AppUsage, NotDefinedYet
from splitbrain.sim.units import format_duration

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster
    from splitbrain.sim.cluster.node import Node

T = TypeVar("T")
_MISSING_STATE = (AttributeError, LookupError, NameError, TypeError, ValueError)


class StartupErrors:
    """The exceptions of one reader. The run is inconclusive if they outlast the start.

    A ``boot`` is a number that changes whenever one of the nodes that are read starts again. It is
    None while a script has not even begun.
    """

    def __init__(self, cluster: Cluster, reader: str) -> None:
        self._cluster, self._reader = cluster, reader
        self._proven_boot: int | None = None  # the latest boot in which the reader has succeeded
        self._failing_since_us: int | None = None
        self._longest_start_us = self._skipped_us = 0  # the longest and the total time of failing
        # The boot and the time since which the reader has raised errors that might be real bugs.
        self._suspect: tuple[int, int] | None = None
        self._error = ""
        cluster.cleanup.callback(self._report_lasting_error)

    @property
    def is_failing(self) -> bool:
        """Whether the reader's last call raised."""
        return self._failing_since_us is not None

    @property
    def last_error(self) -> str:
        """The latest exception that was excused, and where it was raised."""
        return self._error

    def call(self, reader: Callable[[], T], boot: int | None, otherwise: T) -> T:
        """Return the reader's result, or ``otherwise`` if a start explains its exception."""
        self._report_suspect_error()
        try:
            result = reader()
        except _MISSING_STATE as error:
            if not self._excuse(error, boot):
                raise
            return otherwise
        self._record_success(boot)
        return result

    def _excuse(self, error: Exception, boot: int | None) -> bool:
        is_starting = boot is None or boot != self._proven_boot
        if not (is_starting or isinstance(error, NotDefinedYet)):
            return False
        if self._failing_since_us is None:
            self._failing_since_us = self._cluster.now
        self._error = f"{describe_error(error)} ({PurePath(error_location(error)).name})"
        if boot is None or isinstance(error, NotDefinedYet):
            self._suspect = None
        elif self._suspect is None or self._suspect[0] != boot:
            self._suspect = boot, self._cluster.now
        return True

    def _report_suspect_error(self) -> None:
        """Excuse an error such as a missing key only briefly, because it may be a real bug."""
        if self._suspect is not None and self._cluster.now - self._suspect[1] > SECOND:
            self._make_inconclusive(f"for over 1s from {format_duration(self._suspect[1])}")

    def _make_inconclusive(self, when: str) -> None:
        why = f"{self._reader} raised {when}: {self._error}"
        self._cluster.inconclusive.setdefault("unreadable-state", why)

    def _record_success(self, boot: int | None) -> None:
        self._suspect = None
        self._proven_boot = boot if boot is not None else self._proven_boot
        if self._failing_since_us is not None:
            start_us = self._cluster.now - self._failing_since_us
            self._failing_since_us = None
            self._longest_start_us = max(self._longest_start_us, start_us)
            self._skipped_us += start_us

    def _report_lasting_error(self) -> None:
        self._report_suspect_error()
        if self._skipped_us > max(SECOND, self._cluster.now // 2):
            self._make_inconclusive(f"during {format_duration(self._skipped_us)} of the run")
        if self._failing_since_us is None:
            return
        # A node may have restarted just before the end, and need about as long as it did earlier.
        lasted_us = self._cluster.now - self._failing_since_us
        if self._proven_boot is None or lasted_us > 2 * self._longest_start_us + SECOND:
            self._cluster.inconclusive.pop("unreadable-state", None)
            self._make_inconclusive(f"from {format_duration(self._failing_since_us)} until the end")


def _is_about_to_crash(node: Node) -> bool:
    host = getattr(node.guest, "host", None)
    return node.up and host is not None and not host.alive


class InvariantErrors(StartupErrors):
    """The exceptions of a predicate on all nodes."""

    def evaluate(self, evaluate: Callable[[], T], otherwise: T) -> T:
        """Return the predicate's result. In a run without commands, no exception is excused."""
        usage, nodes = self._cluster.get_or_create_shared_state(AppUsage), self._cluster.nodes
        if not usage.commands:
            return evaluate()
        if any(_is_about_to_crash(nodes[node]) for node in usage.commands):
            return otherwise  # the crash follows at once, and the predicate is evaluated after it
        have_begun = all(begun or not nodes[node].up for node, begun in usage.commands.items())
        return self.call(evaluate, usage.command_starts if have_begun else None, otherwise)
