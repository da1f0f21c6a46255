"""A Raft follower that buffers pipelined AppendEntries which arrive ahead of their turn.

Suppose that entry 8 overtakes entry 7. A standard follower rejects it, and the leader falls back to
probing. This follower keeps the message and handles it once entry 7 has arrived, which to the
leader looks like network delay. Heartbeats are never buffered, so a real loss is still reported.

Source: braft's cache of out-of-order requests (braft #244).
"""

from __future__ import annotations

from splitbrain.protocols.api import Context, NodeId, process, volatile
from splitbrain.protocols.consensus.raft.messages import AppendEntries, AppendReply
from splitbrain.protocols.consensus.raft.server import RaftServer

CAPACITY = 16
"""The maximum number of buffered messages."""


@process(clock=True)
class ReorderBufferRaft(RaftServer):
    """A Raft server that reorders the leader's pipelined messages instead of rejecting them."""

    early_appends: tuple[tuple[NodeId, AppendEntries], ...] = volatile(())  # by prev_log_index
    gap_reported: bool = volatile(False)  # the leader is probing, and waits for each reply

    def reject_log_mismatch(self, ctx: Context, src: NodeId, m: AppendEntries) -> None:
        """Buffer a message that is merely early, and reject any other."""
        if self.may_buffer(m):
            self.buffer_append(ctx, src, m)
        else:
            self.gap_reported = True
            super().reject_log_mismatch(ctx, src, m)

    def may_buffer(self, m: AppendEntries) -> bool:
        """Return whether ``m`` is ahead of a log that is known to match its sender's."""
        if not self.options.pipeline or self.gap_reported or len(self.early_appends) >= CAPACITY:
            return False
        return bool(m.entries) and m.prev_log_index > self.last_index and self.last_term == m.term

    def buffer_append(self, ctx: Context, src: NodeId, m: AppendEntries) -> None:
        """Keep ``m`` without a reply: its entries are not in the log yet."""
        if (src, m) not in self.early_appends:
            appends = (*self.early_appends, (src, m))
            self.early_appends = tuple(sorted(appends, key=lambda pair: pair[1].prev_log_index))

    def receive_append_entries(self, ctx: Context, src: NodeId, m: AppendEntries) -> None:
        """Handle ``m``, and then the buffered messages whose gap has closed."""
        end = (self.last_index, self.last_term)
        super().receive_append_entries(ctx, src, m)
        if (self.last_index, self.last_term) == end:
            return
        self.gap_reported = False
        while self.early_appends and self.early_appends[0][1].prev_log_index <= self.last_index:
            sender, early = self.early_appends[0]
            self.early_appends = self.early_appends[1:]
            self.append_buffered(ctx, sender, early)

    def append_buffered(self, ctx: Context, src: NodeId, m: AppendEntries) -> None:
        """Handle a buffered message as if it had just arrived."""
        # Another leader may have filled the gap, so all the receiver's checks apply again.
        if m.term == self.current_term:
            super().receive_append_entries(ctx, src, m)


class AcknowledgesBufferedEntries(ReorderBufferRaft):
    """Acknowledges a message when it is buffered, although the log has a gap before it."""

    def buffer_append(self, ctx: Context, src: NodeId, m: AppendEntries) -> None:
        """Keep ``m``, and report success."""
        super().buffer_append(ctx, src, m)
        last_new_index = m.prev_log_index + len(m.entries)
        ctx.send(src, AppendReply(self.current_term, True, last_new_index, m.round))


class SplicesBufferedEntriesByIndex(ReorderBufferRaft):
    """Appends buffered entries whenever their index comes next, whoever filled the gap."""

    def append_buffered(self, ctx: Context, src: NodeId, m: AppendEntries) -> None:
        """Skip the term check and the consistency check if ``m`` begins at the log's end."""
        if m.prev_log_index != self.last_index:
            super().append_buffered(ctx, src, m)
            return
        self.append_new_entries(self.last_index + 1, m.entries)
        ctx.send(src, AppendReply(m.term, True, self.last_index, m.round))
