"""Checkpoints, garbage collection and state transfer (§4.3).

A replica discards messages only up to a stable checkpoint, which a quorum has signed. Those
signatures also prove the state to a replica that has missed the discarded messages.
"""

from __future__ import annotations

from splitbrain.protocols.api import Context, Log, NodeId, Signed, on
from splitbrain.protocols.canonical import digest
from splitbrain.protocols.consensus.pbft.certificates import (
    Proof,
    is_valid_checkpoint_proof,
    stable_sequence_number,
)
from splitbrain.protocols.consensus.pbft.messages import Checkpoint, Mark, State, Transfer
from splitbrain.protocols.consensus.pbft.normal_case import NormalCase
from splitbrain.protocols.consensus.pbft.state import entries_after


class Checkpoints(NormalCase):
    """Agrees on checkpoints, and moves the watermarks to the latest stable one."""

    def take_checkpoint(self, ctx: Context) -> None:
        """Save a checkpoint and multicast its digest."""
        state = State(self.last_applied, self.time_us, self.machine, self.sessions)
        self.states = self.states.set(state.sequence, state)
        mark = ctx.sign(Mark(state.sequence, digest(state)))
        self.multicast(ctx, Checkpoint(mark))
        self.record_checkpoint_vote(ctx, mark)

    @on(Checkpoint)
    def receive_checkpoint(self, ctx: Context, src: NodeId, m: Checkpoint) -> None:
        """Count a CHECKPOINT that is newer than its signer's previous one."""
        before = self.marks.get(m.signed.by)
        if before is None or before.value.sequence < m.signed.value.sequence:
            self.record_checkpoint_vote(ctx, m.signed)

    def record_checkpoint_vote(self, ctx: Context, mark: Signed[Mark]) -> None:
        """Record a CHECKPOINT, which becomes stable once 2f + 1 replicas sign the same digest."""
        self.marks = self.marks.set(mark.by, mark)
        proof = tuple(one for one in self.marks.values() if one.value == mark.value)
        if is_valid_checkpoint_proof(proof, self.members, self.quorum_size):
            self.adopt_stable_checkpoint(ctx, proof)

    def adopt_stable_checkpoint(self, ctx: Context, proof: Proof) -> None:
        """Garbage-collect the log up to a stable checkpoint, if this replica has reached it."""
        stable = stable_sequence_number(proof)
        if stable <= self.low_watermark or stable not in self.states:
            return
        self.stable = proof
        self.orders, self.prepares = (
            entries_after(self.orders, stable),
            entries_after(self.prepares, stable),
        )
        self.commits, self.prepared = (
            entries_after(self.commits, stable),
            entries_after(self.prepared, stable),
        )
        self.states = entries_after(self.states, stable - 1)
        self.chosen = self.chosen.discard(stable)
        self.send_pre_prepares(ctx)

    @on(Transfer)
    def receive_state(self, ctx: Context, src: NodeId, m: Transfer) -> None:
        """Adopt a stable checkpoint, and install its state if that is ahead of this replica."""
        state = m.state
        if not m.stable or not is_valid_checkpoint_proof(m.stable, self.members, self.quorum_size):
            return
        if state.sequence <= self.last_applied:
            self.adopt_stable_checkpoint(ctx, m.stable)
        elif m.stable[0].value == Mark(state.sequence, digest(state)):
            self.chosen = Log(first=state.sequence + 1)
            self.time_us, self.machine, self.sessions = state.time_us, state.machine, state.sessions
            self.committed = entries_after(self.committed, state.sequence)
            self.states = self.states.set(state.sequence, state)
            self.adopt_stable_checkpoint(ctx, m.stable)
            self.drop_executed_requests(ctx)
            self.execute_committed(ctx)
