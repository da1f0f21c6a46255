"""Seeded bugs for the protocols in :mod:`splitbrain.protocols.ordering`."""

from __future__ import annotations

from dataclasses import replace

from splitbrain.protocols.api import Context, NodeId, on, on_timer, process, timer, volatile
from splitbrain.protocols.ordering.chandy_lamport import Bank, Marker, Recording, SnapshotId
from splitbrain.protocols.ordering.clocks import Clocked, News
from splitbrain.protocols.ordering.hybrid_clock import HybridClock
from splitbrain.protocols.ordering.lamport_clock import LamportClock
from splitbrain.protocols.ordering.ricart_agrawala import Reply, Request, RicartAgrawala
from splitbrain.protocols.ordering.vector_clock import VectorClock

__all__ = [
    "BelievesAnyReply",
    "ClocksNotDurable",
    "CountsOwnEventsOnly",
    "IgnoresRequestTimes",
    "IgnoresTies",
    "IgnoresWhatIsOnItsWay",
    "KnowsSendersOnly",
    "MarksLater",
    "PollsBalances",
    "TrustsItsWallClock",
]


# -- clocks ---------------------------------------------------------------------------------------


@process(clock=True)
class CountsOwnEventsOnly(Clocked):
    """Does not advance its Lamport clock to the timestamp of a received message (rule IR2).

    The clock then orders only the node's own events. IR2 is the receive rule in Lamport 1978.
    """

    @on(News)
    def receive_timestamped(self, ctx: Context, src: NodeId, m: News) -> None:
        super().receive_timestamped(ctx, src, replace(m, lamport=0))


@process(clock=True)
class TrustsItsWallClock(Clocked):
    """Timestamps events with its wall clock instead of the hybrid logical clock.

    With clock skew, a message can be received at an earlier timestamp than it was sent.
    """

    def emit_timestamps(self, ctx: Context, heard: tuple[NodeId, int] | None) -> None:
        self.hybrid = HybridClock(ctx.now())
        super().emit_timestamps(ctx, heard)


@process(clock=True)
class KnowsSendersOnly(Clocked):
    """Merges only the sender's own entry of a received vector clock.

    Transitive dependencies are lost, so causally related events appear concurrent.
    """

    @on(News)
    def receive_timestamped(self, ctx: Context, src: NodeId, m: News) -> None:
        own = VectorClock().counts.set(src, m.vector.counts[src])
        super().receive_timestamped(ctx, src, replace(m, vector=VectorClock(own)))


@process(clock=True)
class ClocksNotDurable(Clocked):
    """Does not persist its logical clocks, so they go backwards after a crash."""

    lamport: LamportClock = volatile(LamportClock())
    vector: VectorClock = volatile(VectorClock())
    hybrid: HybridClock = volatile(HybridClock())


# -- mutual exclusion -----------------------------------------------------------------------------


@process
class IgnoresTies(RicartAgrawala):
    """Does not break ties between requests with equal timestamps.

    Both nodes enter the critical section. Lamport's total order breaks ties by node id.
    """

    @on(Request)
    def receive_request(self, ctx: Context, src: NodeId, m: Request) -> None:
        if self.asked is not None and self.asked[0] == m.time:
            ctx.send(src, Reply(m.time))
        else:
            super().receive_request(ctx, src, m)


@process
class IgnoresRequestTimes(RicartAgrawala):
    """Does not advance its clock past other nodes' request timestamps.

    A node that has already replied can then request with a lower timestamp and enter as well.
    """

    @on(Request)
    def receive_request(self, ctx: Context, src: NodeId, m: Request) -> None:
        before = self.clock
        super().receive_request(ctx, src, m)
        self.clock = before


@process
class BelievesAnyReply(RicartAgrawala):
    """Counts a reply to an earlier request towards the current one.

    The paper's replies carry no timestamp, which is safe only without duplication and recovery.
    """

    @on(Reply)
    def receive_reply(self, ctx: Context, src: NodeId, m: Reply) -> None:
        if self.asked is not None:
            super().receive_reply(ctx, src, Reply(self.asked[0]))


# -- snapshots ------------------------------------------------------------------------------------


@process
class PollsBalances(Bank):
    """Polls each node for its balance instead of sending markers on every channel.

    Money in flight is missed. A payment is counted twice if the payer is polled before it and the
    payee after it.
    """

    def record_local_state(self, ctx: Context, snapshot: SnapshotId) -> None:
        self.recordings = self.recordings.set(snapshot, Recording(self.balance, 0, frozenset()))
        for peer in self.peers if snapshot[0] == self.me else ():
            ctx.send(peer, Marker(snapshot))


@process
class IgnoresWhatIsOnItsWay(Bank):
    """Records node states but not channel states, so a snapshot misses money in flight."""

    def report_snapshot_if_complete(self, ctx: Context, snapshot: SnapshotId) -> None:
        one = self.recordings[snapshot]
        self.recordings = self.recordings.set(snapshot, replace(one, arrived=0))
        super().report_snapshot_if_complete(ctx, snapshot)


@timer
class MarkersDue:
    """Timer for sending the snapshot markers that the seeded bug `MarksLater` delays."""

    snapshot: SnapshotId


@process
class MarksLater(Bank):
    """Delays its markers after recording its balance, violating the marker-sending rule.

    A payment made in between is counted twice.
    """

    def record_local_state(self, ctx: Context, snapshot: SnapshotId) -> None:
        recording = Recording(self.balance, 0, frozenset(self.peers))
        self.recordings = self.recordings.set(snapshot, recording)
        ctx.set_timer(MarkersDue(snapshot), after=20_000)

    @on_timer(MarkersDue)
    def send_markers(self, ctx: Context, t: MarkersDue) -> None:
        for peer in self.peers:
            ctx.send(peer, Marker(t.snapshot))
