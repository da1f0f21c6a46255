"""Follows an administrative command, which runs once on a node of its own and must succeed."""

from __future__ import annotations

from splitbrain.sim.programs.command.supervisor import Supervisor
from splitbrain.sim.programs.lifecycle import ADMIN_FAILED
from splitbrain.sim.units import format_duration


class AdminSupervisor(Supervisor):
    """Ends start-up when a ``bootstrap`` has succeeded, and withholds the verdict if one fails."""

    def is_unexpected_exit(self, status: int) -> bool:
        """Return False: the failure of a command says nothing about the servers' correctness."""
        return False

    def record_exit(self, status: int) -> None:
        """End the command, which never restarts."""
        node, cluster = self._node, self._node.cluster
        self._booted_us, cluster.last_admin_exit_us = None, cluster.now
        cluster.inconclusive.pop(f"{node.id}-unfinished", None)
        if status == 0:
            self._startup.record_ready(node.id)
            return
        what = f"exited with status {status} at {format_duration(cluster.now)}"
        cluster.inconclusive.setdefault(ADMIN_FAILED, self._describe(what))
        self._startup.give_up()

    def _describe(self, what: str) -> str:
        return f"the command `{self._node.process.text}` {what}{self.describe_last_actions()}"

    def _report_failed_start(self) -> None:
        if self._booted_us is not None:
            what = f"had not exited by {format_duration(self._node.cluster.now)}"
            self._node.cluster.inconclusive[f"{self._node.id}-unfinished"] = self._describe(what)
