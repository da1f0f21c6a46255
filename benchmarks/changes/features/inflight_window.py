"""Flow control that limits a Raft leader's unacknowledged sends to each follower.

The option ``window`` counts entries, so a leader may have a thousand small messages in flight. This
leader also counts sends: each takes one of a few slots until the follower acknowledges its last
entry. While the slots are taken, new entries accumulate and then leave together.

Heartbeats and probes take no slot. A heartbeat follows the last entry sent, so its reply either
acknowledges every slot or starts a probe, which empties the window.

Source: etcd #2544.
"""

from __future__ import annotations

from splitbrain.protocols.api import Context, Map, NodeId, process, volatile
from splitbrain.protocols.consensus.raft.messages import AppendEntries, AppendReply
from splitbrain.protocols.consensus.raft.progress import REPLICATE
from splitbrain.protocols.consensus.raft.server import RaftServer

SLOTS = 4
"""The maximum number of unacknowledged sends per follower."""


@process(clock=True)
class InflightWindowRaft(RaftServer):
    """A Raft server with a sliding window of sends for each follower."""

    inflight: Map[NodeId, tuple[int, ...]] = volatile(Map())  # the last index of each send

    def send_append(self, ctx: Context, peer: NodeId, cache: dict[int, AppendEntries]) -> None:
        """Send the follower its pending entries if a slot is free."""
        slots, first = self.inflight.get(peer, ()), self.next_index[peer]
        if len(slots) >= SLOTS:
            return
        super().send_append(ctx, peer, cache)
        if self.progress[peer] is REPLICATE and self.next_index[peer] > first:
            self.inflight = self.inflight.set(peer, (*slots, self.next_index[peer] - 1))

    def advance_match_index(self, ctx: Context, peer: NodeId, index: int) -> None:
        """Free the acknowledged slots before more entries are sent."""
        self.free_slots(peer, index)
        super().advance_match_index(ctx, peer, index)

    def free_slots(self, peer: NodeId, index: int) -> None:
        """Free every slot up to ``index``, because earlier replies may have been lost."""
        slots = self.inflight.get(peer, ())
        self.inflight = self.inflight.set(peer, tuple(last for last in slots if last > index))

    def decrement_next_index(self, ctx: Context, peer: NodeId, m: AppendReply) -> None:
        """Empty the window if the rejection ends the pipelining: its entries will be resent."""
        was_pipelining = self.progress[peer] is REPLICATE
        super().decrement_next_index(ctx, peer, m)
        if was_pipelining and self.progress[peer] is not REPLICATE:
            self.inflight = self.inflight.set(peer, ())

    def init_next_and_match_index(self, ctx: Context) -> None:
        """Give each newly tracked follower an empty window."""
        self.drop_windows_of_untracked_peers()
        super().init_next_and_match_index(ctx)

    def drop_windows_of_untracked_peers(self) -> None:
        """Drop the windows from earlier terms, and those of removed servers."""
        # A slot from an earlier term may name an index that this log no longer reaches.
        tracked = {peer: slots for peer, slots in self.inflight.items() if peer in self.next_index}
        self.inflight = Map(tracked)


class FullWindowBlocksHeartbeats(InflightWindowRaft):
    """Applies the window to the empty probes that serve as a lagging follower's heartbeats."""

    def send_probe(self, ctx: Context, peer: NodeId, max_entries: int | None = None) -> None:
        """Send nothing to a pipelined follower whose window is full."""
        is_full = len(self.inflight.get(peer, ())) >= SLOTS
        if not is_full or self.progress[peer] is not REPLICATE:
            super().send_probe(ctx, peer, max_entries)


class KeepsWindowsAcrossTerms(InflightWindowRaft):
    """Drops the windows of removed servers, but keeps the others when it is elected again."""

    def drop_windows_of_untracked_peers(self) -> None:
        """Drop the windows of servers that are no longer members."""
        members = {peer: slots for peer, slots in self.inflight.items() if peer in self.others}
        self.inflight = Map(members)
