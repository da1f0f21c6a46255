"""Raft snapshots that a follower sends on the leader's behalf.

When a follower needs compacted entries, the leader asks an up-to-date follower to send its applied
state instead. The recipient reports to the leader. If no report arrives within the minimum election
timeout, the leader sends its own snapshot, as it does at once if no follower is up to date.

The delegate acts only in the leader's term. That leader therefore has every entry that the delegate
has applied, and can take the snapshot's last index as the recipient's match index.

Source: CockroachDB #83991 and etcd-io/raft #110.
"""

from __future__ import annotations

from splitbrain.protocols.api import (
    Context,
    Log,
    NodeId,
    message,
    on,
    on_timer,
    process,
    timer,
    volatile,
)
from splitbrain.protocols.consensus.raft.entries import Snapshot
from splitbrain.protocols.consensus.raft.messages import SnapshotReply
from splitbrain.protocols.consensus.raft.observations import SnapshotTaken
from splitbrain.protocols.consensus.raft.server import RaftServer, Role


@message
class DelegateSnapshot:
    """The leader's request to send ``recipient`` a snapshot that covers a committed entry."""

    term: int
    recipient: NodeId
    min_index: int
    min_term: int


@message
class DelegatedSnapshot:
    """A whole snapshot, sent on behalf of ``leader``."""

    term: int
    leader: NodeId
    snapshot: Snapshot


@timer
class DelegationOverdue:
    """Timer after which the leader sends its own snapshot to ``recipient``."""

    recipient: NodeId


@process(clock=True)
class DelegatedSnapshotsRaft(RaftServer):
    """A Raft server that spares its leader the first attempt of each snapshot transfer."""

    delegated: frozenset[NodeId] = volatile(frozenset())  # recipients that await a delegate

    def send_snapshot(self, ctx: Context, peer: NodeId) -> None:
        """Delegate the transfer to the most up-to-date follower, if it is recent enough."""
        index = self.snapshot_index
        ready = [node for node in self.others if node != peer and self.match_index[node] >= index]
        if ready and peer not in self.delegated:
            delegate = max(ready, key=lambda node: self.match_index[node])
            self.delegated = self.delegated | {peer}
            request = DelegateSnapshot(self.current_term, peer, index, self.term_at(index))
            ctx.send(delegate, request)
            ctx.set_timer(DelegationOverdue(peer), after=self.options.election_timeout_us[0])
        super().send_snapshot(ctx, peer)

    def send_snapshot_chunk(self, ctx: Context, peer: NodeId) -> None:
        """Send only heartbeats during a delegation, so that the recipient starts no election."""
        heartbeat = None
        if peer in self.delegated:
            heartbeat = self.build_append_entries(self.last_index + 1, 0)
        if heartbeat is None:
            super().send_snapshot_chunk(ctx, peer)
        else:
            ctx.send(peer, heartbeat)

    def finish_sending_snapshot(self, ctx: Context, peer: NodeId, index: int) -> None:
        """End the delegation, because the recipient has reported."""
        self.delegated = self.delegated - {peer}
        super().finish_sending_snapshot(ctx, peer, index)

    @on_timer(DelegationOverdue)
    def on_delegation_timeout(self, ctx: Context, t: DelegationOverdue) -> None:
        """End the delegation, and take over the transfer if it is incomplete."""
        self.delegated = self.delegated - {t.recipient}
        if t.recipient in self.sending:
            self.send_snapshot_chunk(ctx, t.recipient)

    @on(DelegateSnapshot)
    def receive_delegation(self, ctx: Context, src: NodeId, m: DelegateSnapshot) -> None:
        """Send the applied state to the recipient, if it covers the leader's compacted entries."""
        if self.follows_in(m.term) and self.is_entry_logged_or_committed(m.min_index, m.min_term):
            self.commit_to(ctx, m.min_index)
            self.take_snapshot(ctx)
            assert self.snapshot is not None
            ctx.send(m.recipient, DelegatedSnapshot(m.term, src, self.snapshot))

    @on(DelegatedSnapshot)
    def receive_delegated_snapshot(self, ctx: Context, src: NodeId, m: DelegatedSnapshot) -> None:
        """Install the snapshot if it is needed, and report to the leader."""
        if not self.follows_in(m.term):
            return
        index = m.snapshot.last_index
        if self.needs_snapshot(m.snapshot):
            self.snapshot, self.log, self.incoming = m.snapshot, Log(first=index + 1), None
            self.load_snapshot()
            ctx.observe(SnapshotTaken(index, installed=True))
            self.answer_follower_reads(ctx)
        else:
            self.commit_to(ctx, index)
        # Round 0 confirms no read and extends no lease: this server has not heard from the leader.
        ctx.send(m.leader, SnapshotReply(self.current_term, index, 0, True, 0))

    def follows_in(self, term: int) -> bool:
        """Return whether this server is a follower in ``term``."""
        return term == self.current_term and self.role is Role.FOLLOWER

    def needs_snapshot(self, snapshot: Snapshot) -> bool:
        """Return whether the log lacks the snapshot's last entry."""
        # The leader's own transfer may have overtaken this one, and entries may have followed.
        return not self.is_entry_logged_or_committed(snapshot.last_index, snapshot.last_term)


class WaitsForDelegateForever(DelegatedSnapshotsRaft):
    """Takes an incomplete transfer for one that is still running, and never takes over."""

    def on_delegation_timeout(self, ctx: Context, t: DelegationOverdue) -> None:
        """End the delegation only once the transfer is over."""
        if t.recipient in self.sending:
            ctx.set_timer(t, after=self.options.election_timeout_us[0])
        else:
            super().on_delegation_timeout(ctx, t)


class InstallsOvertakenDelegatedSnapshot(DelegatedSnapshotsRaft):
    """Compares a delegated snapshot with the stored snapshot, but not with the log."""

    def needs_snapshot(self, snapshot: Snapshot) -> bool:
        """Return whether the snapshot is at least as recent as the stored one."""
        return snapshot.last_index >= self.snapshot_index
