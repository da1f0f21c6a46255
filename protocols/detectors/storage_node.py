"""A storage node that its peers monitor by heartbeats: the smallest model of a gray failure.

Claim
  If heartbeats wait for the node's writes, a node whose disk hangs is suspected like one that has
  crashed. If they come from a thread of their own, no detector ever suspects it.
Source
  CockroachDB, pull request 41761, "storage: write to local storage before updating liveness".
Assumptions
  Those of `PushHeartbeat`.
Left out
  Clients and data: a counter stands for the node's writes. Nobody acts on a suspicion.
Invariants
  `hung_disks_are_suspected`, with ``heartbeats_wait``.
How to run it
  ``splitbrain run cockroachdb-disk-stall``
"""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.api import (
    MS,
    Context,
    NodeId,
    durable,
    message,
    on,
    on_timer,
    process,
    timer,
)
from splitbrain.protocols.detectors.heartbeat import Heartbeat, PushHeartbeat

__all__ = ["EarlyHeartbeat", "StorageNode", "WriteDue", "hung_disks_are_suspected"]

_HUNG_INTERVALS = 10
"""A disk counts as hung once it has stored nothing for this many heartbeat intervals."""


@message(depends_on=("generation",))
class EarlyHeartbeat(Heartbeat):
    """A heartbeat that does not wait for the node's other writes."""


@timer
class WriteDue:
    """Time for the node's next write."""


@process(clock=True)
class StorageNode(PushHeartbeat):
    """A heartbeat detector on a node that writes to its disk regularly.

    Attributes:
        write_interval_us: The time between two writes.
        heartbeats_wait: Whether a heartbeat leaves only once the earlier writes are durable.
    """

    write_interval_us: int = 100 * MS
    heartbeats_wait: bool = False

    writes: int = durable(0)

    def on_start(self, ctx: Context) -> None:
        """Start the detector and the writes."""
        super().on_start(ctx)
        ctx.set_timer(WriteDue(), after=self.write_interval_us)

    @on_timer(WriteDue)
    def write(self, ctx: Context, t: WriteDue) -> None:
        """Write once, without waiting for the previous write."""
        self.writes += 1
        ctx.set_timer(t, after=self.write_interval_us)

    def disseminate_heartbeat(self, ctx: Context) -> None:
        """Send every peer a heartbeat of the chosen kind."""
        kind = Heartbeat if self.heartbeats_wait else EarlyHeartbeat
        for peer in self.peers:
            ctx.send(peer, kind(self.generation, self.sequence))

    @on(EarlyHeartbeat)
    def receive_early_heartbeat(self, ctx: Context, src: NodeId, m: EarlyHeartbeat) -> None:
        """Handle it like any heartbeat: the receiver cannot tell what it has waited for."""
        self.receive_heartbeat(ctx, src, m)


def hung_disks_are_suspected(state: Any) -> str | None:
    """Every detector suspects a peer whose disk has stored nothing for ten heartbeat intervals."""
    for peer, writer in state.items():
        pending = writer.writes - state.stored(peer)["writes"]
        if pending * writer.write_interval_us <= _HUNG_INTERVALS * writer.interval_us:
            continue
        for node, monitor in state.items():
            trusting = [
                name for name, _ in monitor.detectors if (name, peer) not in monitor.suspected
            ]
            if trusting and peer in monitor.monitored_peers:
                detectors = " and ".join(trusting)
                return f"{peer} has {pending} writes pending, but {node} trusts it ({detectors})"
    return None
