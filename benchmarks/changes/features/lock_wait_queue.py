"""Two-phase commit in which a participant waits briefly for locks instead of voting no.

A Prepare that conflicts with a prepared transaction joins a queue. When locks are released, the
waiters that can take theirs vote, in order of arrival. A wait ends after a quarter of the vote
timeout, which also breaks deadlocks. A waiter has promised nothing, so the queue is volatile, and
to the coordinator a wait looks like network delay.

Source: TiKV's lock waiters (TiKV #7585), and its Prewrite after a rollback (TiKV #1649).
"""

from __future__ import annotations

from splitbrain.protocols.api import (
    Context,
    NodeId,
    message,
    on_timer,
    process,
    timer,
    volatile,
)
from splitbrain.protocols.commit.log import Prepared
from splitbrain.protocols.commit.messages import Prepare
from splitbrain.protocols.commit.transactions import Pairs, Tx
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit


@message
class LockWaiter:
    """A queued Prepare, with the writes and reads that it would have had on arrival."""

    coordinator: NodeId
    prepare: Prepare
    writes: Pairs
    found: Pairs


@timer
class LockWaitExpired:
    """Timer that ends a transaction's wait for locks."""

    tx: Tx


@timer
class LocksReleased:
    """Timer that wakes the waiters in a step of their own."""


@process
class LockWaitQueueCommit(TwoPhaseCommit):
    """A two-phase commit node whose conflicting transactions queue for their locks."""

    lock_waiters: tuple[LockWaiter, ...] = volatile(())

    def receive_prepare(self, ctx: Context, src: NodeId, m: Prepare) -> None:
        """Queue a new transaction whose only obstacle is a lock, and vote on any other."""
        if any(waiter.prepare.tx == m.tx for waiter in self.lock_waiters):
            return
        writes = m.work.values_to_write(self.data)
        is_known = m.tx in self.prepared or m.tx in self.outcomes
        if is_known or writes is None or self.locks.can_acquire(m.tx, m.work.read, dict(writes)):
            super().receive_prepare(ctx, src, m)
            return
        waiter = LockWaiter(src, m, writes, m.work.read_set_values(self.data))
        self.lock_waiters = (*self.lock_waiters, waiter)
        ctx.set_timer(LockWaitExpired(m.tx), after=self.vote_timeout_us // 4)

    def log_and_apply_outcome(self, ctx: Context, tx: Tx, commit: bool) -> None:
        """Wake the waiters if the transaction held locks."""
        if self.lock_waiters and tx in self.prepared:
            ctx.set_timer(LocksReleased(), after=0)
        super().log_and_apply_outcome(ctx, tx, commit)

    @on_timer(LocksReleased)
    def wake_lock_waiters(self, ctx: Context, t: LocksReleased) -> None:
        """Let each waiter whose locks are free vote."""
        for waiter in self.lock_waiters:
            m = waiter.prepare
            if self.locks.can_acquire(m.tx, m.work.read, dict(waiter.writes)):
                self.dequeue_waiter(ctx, waiter)
                self.grant_locks(ctx, waiter)

    def grant_locks(self, ctx: Context, waiter: LockWaiter) -> None:
        """Handle the waiter's Prepare as if it had just arrived."""
        # During the wait, the data may have changed and the transaction may have been aborted.
        super().receive_prepare(ctx, waiter.coordinator, waiter.prepare)

    @on_timer(LockWaitExpired)
    def on_lock_wait_expired(self, ctx: Context, t: LockWaitExpired) -> None:
        """Vote without further waiting, which means no if the conflict remains."""
        for waiter in self.lock_waiters:
            if waiter.prepare.tx == t.tx:
                self.dequeue_waiter(ctx, waiter)
                super().receive_prepare(ctx, waiter.coordinator, waiter.prepare)

    def dequeue_waiter(self, ctx: Context, waiter: LockWaiter) -> None:
        """Remove a waiter from the queue."""
        tx = waiter.prepare.tx
        self.lock_waiters = tuple(other for other in self.lock_waiters if other.prepare.tx != tx)
        ctx.cancel_timer(LockWaitExpired(tx))


class PreparesWithValuesFromBeforeWait(LockWaitQueueCommit):
    """Prepares a waiter with the values that it computed before the holder committed."""

    def grant_locks(self, ctx: Context, waiter: LockWaiter) -> None:
        """Vote yes with the queued reads and writes, unless the transaction was aborted."""
        m = waiter.prepare
        if m.tx not in self.outcomes:
            record = Prepared(m.tx, waiter.coordinator, m.participants, m.work.read, waiter.writes)
            self.vote_yes(ctx, record, waiter.found)


class GrantsLocksToAbortedWaiter(LockWaitQueueCommit):
    """Prepares a waiter without checking whether it was aborted during its wait."""

    def grant_locks(self, ctx: Context, waiter: LockWaiter) -> None:
        """Evaluate the waiter's work again, and vote on that alone."""
        m = waiter.prepare
        writes = m.work.values_to_write(self.data)
        if writes is None:
            self.vote_no(ctx, waiter.coordinator, m)
        else:
            record = Prepared(m.tx, waiter.coordinator, m.participants, m.work.read, writes)
            self.vote_yes(ctx, record, m.work.read_set_values(self.data))
