"""Log compaction (§7; dissertation §5): snapshots, and InstallSnapshot in chunks (figure 13).

A snapshot covers only applied entries. They are committed, so every server's snapshot for an index
is the same, and a follower can take the leader's in place of the entries.

The state machine is a persistent value, so a snapshot is a reference to it and costs nothing to
take. Chunks are parts of the machine, then of the sessions.

The leader sends one chunk at a time, and cannot know how long a chunk takes on the follower's link.
If a timeout alone made it resend, the copies would fill a slow link. So it also waits until the
follower answers a heartbeat that was sent after the timeout. That heartbeat has queued behind the
chunk, so the chunk or its acknowledgement is probably lost. A follower that is down gets no copies.
"""

from __future__ import annotations

from dataclasses import replace
from itertools import islice

from splitbrain.protocols.api import Context, Log, Map, NodeId, on, on_timer
from splitbrain.protocols.consensus.raft.entries import Chunk, Snapshot
from splitbrain.protocols.consensus.raft.membership import Membership
from splitbrain.protocols.consensus.raft.messages import (
    AppendEntries,
    AppendReply,
    InstallSnapshot,
    SnapshotReply,
)
from splitbrain.protocols.consensus.raft.observations import SnapshotTaken
from splitbrain.protocols.consensus.raft.progress import PROBE, SNAPSHOT, Incoming, Sending
from splitbrain.protocols.consensus.raft.state import FOLLOWER, ChunkTimeout


