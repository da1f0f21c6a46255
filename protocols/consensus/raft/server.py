"""Raft: a replicated log with a strong leader.

Claim
  Election Safety, Leader Append-Only, Log Matching, Leader Completeness and State Machine Safety
  (figure 3) always hold; requests are answered while a majority of the voters can talk to each
  other. Answered commands survive, take effect once, and reads are linearizable.
Paper
  Ongaro, Ousterhout, "In Search of an Understandable Consensus Algorithm (Extended Version)",
  2014 (the default for citations), and Ongaro, "Consensus: Bridging Theory and Practice",
  dissertation, Stanford 2014.
Assumptions
  Crash-recovery with stable storage; links may lose, delay, duplicate and reorder. Safety does not
  depend on clocks, except with lease reads: then clock rates must differ by at most
  ``clock_drift_ppm``, and a leader's clock must not jump back while it is paused.
Reading order
  Figure 2 is in three files: ``state``, ``election`` and ``replication``. Every other class of
  `RaftServer` is an extension, in a file of its own; ``options`` switches them on and off.
Left out
  Writing the leader's log in parallel with replication (dissertation §10.2.1): a step is durable
  before its messages leave, except for keep-alives. Also witnesses and quiescing.
Invariants
  On every server snapshot index ≤ last_applied ≤ commit_index ≤ last index and log.first ≤
  snapshot index + 1; on a leader, match_index < next_index for every follower.
How to run it
  ``RaftServer(me="n1", members=("n1", "n2", "n3"), initial=KeyValueStore())`` on three nodes, and
  a client that sends ``Request("c1", 1, 1, Put("x", 1), 0)`` to any of them.
"""

from __future__ import annotations

from splitbrain.protocols.api import Context, NodeId, on, on_operation, process
from splitbrain.protocols.assumptions import assumes
from splitbrain.protocols.client import ok
from splitbrain.protocols.consensus.raft.admin import (
    Admin,
    Asker,
    TakeSnapshot,
    TransferLeadership,
    send_admin_outcome,
)
from splitbrain.protocols.consensus.raft.batching import Batching
from splitbrain.protocols.consensus.raft.check_quorum import CheckQuorum
from splitbrain.protocols.consensus.raft.configuration import Configuration
from splitbrain.protocols.consensus.raft.election import Election
from splitbrain.protocols.consensus.raft.entries import Entry
from splitbrain.protocols.consensus.raft.follower_reads import FollowerReads
from splitbrain.protocols.consensus.raft.keep_alive import KeepAlives
from splitbrain.protocols.consensus.raft.membership import ChangeMembership, Membership
from splitbrain.protocols.consensus.raft.messages import InstallSnapshot
from splitbrain.protocols.consensus.raft.pre_vote import PreVote
from splitbrain.protocols.consensus.raft.reads import LeaderReads
from splitbrain.protocols.consensus.raft.replication import Replication
from splitbrain.protocols.consensus.raft.scenario import scenario_start
from splitbrain.protocols.consensus.raft.serving import Serving
from splitbrain.protocols.consensus.raft.snapshots import Snapshots
from splitbrain.protocols.consensus.raft.staging import StagingVoters
from splitbrain.protocols.consensus.raft.state import RaftState, Role
from splitbrain.protocols.consensus.raft.stickiness import LeaderStickiness
from splitbrain.protocols.consensus.raft.transfer import Transferring

__all__ = ["RaftServer", "Role", "scenario_start"]


