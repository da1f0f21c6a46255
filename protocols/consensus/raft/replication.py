"""Log replication and commitment: AppendEntries (figure 2, §5.3 and §5.4.2).

A leader creates at most one entry per index in its term, and a follower accepts entries only if its
log matches the leader's just before them. By induction, two logs that agree on the term at some
index are identical up to that index (Log Matching).

The leader probes a follower with one message at a time until it finds where their logs match. From
then on it pipelines: it advances next_index when it sends, not when the reply arrives (dissertation
§10.2). A follower that missed a message rejects the next one, and is probed again.

The leader commits an entry of its own term once a majority stores it (`advance_commit_index`).
"""

from __future__ import annotations

from splitbrain.protocols.api import Context, Map, NodeId, on, on_timer
from splitbrain.protocols.consensus.raft import quorum
from splitbrain.protocols.consensus.raft.election import Election
from splitbrain.protocols.consensus.raft.entries import NOOP, Entry
from splitbrain.protocols.consensus.raft.messages import AppendEntries, AppendReply, InstallSnapshot
from splitbrain.protocols.consensus.raft.observations import BecameLeader, Committed
from splitbrain.protocols.consensus.raft.progress import PROBE, REPLICATE
from splitbrain.protocols.consensus.raft.state import FOLLOWER, UNKNOWN, HeartbeatDue


