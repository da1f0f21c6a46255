"""Seeded bugs for chain replication, :mod:`splitbrain.protocols.chain`."""

from __future__ import annotations

from splitbrain.protocols.api import Context, Map, NodeId, on, process
from splitbrain.protocols.chain.master import Master, Pong
from splitbrain.protocols.chain.server import ChainServer

__all__ = [
    "KeepsItsOldCopy",
    "LeasesOutlastItsPatience",
    "OutlivesItsLease",
    "TakesSentForDone",
]


@process
class TakesSentForDone(ChainServer):
    """Acknowledges in-flight updates on reconfiguration instead of resending them (section 3.2).

    The Sent list exists so that a new successor gets these updates. Discarding it loses
    acknowledged writes.
    """

    @on(Pong)
    def receive_pong(self, ctx: Context, src: NodeId, m: Pong) -> None:
        if m.chain.number > self.chain.number:
            for request in self.sent.values():
                self.answer_update(ctx, request)
            self.sent = Map()
        super().receive_pong(ctx, src, m)


@process
class KeepsItsOldCopy(ChainServer):
    """A removed server rejoins with its stale data instead of requesting a state transfer.

    Similar to Elasticsearch promoting stale shards to primary (issue 14739).
    """

    @on(Pong)
    def receive_pong(self, ctx: Context, src: NodeId, m: Pong) -> None:
        before = self.machine, self.sessions, self.done
        super().receive_pong(ctx, src, m)
        if self.machine is None:
            self.machine, self.sessions, self.done = before


@process
class OutlivesItsLease(ChainServer):
    """A partitioned tail keeps serving after its lease has expired and it has been replaced.

    Similar to a Redis primary that serves clients until it learns of the failover (Kingsbury,
    "Jepsen: Redis", 2013).
    """

    def can_serve(self, ctx: Context) -> bool:
        return self.machine is not None


@process
class LeasesOutlastItsPatience(Master):
    """The master removes an unresponsive server before that server's lease has expired.

    A partitioned tail serves stale reads for the rest of its lease.
    """

    def lease_us(self) -> int:
        return 3 * self.dead_pings * self.ping_interval_us