@assumes(early_timers=lambda self: self.options.reads != "lease")
@process(clock=True)
class RaftServer(
    # Extensions, with their sections in the dissertation. Each overrides the rules that it changes
    # and calls super(), so reordering them would reorder a step's effects and change every trace.
    FollowerReads,  # §6.4
    Transferring,  # leadership transfer, §3.10
    Snapshots,  # §5
    StagingVoters,  # catch-up of new servers, §4.2.1
    Membership,  # §4
    LeaderReads,  # ReadIndex and leases, §6.4
    Serving,  # client sessions, §6.2 and §6.3
    Batching,  # §10.2
    KeepAlives,  # from hashicorp/raft
    CheckQuorum,  # §6.2
    PreVote,  # §9.6
    LeaderStickiness,  # §4.2.3
    # Figure 2.
    Replication,
    Election,
    RaftState,
):
    """A complete Raft server. See `RaftState` for its parameters and state fields."""

    def on_start(self, ctx: Context) -> None:
        """Load the snapshot and start as a follower (Raft paper, §5.2)."""
        self.machine = self.initial
        self.load_snapshot()
        if self.options.follower_reads:
            self.boots += 1
        if self.options.reads == "lease":
            self.promise_not_to_vote(ctx)  # it may have backed a lease just before crashing
        self.reset_election_timer(ctx)

    # -- events that concern several extensions -------------------------------------------

    def on_follower_reply(self, ctx: Context, peer: NodeId, number: int) -> None:
        """Count the reply for CheckQuorum, the keep-alives, the reads and the lease."""
        if peer not in self.active:
            self.active = self.active | {peer}
        if self.options.keep_alive_us and self.options.sends_keep_alives:  # the first is faster
            self.restart_keep_alives(ctx, peer)
        if self.reads or self.options.reads == "lease":
            self.record_heartbeat_ack(ctx, peer, number)

    def on_match_index_advanced(self, ctx: Context, peer: NodeId, index: int) -> None:
        """Continue a leadership transfer or a catch-up that waits for this follower."""
        self.send_timeout_now_if_caught_up(ctx, peer, index)
        self.record_catch_up_progress(ctx, peer, index)

    def on_entries_applied(self, ctx: Context, entries: list[tuple[int, Entry]]) -> None:
        """Complete the committed membership changes, then resume whatever else was waiting."""
        for index, entry in entries:
            if type(entry.command) is Configuration:
                self.on_configuration_committed(ctx, index, entry.command)
        self.resume_work_awaiting_apply(ctx)

    def resume_work_awaiting_apply(self, ctx: Context) -> None:
        """Resume the membership changes, snapshots and reads that wait for applied entries."""
        if self.configuration.auto_leave:
            self.leave_joint_if_due(ctx)
        if self.staging is not None:
            self.resume_catch_up(ctx, self.staging)
        every = self.options.snapshot_every  # dissertation §5.1.3
        if every and self.last_applied - self.snapshot_index >= every:
            self.take_snapshot(ctx)
        if self.granted:
            self.answer_follower_reads(ctx)
        if self.reads:
            self.answer_confirmed_reads(ctx)

    def install_snapshot(self, ctx: Context, m: InstallSnapshot) -> None:
        """Answer the follower reads whose read index the snapshot covers."""
        super().install_snapshot(ctx, m)
        if self.granted:
            self.answer_follower_reads(ctx)

    # -- administration -------------------------------------------------------------------

    @on_operation(ChangeMembership, TransferLeadership, TakeSnapshot)
    def on_admin_operation(self, ctx: Context, id: int, op: object) -> None:
        """Handle an administrative operation invoked at this node."""
        self.run_admin_operation(ctx, Asker(id), op)

    @on(Admin)
    def receive_admin_request(self, ctx: Context, src: NodeId, m: Admin) -> None:
        """Handle an administrative operation received as a message."""
        self.run_admin_operation(ctx, Asker(m.number, src), m.operation)

    def run_admin_operation(self, ctx: Context, asker: Asker, operation: object) -> None:
        """Run an administrative operation, whose outcome is reported to ``asker``."""
        if isinstance(operation, ChangeMembership):
            self.change_membership(ctx, asker, operation)
        elif isinstance(operation, TransferLeadership):
            self.transfer_leadership(ctx, asker, operation.to)
        elif isinstance(operation, TakeSnapshot):
            self.take_snapshot(ctx)
            send_admin_outcome(ctx, asker, ok(self.snapshot_index))
        else:
            raise TypeError(
                f"expected ChangeMembership, TransferLeadership or TakeSnapshot, got {operation!r}"
            )
