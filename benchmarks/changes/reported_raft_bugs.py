"""Bugs from the public trackers of Raft implementations, rebuilt as changes to the bundled Raft.

Each docstring says what the class changes, why the change is broken, and where it was reported.
``reported_cases.yaml`` has the address of each report, and a scenario that shows the harm.

Section numbers are those of Ongaro's dissertation (2014).
"""

from __future__ import annotations

from dataclasses import replace

from splitbrain.protocols.api import Context, Map, NodeId, process, volatile
from splitbrain.protocols.client import fail, ok
from splitbrain.protocols.clients.messages import NOT_LEADER, Request
from splitbrain.protocols.consensus.raft.admin import send_admin_outcome
from splitbrain.protocols.consensus.raft.configuration import Configuration
from splitbrain.protocols.consensus.raft.messages import (
    AppendEntries,
    AppendReply,
    InstallSnapshot,
    PreVoteReply,
    ReadIndexReply,
    RequestPreVote,
    RequestVote,
)
from splitbrain.protocols.consensus.raft.observations import ConfigurationChanged
from splitbrain.protocols.consensus.raft.read_queue import WaitingRead
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.consensus.raft.state import (
    FOLLOWER,
    LEADER,
    PRE_CANDIDATE,
    PromiseDue,
    QuorumDue,
)

# -- elections and replication ---------------------------------------------------------------------


class DropsPreVotesOfOlderTerms(RaftServer):
    """Stamps a pre-vote reply with the voter's term, and drops pre-vote messages of older terms.

    Broken: a server that is two terms behind gets no answer to its requests, and its grants are
    discarded. Only a leader could tell it the current term, so if the majority needs that server,
    no leader is ever elected.

    Source: etcd issue 8243.
    """

    def receive_request_pre_vote(self, ctx: Context, src: NodeId, m: RequestPreVote) -> None:
        """Reply in this server's own term, unless the request is for an older one."""
        if m.term < self.current_term:
            return
        is_vote_free = m.term > self.current_term or self.can_vote_for(m.term, src)
        granted = is_vote_free and not self.has_live_leader(ctx) and self.is_up_to_date(m)
        ctx.send(src, PreVoteReply(self.current_term, granted))

    def receive_pre_vote_reply(self, ctx: Context, src: NodeId, m: PreVoteReply) -> None:
        """Count the reply, unless it comes from an older term."""
        if m.term < self.current_term:
            return
        if not m.granted:
            self.adopt_higher_term(ctx, m.term)
        if self.role is PRE_CANDIDATE:
            self.count_vote(ctx, src, granted=m.granted)


class LearnsNoTermFromPreVotes(RaftServer):
    """Never changes its term because of a pre-vote, even if the refusal carries a higher one.

    Broken: suppose that one server has the longest log, and another the highest term. Each refuses
    the other's pre-vote, and the first never learns which term it has to ask for.

    Source: openraft issue 1796.
    """

    def receive_pre_vote_reply(self, ctx: Context, src: NodeId, m: PreVoteReply) -> None:
        """Count a refusal without looking at its term."""
        if m.granted:
            super().receive_pre_vote_reply(ctx, src, m)
        elif self.role is PRE_CANDIDATE:
            self.count_vote(ctx, src, granted=False)


class AcknowledgesWholeLog(RaftServer):
    """Acknowledges the end of its log, instead of the last entry that the message verified.

    Broken: the entries after that one may be left over from a deposed leader (§3.5). The new leader
    takes them for its own, so it counts replicas that do not exist and skips their repair.

    Source: etcd pull request 1367.
    """

    def receive_append_entries(self, ctx: Context, src: NodeId, m: AppendEntries) -> None:
        """Accept matching entries as usual, but reply with the last index."""
        if m.term < self.current_term or not self.log_matches(m.prev_log_index, m.prev_log_term):
            super().receive_append_entries(ctx, src, m)
            return
        if m.term > self.current_term or self.leader != src or self.role is not FOLLOWER:
            self.become_follower(ctx, m.term, src)
        self.postpone_election(ctx)
        self.truncate_and_append(m.prev_log_index + 1, m.entries)
        self.commit_to(ctx, min(m.leader_commit, m.prev_log_index + len(m.entries)))
        ctx.send(src, AppendReply(self.current_term, True, self.last_index, m.round))