class Replication(Election):
    """The rules of figure 2 that replicate, commit and apply log entries."""

    # -- AppendEntries RPC ----------------------------------------------------------------

    @on(AppendEntries)
    def receive_append_entries(self, ctx: Context, src: NodeId, m: AppendEntries) -> None:
        """Run the five receiver steps of AppendEntries."""
        if m.term < self.current_term:  # step 1
            self.reject_stale_term(ctx, src, m)
            return
        # Only the leader of a term sends AppendEntries in it, so a candidate gives way too.
        if m.term > self.current_term or self.leader != src or self.role is not FOLLOWER:
            self.become_follower(ctx, m.term, src)
        self.postpone_election(ctx)
        if not self.log_matches(m.prev_log_index, m.prev_log_term):  # step 2
            self.reject_log_mismatch(ctx, src, m)
            return
        last_new_index = m.prev_log_index + len(m.entries)
        if m.entries:  # steps 3 and 4
            self.truncate_and_append(m.prev_log_index + 1, m.entries)
        # Step 5. Entries after last_new_index have not been compared with the leader's. They may be
        # left over from a deposed leader, so leader_commit does not apply to them.
        if m.leader_commit > self.commit_index:
            self.commit_to(ctx, min(m.leader_commit, last_new_index))
        ctx.send(src, AppendReply(self.current_term, True, last_new_index, m.round))

    def reject_stale_term(
        self, ctx: Context, src: NodeId, m: AppendEntries | InstallSnapshot
    ) -> None:
        """Reject a message from an earlier term, so that its sender steps down (§5.1)."""
        # Echo nothing of the request. The sender may since have won the current term, and would
        # mistake the old index or heartbeat round for an acknowledgement of a new message.
        ctx.send(src, AppendReply(self.current_term, False, 0))

    def postpone_election(self, ctx: Context) -> None:
        """Reset the election timer, because the current leader is alive (§5.2)."""
        self.reset_election_timer(ctx)

    def log_matches(self, index: int, term: int) -> bool:
        """Return whether the log has an entry of ``term`` at ``index``: the consistency check."""
        own = self.term_at(index)
        # Only committed entries are compacted, and every later leader has those (§7).
        return own == term or (own == UNKNOWN and index <= self.snapshot_index)

    def reject_log_mismatch(self, ctx: Context, src: NodeId, m: AppendEntries) -> None:
        """Reject entries that do not continue this log, with a hint where the logs may match."""
        hint = self.last_index_up_to_term(min(m.prev_log_index, self.last_index), m.prev_log_term)
        hint = max(hint, self.commit_index)
        term = self.term_at(hint)
        ctx.send(src, AppendReply(self.current_term, False, m.prev_log_index, m.round, hint, term))

    def truncate_and_append(self, index: int, entries: tuple[Entry, ...]) -> None:
        """Store ``entries`` from ``index`` on, replacing the local entries that conflict."""
        # Truncate only at a conflict. This message may be a delayed one, and the entries after its
        # end may have been acknowledged, and committed, since it was sent.
        known = max(0, self.log.first - index)
        while known < len(entries) and index + known <= self.last_index:
            if self.log[index + known].term != entries[known].term:
                self.delete_conflicting_entries(index + known)
                break
            known += 1
        if known < len(entries):
            self.append_new_entries(index + known, entries[known:])

    def delete_conflicting_entries(self, index: int) -> None:
        """Delete the entry at ``index`` and all that follow it."""
        # None of them is committed: the leader has every committed entry, and lacks this one.
        self.log = self.log.truncate(index)

    def append_new_entries(self, index: int, entries: tuple[Entry, ...]) -> None:
        """Append the leader's entries. ``index`` is that of the first one."""
        self.log = self.log.extend(entries)

    # -- rules for all servers ------------------------------------------------------------

    def commit_to(self, ctx: Context, index: int) -> None:
        """Raise commit_index to ``index``, and apply the newly committed entries."""
        if index <= self.commit_index:  # a delayed message must not uncommit an entry
            return
        self.commit_index = index
        if self.options.observe_commits:
            ctx.observe(Committed(index, self.current_term))
        self.apply_committed(ctx)

    def apply_committed(self, ctx: Context) -> None:
        """Apply the entries from last_applied + 1 to commit_index, in log order (§5.3)."""
        applied = []
        for index in range(self.last_applied + 1, self.commit_index + 1):
            entry = self.log[index]
            self.last_applied = index
            self.apply_entry(ctx, entry)
            applied.append((index, entry))
        self.on_entries_applied(ctx, applied)

    # -- rules for leaders: heartbeats ----------------------------------------------------

    def become_leader(self, ctx: Context) -> None:
        """Initialize the leader's volatile state, and announce the new term."""
        super().become_leader(ctx)
        self.init_next_and_match_index(ctx)
        ctx.observe(BecameLeader(self.current_term))
        ctx.set_timer(HeartbeatDue(), after=self.options.heartbeat_us)
        self.send_initial_append(ctx)

    def step_down(self, ctx: Context) -> None:
        """Stop sending heartbeats, and forget the followers' progress."""
        super().step_down(ctx)
        ctx.cancel_timer(HeartbeatDue())
        # Other leaders may truncate the followers' logs, so match_index holds for one term only.
        self.next_index, self.match_index, self.progress = Map(), Map(), Map()

    def init_next_and_match_index(self, ctx: Context) -> None:
        """Start tracking the followers that are not tracked yet, and drop the removed ones."""
        # next_index is a guess that rejections correct. match_index decides what is committed, so
        # it starts at 0 and rises only with acknowledgements.
        others, end = self.others, self.last_index + 1
        self.next_index = Map({peer: self.next_index.get(peer, end) for peer in others})
        matches = {peer: self.match_index.get(peer, 0) for peer in others}
        self.match_index = Map({**matches, self.me: self.last_index})
        self.progress = Map({peer: self.progress.get(peer, PROBE) for peer in others})

    def send_initial_append(self, ctx: Context) -> None:
        """Send the first AppendEntries of the term to every follower."""
        if not self.options.noop:
            self.broadcast_heartbeat(ctx)
            return
        # Entries of earlier terms commit only together with one of this term (see `may_commit`).
        # The no-op provides one without waiting for a client (§8).
        self.append_entry(ctx, NOOP)
        for peer in self.others:
            self.send_probe(ctx, peer)
        self.advance_commit_index(ctx)

    @on_timer(HeartbeatDue)
    def on_heartbeat_timeout(self, ctx: Context, t: HeartbeatDue) -> None:
        """Repeat the heartbeats, so that no follower starts an election (§5.2)."""
        ctx.set_timer(t, after=self.options.heartbeat_us)
        self.broadcast_heartbeat(ctx)

    def broadcast_heartbeat(self, ctx: Context) -> None:
        """Send every follower an empty AppendEntries that follows the last entry sent to it."""
        # A follower that lacks that entry rejects the heartbeat, which is how lost messages come to
        # be retransmitted.
        last, next_index, sending = self.log.last_index, self.next_index, self.sending
        heartbeat = AppendEntries(
            self.current_term, last, self.last_term, (), self.commit_index, self.round
        )
        for peer in self.others:
            if peer in sending:
                self.send_heartbeat_during_snapshot(ctx, peer, heartbeat)
            elif next_index[peer] > last:
                ctx.send(peer, heartbeat)
            else:
                self.send_probe(ctx, peer, max_entries=0)

    # -- rules for leaders: commands ------------------------------------------------------

    def propose(self, ctx: Context, command: object) -> None:
        """Append a client's command to the log, and replicate it (§5.3)."""
        self.append_entry(ctx, command)
        self.broadcast_append(ctx)
        self.advance_commit_index(ctx)  # the leader of a one-server cluster is a majority

    def ensure_entry_in_own_term(self, ctx: Context) -> None:
        """Propose a no-op if the log has no entry of this term, as without the ``noop`` option."""
        # Reads and membership changes need one to be committed, and no client may ever write.
        if self.last_term != self.current_term:
            self.propose(ctx, NOOP)

    def append_entry(self, ctx: Context, command: object) -> None:
        """Append a command to the leader's own log, which never shrinks (Leader Append-Only)."""
        self.log = self.log.append(Entry(self.current_term, command, self.new_entry_time_us(ctx)))
        self.match_index = self.match_index.set(self.me, self.log.last_index)

    def broadcast_append(self, ctx: Context) -> None:
        """Send the new entries to all followers whose logs are known to match."""
        cache: dict[int, AppendEntries] = {}
        for peer in self.others:
            if self.progress[peer] is REPLICATE:
                self.send_append(ctx, peer, cache)

    def send_append(self, ctx: Context, peer: NodeId, cache: dict[int, AppendEntries]) -> None:
        """Send a follower the entries from its next_index on, as far as flow control allows.

        ``cache`` holds the messages that were built for other followers, by first index.
        """
        first = index = self.next_index[peer]
        if first > self.log.last_index:
            return
        window = self.options.window if self.options.pipeline else 1
        limit = min(self.match_index[peer] + window, self.log.last_index)
        while index <= limit:
            message = cache.get(index) or self.build_append_entries(index)
            if message is None:
                self.send_snapshot(ctx, peer)
                return
            cache[index] = message
            ctx.send(peer, message)
            index += len(message.entries)
        if index != first:
            self.next_index = self.next_index.set(peer, index)

    def send_probe(self, ctx: Context, peer: NodeId, max_entries: int | None = None) -> None:
        """Send one AppendEntries at a follower's next_index, to find out whether the logs match."""
        message = self.build_append_entries(self.next_index[peer], max_entries)
        if message is None:
            self.send_snapshot(ctx, peer)
        else:
            ctx.send(peer, message)

    def build_append_entries(
        self, index: int, max_entries: int | None = None
    ) -> AppendEntries | None:
        """Return a message with the entries from ``index`` on, or None if they were compacted."""
        prev_term = self.term_at(index - 1)
        if prev_term == UNKNOWN or index < self.log.first:
            return None
        count = self.options.max_batch if max_entries is None else max_entries
        entries = self.log[index : index + count]
        return AppendEntries(
            self.current_term, index - 1, prev_term, entries, self.commit_index, self.round
        )

    # -- rules for leaders: replies -------------------------------------------------------

    @on(AppendReply)
    def receive_append_reply(self, ctx: Context, src: NodeId, m: AppendReply) -> None:
        """Advance the follower's indexes on success, or decrement next_index and retry."""
        match = self.match_index.get(src)
        if m.term != self.current_term or match is None:
            self.handle_wrong_term_or_peer_reply(ctx, src, m.term)
            return
        self.on_follower_reply(ctx, src, m.round)
        if not m.success:
            self.decrement_next_index(ctx, src, m)
        elif m.index > match:  # replies can be reordered, and match_index must not decrease
            self.advance_match_index(ctx, src, m.index)
        elif self.progress[src] is PROBE:
            self.progress = self.progress.set(src, REPLICATE)
            self.send_append(ctx, src, {})

    def handle_wrong_term_or_peer_reply(self, ctx: Context, src: NodeId, term: int) -> None:
        """Ignore a reply from another term or an untracked server, except for its term."""
        self.adopt_higher_term(ctx, term)

    def advance_match_index(self, ctx: Context, peer: NodeId, index: int) -> None:
        """Record that a follower's log matches up to ``index``, then commit and send more."""
        self.match_index = self.match_index.set(peer, index)
        if self.next_index[peer] <= index:
            self.next_index = self.next_index.set(peer, index + 1)
        if self.progress[peer] is not REPLICATE:
            self.resume_pipelining(peer)
        if index > self.commit_index:
            self.advance_commit_index(ctx)
        if peer not in self.next_index:  # a committed entry removed the follower, or this server
            return
        if self.progress[peer] is REPLICATE:
            self.send_append(ctx, peer, {})
        self.on_match_index_advanced(ctx, peer, index)

    def resume_pipelining(self, peer: NodeId) -> None:
        """Stop probing a follower whose log matches."""
        self.progress = self.progress.set(peer, REPLICATE)

    def decrement_next_index(self, ctx: Context, peer: NodeId, m: AppendReply) -> None:
        """Lower a follower's next_index after a failed consistency check, and retry (§5.3)."""
        match, probing = self.match_index[peer], self.progress[peer] is PROBE
        # The rejection is stale if the follower has acknowledged that index since, or if it does
        # not answer the latest probe. Acting on it would undo progress.
        if m.index <= match or (probing and m.index != self.next_index[peer] - 1):
            return
        index = m.index
        if self.options.fast_backup:  # skip all entries that cannot match the follower's hint
            index = min(index, self.last_index_up_to_term(m.hint_index, m.hint_term) + 1)
        elif not probing and m.index - match > self.options.max_batch:
            # The pipeline is several batches ahead. Backing up entry by entry would start over
            # whenever the resent batches are reordered, so the follower might never catch up.
            index = match + 1
        self.next_index = self.next_index.set(peer, max(index, match + 1))
        if not probing:
            self.progress = self.progress.set(peer, PROBE)
        self.send_probe(ctx, peer)

    # -- rules for leaders: commitment ----------------------------------------------------

    def advance_commit_index(self, ctx: Context) -> None:
        """Commit the highest entry that a majority stores, if it is of the current term."""
        index = quorum.committed_index(self.configuration, self.match_index)
        if index > self.commit_index and self.may_commit(index):
            self.commit_to(ctx, index)

    def may_commit(self, index: int) -> bool:
        """Return whether the entry at ``index`` is committed once a majority stores it."""
        # An older entry on a majority can still be overwritten, by a leader whose last term is
        # higher than the entry's (§5.4.2, figure 8). Once an entry of this term is on a majority,
        # no server without it can win an election, and that protects all earlier entries too.
        return self.term_at(index) == self.current_term

    # -- what the extensions supply -------------------------------------------------------

    def apply_entry(self, ctx: Context, entry: Entry) -> None:
        """Apply the entry at last_applied to the state machine, and answer its client."""
        raise NotImplementedError  # serving.py

    def new_entry_time_us(self, ctx: Context) -> int:
        """Return the timestamp of a new entry."""
        raise NotImplementedError  # serving.py

    def send_snapshot(self, ctx: Context, peer: NodeId) -> None:
        """Start sending a snapshot to a follower that needs compacted entries."""
        raise NotImplementedError  # snapshots.py

    def send_heartbeat_during_snapshot(
        self, ctx: Context, peer: NodeId, heartbeat: AppendEntries
    ) -> None:
        """Keep a follower that is receiving a snapshot from starting an election."""
        raise NotImplementedError  # snapshots.py

    def on_follower_reply(self, ctx: Context, peer: NodeId, number: int) -> None:
        """React to a reply of the current term, which echoes heartbeat round ``number``."""

    def on_match_index_advanced(self, ctx: Context, peer: NodeId, index: int) -> None:
        """React to a follower's log now matching up to ``index``."""

    def on_entries_applied(self, ctx: Context, entries: list[tuple[int, Entry]]) -> None:
        """React to the application of ``entries``, which are paired with their indexes."""
