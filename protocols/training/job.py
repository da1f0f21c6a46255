"""A training job at message level: workers run ring all-reduce, and a scheduler restarts them.

Claim
  Whenever enough workers are healthy, the job resumes from its last complete checkpoint.
Paper
  Wan et al., "Robust LLM Training Infrastructure at ByteDance", SOSP 2025, for the design: health
  checks, a collective timeout and warm standbys.
Assumptions
  Crash-recovery; messages may be lost, delayed, duplicated and reordered. Checkpoint storage is
  reliable. Workers beyond ``ranks`` are warm standbys.
Left out
  Elastic resizing. The scheduler keeps one collective timeout for all ranks.
Invariants
  A checkpoint counts only once every rank of the attempt has saved its shard.
How to run it
  ``splitbrain run training-job``
"""

from __future__ import annotations

from typing import ClassVar

from splitbrain.protocols.api import (
    SECOND,
    Context,
    Map,
    NodeId,
    durable,
    message,
    on,
    on_timer,
    process,
    timer,
    volatile,
)
from splitbrain.protocols.assumptions import assumes
from splitbrain.protocols.round_trips import RoundTrips
from splitbrain.protocols.training.all_reduce import Computed, RingAllReduce
from splitbrain.protocols.training.parameters import require_parameter_minimums
from splitbrain.protocols.training.phases import Checkpointed, Detection, JobPhase

__all__ = ["Launch", "ShardSaved", "StepDone", "TrainingScheduler", "TrainingWorker", "WorkerAlive"]


@message
class WorkerAlive:
    """A heartbeat. The incarnation reveals a reboot between two heartbeats."""

    incarnation: int


@message
class Launch:
    """An order to train in ``ring`` from checkpoint ``step``, or to stop if the ring is empty."""

    attempt: int
    ring: tuple[NodeId, ...]
    step: int


@message
class StepDone:
    """The first rank has completed a collective."""

    attempt: int


@message
class ShardSaved:
    """The sender's shard of checkpoint ``step`` is durable."""

    attempt: int
    step: int
    save_us: int


@timer
class HeartbeatDue:
    """Time to send a heartbeat."""


@timer
class SaveDone:
    """The shard has been written."""


@timer
class HeartbeatTimeout:
    """A worker has been silent for too long."""

    worker: NodeId


@timer
class CollectiveTimeout:
    """No step has completed for too long."""


@timer
class RestartDone:
    """The ranks have loaded the checkpoint."""


@assumes(crashes="recover", loss=True)  # the scheduler restarts a ring that hangs
@process
class TrainingWorker(RingAllReduce):
    """A rank or warm standby. It blocks for ``save_us`` after every ``checkpoint_steps`` steps."""

    scheduler: NodeId | None = None
    heartbeat_us: int = SECOND
    checkpoint_steps: int = 10
    save_us: int = SECOND

    incarnation: int = durable(0)

    def on_start(self, ctx: Context) -> None:
        """Report to the scheduler as a standby."""
        self.incarnation += 1
        self.send_heartbeat(ctx, HeartbeatDue())

    def send_to_scheduler(self, ctx: Context, m: object) -> None:
        """Send a message to the scheduler, if there is one."""
        if self.scheduler is not None:
            ctx.send(self.scheduler, m)

    @on_timer(HeartbeatDue)
    def send_heartbeat(self, ctx: Context, t: HeartbeatDue) -> None:
        """Send a heartbeat, even while hanging in a collective."""
        self.send_to_scheduler(ctx, WorkerAlive(self.incarnation))
        ctx.set_timer(t, after=self.heartbeat_us)

    @on(Launch)
    def receive_launch(self, ctx: Context, src: NodeId, m: Launch) -> None:
        """Abandon the current attempt for a newer one."""
        if m.attempt <= self.collective[0]:
            return
        self.ring, self.collective, self.hop, self.values = m.ring, (m.attempt, m.step), 0, ()
        self.buffered = Map({k: v for k, v in self.buffered.items() if k[0] >= self.collective})
        ctx.cancel_timer(SaveDone())
        ctx.cancel_timer(Computed())
        if m.ring:
            RingAllReduce.begin_step(self, ctx)

    def begin_step(self, ctx: Context) -> None:
        """Report progress, and save a checkpoint before computing if one is due."""
        attempt, step = self.collective
        if self.me == self.ring[0]:
            self.send_to_scheduler(ctx, StepDone(attempt))
        if step % self.checkpoint_steps:
            RingAllReduce.begin_step(self, ctx)
        else:
            ctx.set_timer(SaveDone(), after=self.save_us)

    @on_timer(SaveDone)
    def finish_checkpoint_save(self, ctx: Context, t: SaveDone) -> None:
        """Report the shard and continue training."""
        self.send_to_scheduler(ctx, ShardSaved(*self.collective, self.save_us))
        RingAllReduce.begin_step(self, ctx)

    @staticmethod
    def check_parameters(rank: RingAllReduce) -> None:
        """Raise ValueError if a parameter is below its minimum."""
        RingAllReduce.check_parameters(rank)
        require_parameter_minimums(rank, heartbeat_us=1, checkpoint_steps=1)


