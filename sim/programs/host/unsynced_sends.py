"""Finds the moment at which a power loss exposes a reply that was sent before its fsync."""

from __future__ import annotations

from collections.abc import Iterable

from splitbrain.sim.cluster.node import Node
from splitbrain.sim.programs.host.running import outside_simulation
from splitbrain.sim.programs.output import UnsyncedSend


class UnsyncedSends:
    """Reports `UnsyncedSend` to the faults that wait for it.

    Only the changes since the previous send count. Otherwise one file that is never synced, such as
    a pid file, would make every message match.
    """

    def __init__(self, node: Node) -> None:
        self._node = node
        self._unsynced: dict[object, int] = {}  # the number of the latest change to each inode
        self.has_sent = False

    def note_change(self, inodes: Iterable[object], number: int) -> None:
        """Record a change to files or directories, and its position among the volume's changes."""
        if (stepping := self._node.stepping) is not None and stepping.listener is not None:
            self._unsynced.update(dict.fromkeys(inodes, number))

    def note_sync(self, synced: object, upto: float) -> None:
        """Record an fsync of one inode, or of all if it is None, that covers ``upto`` changes."""
        for inode, latest in list(self._unsynced.items()):
            if synced in (inode, None) and latest <= upto:
                del self._unsynced[inode]

    def note_send(self) -> None:
        """Record that data was sent to another node."""
        if self._unsynced:
            self._unsynced.clear()
            self.has_sent = True

    def report(self) -> None:
        """Report such a send. Call this before a file operation, and at the end of a step.

        Reporting so late lets the step's other messages out, any of which may be the early reply.
        """
        if self.has_sent:
            self.has_sent = False
            stepping = self._node.stepping
            if stepping is not None and stepping.listener is not None and not stepping.escapes:
                with outside_simulation():
                    stepping.notify_fault_triggers("observes", UnsyncedSend())

    def clear(self) -> None:
        """Forget the changes and sends of an incarnation that has ended."""
        self._unsynced.clear()
        self.has_sent = False