# -- snapshots -------------------------------------------------------------------------------------


class VotesWithTermOfEmptyLog(RaftServer):
    """Reads its last term from the log when it votes, which gives 0 if the log has no entries.

    Broken: after a full compaction, that term is in the snapshot (§5.1). The voter now finds almost
    any candidate up-to-date, and may elect one that lacks committed entries.

    Source: NuRaft pull request 668.
    """

    def is_up_to_date(self, m: RequestVote | RequestPreVote) -> bool:
        """Compare the candidate's log with this one, disregarding the snapshot's term."""
        if self.snapshot is None or self.last_index >= self.log.first:
            return super().is_up_to_date(m)
        return (m.last_log_term, m.last_log_index) >= (0, self.last_index)


class KeepsLogUnderSnapshot(RaftServer):
    """Compacts its log after installing a snapshot as after taking one, instead of discarding it.

    Broken: the entries that remain may conflict with the snapshot (§5.1). If one of them is at the
    snapshot's last index, the follower rejects every AppendEntries that continues the snapshot.

    Source: hashicorp/raft issue 697.
    """

    def install_snapshot(self, ctx: Context, m: InstallSnapshot) -> None:
        """Install the snapshot, and keep the entries after it and the ``trailing`` last ones."""
        log = self.log
        super().install_snapshot(ctx, m)
        if log.last_index >= m.last_index:
            self.log = log.discard(min(m.last_index, log.last_index - self.options.trailing))
            self.load_configurations()


# -- reads -----------------------------------------------------------------------------------------


class VotesRightAfterRestart(RaftServer):
    """Withholds its vote only if it has heard from a leader since it booted.

    Broken: it may have backed a lease just before it crashed (§6.4.1). With its vote, a server that
    is cut off from the leader can be elected while that lease is still running.

    Source: TiKV issue 15035.
    """

    def on_start(self, ctx: Context) -> None:
        """Start without a promise to any leader."""
        super().on_start(ctx)
        self.promised = False
        ctx.cancel_timer(PromiseDue())


@process(clock=True)
class SharesReadIndexInBatch(RaftServer):
    """Adds a follower's request for a read index to a pending one, and gives both the same index.

    Broken: that index is the commit index from when the first request arrived. A write may have
    completed before the second one did, and its read must see that write (§6.4).

    Source: TiKV issue 7971.
    """

    index_by_round: Map[int, int] = volatile(Map())

    def queue_read(self, ctx: Context, read: WaitingRead) -> None:
        """Let a follower's request join the last pending one, or else begin a batch."""
        if not self.reads:
            self.index_by_round = Map()
        if read.request is None and self.has_committed_in_own_term:
            last = self.reads[self.reads.last_index] if self.reads else None
            if last is not None and last.request is None and last.round in self.index_by_round:
                read = replace(read, round=last.round)
            else:
                self.index_by_round = self.index_by_round.set(read.round, self.commit_index)
        super().queue_read(ctx, read)

    def answer_read_or_send_read_index(self, ctx: Context, read: WaitingRead) -> None:
        """Send a follower the index of its batch."""
        if read.request is None and read.round in self.index_by_round:
            index = self.index_by_round[read.round]
            ctx.send(read.asker, ReadIndexReply(self.current_term, read.attempt, index))
        else:
            super().answer_read_or_send_read_index(ctx, read)


# -- learners, membership changes and transfers ----------------------------------------------------


