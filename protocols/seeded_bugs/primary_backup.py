"""Seeded bugs for :mod:`splitbrain.protocols.primary_backup`."""

from __future__ import annotations

from splitbrain.protocols.api import Context, NodeId, on, process
from splitbrain.protocols.clients.messages import Request
from splitbrain.protocols.machines import is_read_only
from splitbrain.protocols.primary_backup.server import PrimaryBackup
from splitbrain.protocols.primary_backup.view_service import ViewService

__all__ = ["BeginsAgain", "MovesOnTooEarly", "ReadsAlone"]


@process
class ReadsAlone(PrimaryBackup):
    """The primary serves reads without forwarding them to the backup.

    A deposed primary returns stale data, as MongoDB's did (Kingsbury, "Jepsen: MongoDB stale
    reads", 2015).
    """

    @on(Request)
    def receive_request(self, ctx: Context, src: NodeId, m: Request) -> None:
        if self.is_active_primary and is_read_only(m.command):
            self.execute_and_reply(ctx, m)
        else:
            super().receive_request(ctx, src, m)


@process
class BeginsAgain(PrimaryBackup):
    """A primary that lost its data in a crash restarts from an empty state.

    Similar to an auto-restarting Redis primary without persistence, whose replicas copy its empty
    data set ("Safety of replication when master has persistence turned off").
    """

    def is_first_primary(self) -> bool:
        return True


@process
class MovesOnTooEarly(ViewService):
    """The view service starts a new view before the current one is acknowledged.

    It can promote a backup that has no data yet, and the deposed primary discards the only copy.
    """

    def next_primary_and_backup(self) -> tuple[NodeId | None, NodeId | None]:
        self.ready = tuple(self.missed)
        return super().next_primary_and_backup()
