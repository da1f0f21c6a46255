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
        self._error = self._unexcused = ""
        cluster.cleanup.callback(self.report_lasting_error)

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
        self._note_suspect_error()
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
        if isinstance(error, AttributeError):
            self._error += self._describe_owner(error.obj)
        if boot is None or isinstance(error, NotDefinedYet):
            self._suspect = None
        elif self._suspect is None or self._suspect[0] != boot:
            self._suspect = boot, self._cluster.now
        return True

    def _describe_owner(self, owner: object) -> str:
        """Name the node whose process or ``app`` lacks an attribute, and how to leave it out."""
        cluster = self._cluster
        for name, node in cluster.nodes.items():
            app = getattr(getattr(node.guest, "host", None), "app", None)
            if owner is not None and (owner is node.process or owner is app):
                others = [kind for kind, nodes in cluster.kinds.items() if name not in nodes]
                if not others or not isinstance(self, InvariantErrors):
                    return f" on {cluster.describe_node(name)}"
                example = f"state.of_kind({others[0]!r})"
                return f" on {cluster.describe_node(name)}; to leave it out, loop over {example}"
        return ""

    def _note_suspect_error(self) -> None:
        """Excuse an error such as a missing key only briefly, because it may be a real bug."""
        if self._suspect is not None and self._cluster.now - self._suspect[1] > SECOND:
            when = f"for over 1s from {format_duration(self._suspect[1])}"
            self._unexcused = self._unexcused or self._describe(when)

    def _describe(self, when: str) -> str:
        return f"{self._reader} raised {when}: {self._error}"

    def _record_success(self, boot: int | None) -> None:
        self._suspect = None
        self._proven_boot = boot if boot is not None else self._proven_boot
        if self._failing_since_us is not None:
            start_us = self._cluster.now - self._failing_since_us
            self._failing_since_us = None
            self._longest_start_us = max(self._longest_start_us, start_us)
            self._skipped_us += start_us

    def describe_lasting_error(self) -> str:
        """Return the exception that no start excuses, if the run ends now, or else ""."""
        now, since_us = self._cluster.now, self._failing_since_us
        # A node may have restarted just before the end, and need about as long as it did earlier.
        if since_us is not None and (
            self._proven_boot is None or now - since_us > 2 * self._longest_start_us + SECOND
        ):
            return self._describe(f"from {format_duration(since_us)} until the end")
        self._note_suspect_error()
        if not self._unexcused and self._skipped_us > max(SECOND, now // 2):
            return self._describe(f"during {format_duration(self._skipped_us)} of the run")
        return self._unexcused

    def report_lasting_error(self) -> str:
        """Make the run inconclusive if there is a lasting error, and return it."""
        if why := self.describe_lasting_error():
            self._cluster.inconclusive.setdefault("unreadable-state", why)
        return why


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
