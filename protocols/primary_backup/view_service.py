"""The view service, which assigns the primary and backup in a sequence of numbered views.

Claim
  At most one server has the data and is the primary of the latest view. If a primary dies while its
  backup has the data, the backup is promoted.
Paper
  MIT 6.824 Distributed Systems, Spring 2013, Lab 2, Part A: "The Viewservice"; after Budhiraja,
  Marzullo, Schneider and Toueg, "The Primary-Backup Approach", 1993. Part B is in
  :mod:`splitbrain.protocols.primary_backup.server`.
Assumptions
  Messages may be lost, delayed or duplicated. While the single view service is down, the view
  cannot change.
Differences
  The view is on disk, so that the service may crash. A server pings with the number of a view only
  when it has the data of that view, and only such a backup is promoted: the lab's could be asked to
  take over before it got the data. A restarted server also says in which view it crashed, so that
  it is replaced even if it had never pinged with that view's number.
Invariants
  Views are numbered without gaps. Each begins only when a server has pinged with the number of the
  one before: its primary, or its backup, which has the data from that primary.
Parameters
  A server is declared dead after ``dead_pings`` missed pings. The servers have their own parameter
  ``ping_interval``, so if you change it here, change it there too.
How to run it
  ``splitbrain run primary-backup``.
"""

from __future__ import annotations

from typing import Final

from splitbrain.protocols.api import (
    MS,
    Context,
    Map,
    NodeId,
    durable,
    message,
    observation,
    on,
    on_timer,
    process,
    timer,
    volatile,
)
from splitbrain.protocols.spec import check_parameter_minimums

__all__ = ["NewView", "Ping", "TickDue", "View", "ViewService", "check_parameters"]

DEAD: Final = 1_000_000
"""The missed-ping count that marks a server as definitely dead."""


@message
class View:
    """A view: its number, counted from 1, and its primary and backup, if any."""

    number: int = 0
    primary: NodeId | None = None
    backup: NodeId | None = None


@message
class Ping:
    """A server's heartbeat to the view service.

    Attributes:
        number: The server's current view number, or 0 if it does not hold the replicated state.
        lost: The number of the view in which the server last crashed as primary or backup, or 0 if
            it never did.
    """

    number: int
    lost: int = 0


@observation
class NewView:
    """The view service started a new view."""

    number: int
    primary: NodeId | None
    backup: NodeId | None


@timer
class TickDue:
    """Timer for the periodic check for failed servers."""


@process
class ViewService:
    """The view service. It considers a server dead after more than ``dead_pings`` missed pings."""

    me: NodeId
    ping_interval_us: int = 100 * MS
    dead_pings: int = 5  # missed pings tolerated

    view: View = durable(View())
    ready: tuple[NodeId, ...] = durable(())
    """The servers that have acknowledged the current view, and so have its data."""
    missed: Map[NodeId, int] = volatile(Map())
    """The number of ping intervals since each server's last ping."""

    def on_start(self, ctx: Context) -> None:
        """Assume that the primary and backup are alive until they have had time to ping."""
        for server in (self.view.primary, self.view.backup):
            if server is not None:
                self.missed = self.missed.set(server, 0)
        ctx.set_timer(TickDue(), after=self.ping_interval_us)

    @on(Ping)
    def receive_ping(self, ctx: Context, src: NodeId, m: Ping) -> None:
        """Record a server's heartbeat and reply with the current view.

        A server that restarted during the current view has lost its data and counts as dead.
        """
        restarted = m.number == 0 and m.lost == self.view.number > 0
        self.missed = self.missed.set(src, DEAD if restarted else 0)
        if m.number == self.view.number and m.number and src not in self.ready:
            self.ready = (*self.ready, src)
        ctx.send(src, self.view)

    @on_timer(TickDue)
    def change_view_if_needed(self, ctx: Context, t: TickDue) -> None:
        """Start a new view if the primary or backup has failed, or a vacancy can be filled."""
        self.missed = Map((server, missed + 1) for server, missed in self.missed.items())
        primary, backup = self.next_primary_and_backup()
        if (primary, backup) != (self.view.primary, self.view.backup):
            self.view, self.ready = View(self.view.number + 1, primary, backup), ()
            ctx.observe(NewView(self.view.number, primary, backup))
        ctx.set_timer(TickDue(), after=self.ping_interval_us)

    def next_primary_and_backup(self) -> tuple[NodeId | None, NodeId | None]:
        """Return the primary and backup that the next view should have."""
        primary, backup = self.view.primary, self.view.backup
        if primary is None:
            return self.find_backup_candidate(), None  # the first primary may be any server
        if not self.ready:
            return primary, backup  # the primary has not acknowledged this view yet
        if not self.is_alive(primary):
            if backup not in self.ready or not self.is_alive(backup):
                return primary, backup  # nobody else has the data
            primary, backup = backup, None
        return primary, backup if self.is_alive(backup) else self.find_backup_candidate(primary)

    def is_alive(self, server: NodeId | None) -> bool:
        """Return whether ``server`` has pinged recently enough to be considered alive."""
        return server is not None and self.missed.get(server, DEAD) <= self.dead_pings

    def find_backup_candidate(self, primary: NodeId | None = None) -> NodeId | None:
        """Return a live server other than ``primary``, or None."""
        return next((s for s in self.missed if s != primary and self.is_alive(s)), None)


def check_parameters(process: ViewService) -> None:
    """Raise ValueError unless the ping interval and ``dead_pings`` are positive."""
    check_parameter_minimums(process, ping_interval_us=1, dead_pings=1)