class LearnersNeverVote(RaftServer):
    """Ignores requests for votes while its own configuration lists it as a learner.

    Broken: its promotion can commit without reaching it. If the leader then fails, the others may
    need its vote, and only a new leader could tell it that it has one (§4.1).

    Source: raft-rs issue 57; also etcd pull request 10998.
    """

    def receive_request_vote(self, ctx: Context, src: NodeId, m: RequestVote) -> None:
        """Handle the request, unless this server is a learner."""
        if self.me not in self.configuration.learners:
            super().receive_request_vote(ctx, src, m)

    def receive_request_pre_vote(self, ctx: Context, src: NodeId, m: RequestPreVote) -> None:
        """Handle the request, unless this server is a learner."""
        if self.me not in self.configuration.learners:
            super().receive_request_pre_vote(ctx, src, m)


class LearnersSatisfyCheckQuorum(RaftServer):
    """Counts every server that has replied, voter or not, when it checks for a quorum.

    Broken: a leader that hears only from learners commits nothing, and must step down (§6.2). If
    its heartbeats still reach the voters, they prevent the election of a successor.

    Source: hashicorp/raft pull request 308.
    """

    def check_quorum(self, ctx: Context, t: QuorumDue) -> None:
        """Keep leading if the replies are as many as a majority of the voters."""
        contacted = len(self.active) + (1 if self.configuration.is_voter(self.me) else 0)
        if not self.configuration.is_joint and contacted > len(self.configuration.voters) // 2:
            self.active = frozenset()
            self.reset_quorum_timer(ctx)
        else:
            super().check_quorum(ctx, t)


class LeavesJointOnElection(RaftServer):
    """Leaves an inherited joint configuration as soon as it is elected.

    Broken: the joint configuration may not be committed yet (§4.3). The new voters then commit by
    themselves, while a majority of the old voters has never heard of them and can elect a leader.

    Source: Camunda issue 60086.
    """

    def become_leader(self, ctx: Context) -> None:
        """Begin the term, and complete the membership change that was under way."""
        super().become_leader(ctx)
        if self.role is LEADER and self.configuration.auto_leave:
            self.propose(ctx, self.configuration.leave_joint())


class RemovedLeaderStays(RaftServer):
    """Refuses writes once its own removal is committed, but does not step down.

    Broken: its heartbeats keep the remaining servers from electing a leader that would accept the
    writes (§4.2.2).

    Source: etcd issue 11038.
    """

    def on_configuration_committed(
        self, ctx: Context, index: int, configuration: Configuration
    ) -> None:
        """Complete the membership request, and keep leading."""
        if self.role is not LEADER or self.me in configuration:
            super().on_configuration_committed(ctx, index, configuration)
            return
        ctx.observe(ConfigurationChanged(index, configuration))
        if self.change_asker is not None and self.change_asker[0] == index:
            send_admin_outcome(ctx, self.change_asker[1], ok())
            self.change_asker = None

    def propose_request(self, ctx: Context, request: Request) -> None:
        """Propose the request, unless this server has been removed."""
        index, configuration = self.configurations[-1]
        if index <= self.commit_index and self.me not in configuration:
            self.respond(ctx, request, fail(NOT_LEADER))
        else:
            super().propose_request(ctx, request)


@process(clock=True)
class TransferFlagOutlivesTerm(RaftServer):
    """Stays marked as transferring if it steps down while the transfer's target is catching up.

    Broken: the catch-up ends with the term, so nothing clears the mark (§3.10). The server follows
    and votes as usual, but if it is ever elected again, it refuses every write.

    Source: hashicorp/raft issue 696.
    """

    awaits_catch_up: bool = volatile(False)

    def step_down(self, ctx: Context) -> None:
        """Stop replicating, and leave an unfinished catch-up waiting."""
        if self.transfer is not None and not self.transfer.told:
            self.awaits_catch_up = True
        super().step_down(ctx)

    def propose_request(self, ctx: Context, request: Request) -> None:
        """Propose the request, unless a transfer seems to be under way."""
        if self.awaits_catch_up:
            self.respond(ctx, request, fail(NOT_LEADER))
        else:
            super().propose_request(ctx, request)