class Snapshots(Membership):
    """Takes, sends and installs snapshots."""

    # -- taking ---------------------------------------------------------------------------

    def take_snapshot(self, ctx: Context) -> None:
        """Snapshot the applied state and compact the log."""
        index = self.last_applied
        if index <= self.snapshot_index:
            return
        # Store the configuration as of that index: a later one may still be truncated.
        covered = [pair for pair in self.configurations if pair[0] <= index]
        self.snapshot = Snapshot(
            index,
            self.term_at(index),
            covered[-1][1],
            self.machine,
            self.sessions,
            self.log[index].time_us,
        )
        self.configurations = self.configurations[len(covered) - 1 :]
        self.log = self.log.discard(index - self.options.trailing)
        ctx.observe(SnapshotTaken(index))

    # -- sending --------------------------------------------------------------------------

    def send_snapshot(self, ctx: Context, peer: NodeId) -> None:
        """Start sending the snapshot to a follower whose next entry has been compacted."""
        snapshot = self.snapshot
        assert snapshot is not None, "entries are compacted only by a snapshot"
        self.sending = self.sending.set(peer, Sending(snapshot, self.split_into_chunks(snapshot)))
        self.progress = self.progress.set(peer, SNAPSHOT)
        self.next_index = self.next_index.set(peer, snapshot.last_index + 1)
        self.send_chunk_and_await_reply(ctx, peer)

    def split_into_chunks(self, snapshot: Snapshot) -> tuple[Chunk, ...]:
        """Split a snapshot into chunks of at most ``options.chunk`` items."""
        size = self.options.chunk
        chunks = [Chunk("machine", part) for part in snapshot.machine.parts(size)]
        items = iter(snapshot.sessions.items())
        while part := tuple(islice(items, size)):
            chunks.append(Chunk("sessions", part))
        return tuple(chunks)

    def send_chunk_and_await_reply(self, ctx: Context, peer: NodeId) -> None:
        """Send a follower the chunk that it needs, and restart the chunk's timeout."""
        if self.sending[peer].timeout_round is not None:
            self.sending = self.sending.set(peer, replace(self.sending[peer], timeout_round=None))
        self.send_snapshot_chunk(ctx, peer)
        timeout_us = self.options.chunk_timeout_us
        if timeout_us != 0:
            ctx.set_timer(ChunkTimeout(peer), after=timeout_us or self.options.heartbeat_us)

    def send_snapshot_chunk(self, ctx: Context, peer: NodeId) -> None:
        """Send a follower its first unacknowledged snapshot chunk."""
        sending = self.sending[peer]
        snapshot, number = sending.snapshot, sending.next
        message = InstallSnapshot(
            self.current_term,
            snapshot.last_index,
            snapshot.last_term,
            snapshot.configuration,
            snapshot.time_us,
            number,
            sending.chunks[number],
            number + 1 == len(sending.chunks),
            self.round,
        )
        ctx.send(peer, message)

    def send_heartbeat_during_snapshot(
        self, ctx: Context, peer: NodeId, heartbeat: AppendEntries
    ) -> None:
        """Send an ordinary heartbeat, which the follower rejects while it lacks the snapshot."""
        if self.options.chunk_timeout_us == 0:
            self.send_snapshot_chunk(ctx, peer)
        else:
            ctx.send(peer, heartbeat)

    @on_timer(ChunkTimeout)
    def on_chunk_timeout(self, ctx: Context, t: ChunkTimeout) -> None:
        """Let the answer to any later heartbeat trigger a resend (see `decrement_next_index`)."""
        if (sending := self.sending.get(t.peer)) is not None:
            self.sending = self.sending.set(t.peer, replace(sending, timeout_round=self.round))

    @on(SnapshotReply)
    def receive_snapshot_reply(self, ctx: Context, src: NodeId, m: SnapshotReply) -> None:
        """Send the next snapshot chunk, or resume log replication after the last one."""
        match = self.match_index.get(src)
        if m.term != self.current_term or match is None:
            self.handle_wrong_term_or_peer_reply(ctx, src, m.term)
            return
        self.on_follower_reply(ctx, src, m.round)
        if m.done:
            self.finish_sending_snapshot(ctx, src, m.last_index)
            return
        sending = self.sending.get(src)
        if sending is None or sending.snapshot.last_index != m.last_index:
            return
        if m.received < len(sending.chunks) and m.received != sending.next:
            self.sending = self.sending.set(src, replace(sending, next=m.received))
            if m.received > sending.next:
                self.send_chunk_and_await_reply(ctx, src)

    def finish_sending_snapshot(self, ctx: Context, peer: NodeId, index: int) -> None:
        """Finish a snapshot transfer once the follower's state covers ``index``."""
        sending = self.sending.get(peer)
        if sending is not None and sending.snapshot.last_index <= index:
            self.sending = self.sending.delete(peer)
            self.progress = self.progress.set(peer, PROBE)
            if self.options.chunk_timeout_us != 0:
                ctx.cancel_timer(ChunkTimeout(peer))
        if index > self.match_index.get(peer, index):
            self.advance_match_index(ctx, peer, index)

    def resume_pipelining(self, peer: NodeId) -> None:
        """Return to sending entries, but only if the log still has those that come next."""
        if self.match_index[peer] + 1 >= self.log.first:
            super().resume_pipelining(peer)
            if peer in self.sending:
                self.sending = self.sending.delete(peer)

    def decrement_next_index(self, ctx: Context, peer: NodeId, m: AppendReply) -> None:
        """While a snapshot is on its way, use a rejection only as a sign that a chunk is lost."""
        if self.progress[peer] is not SNAPSHOT:
            super().decrement_next_index(ctx, peer, m)
            return
        sending = self.sending.get(peer)
        if sending and sending.timeout_round is not None and m.round > sending.timeout_round:
            self.send_chunk_and_await_reply(ctx, peer)

    def init_next_and_match_index(self, ctx: Context) -> None:
        """Stop sending snapshots to removed servers."""
        super().init_next_and_match_index(ctx)
        self.sending = Map({p: s for p, s in self.sending.items() if p in self.others})

    def step_down(self, ctx: Context) -> None:
        """Stop sending snapshots."""
        super().step_down(ctx)
        self.sending = Map()

    # -- installing -----------------------------------------------------------------------

    @on(InstallSnapshot)
    def receive_install_snapshot(self, ctx: Context, src: NodeId, m: InstallSnapshot) -> None:
        """Store a chunk, and install the snapshot once it is complete (figure 13)."""
        if m.term < self.current_term:
            self.reject_stale_term(ctx, src, m)
            return
        if m.term > self.current_term or self.leader != src or self.role is not FOLLOWER:
            self.become_follower(ctx, m.term, src)
        self.postpone_election(ctx)
        received, done = len(self.store_chunk(m).chunks), False
        # Step 6. Installing a snapshot that the log already covers would discard later entries,
        # which this server may have acknowledged. The snapshot only shows what is committed.
        if self.is_entry_logged_or_committed(m.last_index, m.last_term):
            self.commit_to(ctx, m.last_index)
            self.incoming, done = None, True
        elif m.done and received == m.number + 1:
            self.install_snapshot(ctx, m)
            done = True
        reply = SnapshotReply(self.current_term, m.last_index, received, done, m.round)
        ctx.send(src, reply)

    def is_entry_logged_or_committed(self, index: int, term: int) -> bool:
        """Return whether this server has already logged or committed a snapshot's last entry."""
        return index <= self.commit_index or self.term_at(index) == term

    def store_chunk(self, m: InstallSnapshot) -> Incoming:
        """Store a received snapshot chunk (Raft paper, figure 13, steps 2 to 4).

        If the chunk belongs to a different snapshot than the stored chunks, discard the stored
        chunks.
        """
        incoming, snapshot = self.incoming, (m.last_index, m.last_term)
        if incoming is None or (incoming.last_index, incoming.last_term) != snapshot:
            incoming = Incoming(*snapshot)
        if m.number == len(incoming.chunks):
            incoming = Incoming(*snapshot, incoming.chunks.append(m.chunk))
        self.incoming = incoming
        return incoming

    def install_snapshot(self, ctx: Context, m: InstallSnapshot) -> None:
        """Replace the log and state machine with the snapshot received from the leader.

        These are InstallSnapshot steps 5, 7 and 8 in figure 13 of the Raft paper.
        """
        assert self.incoming is not None
        chunks, self.incoming = self.incoming.chunks, None
        parts = tuple(chunk.data for chunk in chunks if chunk.kind == "machine")
        pairs = [pair for chunk in chunks if chunk.kind == "sessions" for pair in chunk.data]
        machine = type(self.initial).from_parts(parts)
        self.snapshot = Snapshot(
            m.last_index, m.last_term, m.configuration, machine, Map(pairs), m.time_us
        )
        self.log = Log(first=m.last_index + 1)
        self.load_snapshot()
        ctx.observe(SnapshotTaken(m.last_index, installed=True))

    def load_snapshot(self) -> None:
        """Restore the state from the snapshot, if any, and reload the configurations."""
        snapshot = self.snapshot
        if snapshot is not None:
            self.machine, self.sessions = snapshot.machine, snapshot.sessions
            index = self.commit_index = self.last_applied = snapshot.last_index
            # A crash can leave a new snapshot beside the old log that it was meant to replace.
            if self.last_index < index or self.term_at(index) != snapshot.last_term:
                self.log = Log(first=index + 1)
        self.load_configurations()