@process
class TrainingScheduler:
    """Keeps a job running on ``ranks`` workers.

    With ``detection="timeout"``, heartbeats serve only to choose the workers of the next attempt.
    """

    me: NodeId
    ranks: int = 4
    detection: Detection = "heartbeat"
    heartbeat_timeout_us: int = 3 * SECOND
    collective_timeout_us: int = 30 * SECOND
    restart_us: int = 5 * SECOND
    __round_trips__: ClassVar = {"collective_timeout_us": RoundTrips()}

    attempt: int = durable(0)
    checkpoint: int = durable(0)
    ring: tuple[NodeId, ...] = durable(())
    healthy: Map[NodeId, int] = volatile(Map())
    """The incarnation of each worker with a recent heartbeat."""
    shards: Map[int, frozenset[NodeId]] = volatile(Map())
    """The ranks that have saved each incomplete checkpoint."""

    def on_start(self, ctx: Context) -> None:
        """Stop any earlier attempt and wait for workers."""
        self.abort_job_attempt(ctx, CollectiveTimeout())

    @on(WorkerAlive)
    def receive_worker_alive(self, ctx: Context, src: NodeId, m: WorkerAlive) -> None:
        """Record the heartbeat, treating a reboot as a failure."""
        known = self.healthy.get(src, m.incarnation)
        if m.incarnation > known:
            self.evict_worker(ctx, HeartbeatTimeout(src))
        self.healthy = self.healthy.set(src, max(known, m.incarnation))
        ctx.set_timer(HeartbeatTimeout(src), after=self.heartbeat_timeout_us)
        self.assign_ranks_if_enough_workers(ctx)

    @on_timer(HeartbeatTimeout)
    def evict_worker(self, ctx: Context, t: HeartbeatTimeout) -> None:
        """Exclude a failed worker from the next attempt."""
        self.healthy = self.healthy.delete(t.worker)
        if self.detection == "heartbeat" and t.worker in self.ring:
            self.abort_job_attempt(ctx, CollectiveTimeout())

    @on_timer(CollectiveTimeout)
    def abort_job_attempt(self, ctx: Context, t: CollectiveTimeout) -> None:
        """Stop all ranks, losing the work since the last checkpoint."""
        self.begin_job_attempt(ctx, ())
        self.ring, self.shards = (), Map()
        ctx.cancel_timer(t)
        ctx.cancel_timer(RestartDone())
        ctx.observe(JobPhase("waiting"))
        self.assign_ranks_if_enough_workers(ctx)

    def assign_ranks_if_enough_workers(self, ctx: Context) -> None:
        """Choose the ranks of a stopped job once enough workers are healthy."""
        if not self.ring and len(self.healthy) >= self.ranks:
            self.ring = tuple(self.healthy)[: self.ranks]
            ctx.observe(JobPhase("restart", self.ring))
            ctx.set_timer(RestartDone(), after=self.restart_us)

    @on_timer(RestartDone)
    def launch_from_checkpoint(self, ctx: Context, t: RestartDone) -> None:
        """Resume training from the last checkpoint."""
        self.begin_job_attempt(ctx, self.ring)
        ctx.observe(JobPhase("training", self.ring))
        ctx.set_timer(CollectiveTimeout(), after=self.collective_timeout_us)

    def begin_job_attempt(self, ctx: Context, ring: tuple[NodeId, ...]) -> None:
        """Begin a new attempt, which fences all messages of earlier ones."""
        self.attempt += 1
        for worker in self.ring:
            ctx.send(worker, Launch(self.attempt, ring, self.checkpoint))

    @on(StepDone)
    def receive_step_done(self, ctx: Context, src: NodeId, m: StepDone) -> None:
        """Reset the collective timeout."""
        if m.attempt == self.attempt:
            ctx.set_timer(CollectiveTimeout(), after=self.collective_timeout_us)

    @on(ShardSaved)
    def receive_shard_saved(self, ctx: Context, src: NodeId, m: ShardSaved) -> None:
        """Commit the checkpoint with its last shard."""
        if m.attempt != self.attempt or m.step <= self.checkpoint:
            return
        self.shards = self.shards.set(m.step, self.shards.get(m.step, frozenset()) | {src})
        if len(self.shards[m.step]) == len(self.ring):
            self.checkpoint, self.shards = m.step, self.shards.delete(m.step)
            ctx.observe(Checkpointed(m.save_us))

    @staticmethod
    def check_parameters(scheduler: TrainingScheduler) -> None:
        """Raise ValueError if a parameter is below its minimum."""
        require_parameter_minimums(
            scheduler, ranks=1, heartbeat_timeout_us=1, collective_timeout_us=1
        )
