"""A coarse model of a training job, in which one process stands for the whole cluster.

Claim
  It divides time as :mod:`splitbrain.protocols.training.job` does, with a few events per failure
  and none per step, heartbeat or checkpoint.
Paper
  Daly, "A Higher Order Estimate of the Optimum Checkpoint Interval for Restart Dumps", Future
  Generation Computer Systems 22(3), 2006; Kokolis et al., HPCA 2025, for the default failure rate.
Assumptions
  Machines and racks fail as Poisson processes, standbys included. Repairs run in parallel. The
  process models these failures, and itself neither crashes nor pauses.
Left out
  Stragglers, silent data corruption, false suspicions and elastic resizing.
Invariants
  Each machine is down, a standby or in the job. The job trains only with all of its machines.
How to run it
  ``splitbrain run training-cluster``. To replay an incident, add to ``workload``:
  ``{at: 2d, node: n1, invoke: FailMachines, with: {machines: [0, 1]}}``.
"""

from __future__ import annotations

from itertools import islice
from math import ceil, log

from splitbrain.protocols.api import (
    SECOND,
    Context,
    Delay,
    on_operation,
    on_timer,
    operation,
    process,
    timer,
    volatile,
)
from splitbrain.protocols.assumptions import assumes
from splitbrain.protocols.client import fail, ok
from splitbrain.protocols.training.parameters import require_parameter_minimums
from splitbrain.protocols.training.phases import Detection, JobPhase, Phase

__all__ = ["FailMachines", "TrainingCluster"]

_MINUTE = 60 * SECOND
_THOUSAND_DAYS = 1_000 * 86_400 * SECOND
_DIGITS = range(1_024)
# Every failure is simulated, so these limits keep a run's time and memory in bounds.
_MAX_SPARES = _MAX_RACK = 100_000
_MAX_FAILURES_PER_DAY = 86_400


@operation
class FailMachines:
    """Fail these machines now. They are numbered from 0, and the spares come last."""

    machines: tuple[int, ...]


@timer
class FailureDue:
    """A random machine or rack fails."""

    rack: bool


@timer
class RepairDone:
    """These machines become standbys."""

    machines: tuple[int, ...]


@timer
class FailureDetected:
    """The scheduler notices that the job hangs."""


@timer
class CheckpointLoaded:
    """The restart is over."""


def _draw_uniform(ctx: Context) -> float:
    """Draw from (0, 1), in three parts because runtimes may copy the options of a choice."""
    value = 0.5
    for _ in range(3):
        value = (value + ctx.choose(_DIGITS)) / len(_DIGITS)
    return value


@assumes(crashes="none", max_delay=0)
@process
class TrainingCluster:
    """A job on ``gpus`` GPUs. Failure rates are per 1,000 machine-days or rack-days.

    Attributes:
        spares: Warm standby machines; they fail too.
        repair_us: The time until a failed machine becomes a spare; may be a range.
        checkpoint_every_us: The training time between checkpoints.
        save_us: How long each checkpoint blocks training.
        restart_us: The time to launch the job and load a checkpoint.
        detection: Whether a failure is noticed after ``heartbeat_timeout_us`` ("heartbeat") or
            after ``collective_timeout_us`` ("timeout").
    """

    gpus: int = 16_384
    gpus_per_machine: int = 8
    machines_per_rack: int = 2
    spares: int = 16
    failure_rate: float = 6.5
    rack_failure_rate: float = 0.0
    repair_us: Delay = 720 * _MINUTE
    checkpoint_every_us: int = 15 * _MINUTE
    save_us: int = _MINUTE
    restart_us: int = 5 * _MINUTE
    detection: Detection = "heartbeat"
    heartbeat_timeout_us: int = 30 * SECOND
    collective_timeout_us: int = 30 * _MINUTE

    phase: Phase = volatile("waiting")
    down: frozenset[int] = volatile(frozenset())
    standbys: tuple[int, ...] = volatile(())
    missing: int = volatile(0)
    """The number of the job's machines that have failed and have not been replaced."""

    @property
    def machine_count(self) -> int:
        """The number of machines, including spares."""
        return ceil(self.gpus / self.gpus_per_machine) + self.spares

    def on_start(self, ctx: Context) -> None:
        """Start the job and the failure processes."""
        self.standbys = tuple(range(self.machine_count - self.spares, self.machine_count))
        self.restart_job(ctx, FailureDetected())
        self.schedule_failure(ctx, FailureDue(rack=False))
        self.schedule_failure(ctx, FailureDue(rack=True))

    def first_machine_of_each_domain(self, t: FailureDue) -> range:
        """Return the first machine of each failure domain."""
        return range(0, self.machine_count, self.machines_per_rack if t.rack else 1)

    def schedule_failure(self, ctx: Context, t: FailureDue) -> None:
        """Draw the next failure among all domains; one that hits a down machine has no effect."""
        rate = (self.rack_failure_rate if t.rack else self.failure_rate) * len(
            self.first_machine_of_each_domain(t)
        )
        if rate:
            ctx.set_timer(t, after=ceil(-log(_draw_uniform(ctx)) * _THOUSAND_DAYS / rate))

    @on_timer(FailureDue)
    def fail_random_domain(self, ctx: Context, t: FailureDue) -> None:
        """Fail all machines of a random failure domain."""
        domains = self.first_machine_of_each_domain(t)
        first = domains[int(_draw_uniform(ctx) * len(domains))]
        self.take_machines_down(ctx, tuple(range(first, min(first + domains.step, domains.stop))))
        self.schedule_failure(ctx, t)

    @on_operation(FailMachines)
    def receive_fail_machines(self, ctx: Context, id: int, op: FailMachines) -> None:
        """Inject a scripted failure."""
        if all(0 <= machine < self.machine_count for machine in op.machines):
            self.take_machines_down(ctx, tuple(dict.fromkeys(op.machines)))
            ctx.reply(id, ok())
        else:
            ctx.reply(
                id, fail(f"expected machines 0 to {self.machine_count - 1}, got {op.machines}")
            )

    def take_machines_down(self, ctx: Context, machines: tuple[int, ...]) -> None:
        """Send machines to repair, and hang the job if it was using one."""
        failed = tuple(machine for machine in machines if machine not in self.down)
        if not failed:
            return
        was_intact = not self.missing
        self.missing += sum(machine not in self.standbys for machine in failed)
        self.standbys = tuple(machine for machine in self.standbys if machine not in failed)
        self.down = self.down.union(failed)
        ctx.set_timer(RepairDone(failed), after=self.repair_us)
        if was_intact and self.missing:
            self.hang_until_detected(ctx)

    def hang_until_detected(self, ctx: Context) -> None:
        """Wait for detection. During a restart, the collective timeout is not running yet."""
        delays = [self.heartbeat_timeout_us] if self.detection == "heartbeat" else []
        if self.phase == "training":
            delays.append(self.collective_timeout_us)
        if delays:
            ctx.cancel_timer(CheckpointLoaded())
            ctx.set_timer(FailureDetected(), after=min(delays))
        self.enter_phase(ctx, "detection")

    @on_timer(RepairDone)
    def finish_repair(self, ctx: Context, t: RepairDone) -> None:
        """Return machines to the standby pool."""
        self.down = self.down.difference(t.machines)
        self.standbys += t.machines
        if self.phase == "waiting":
            self.restart_job(ctx, FailureDetected())

    @on_timer(FailureDetected)
    def restart_job(self, ctx: Context, t: FailureDetected) -> None:
        """Replace the failed machines by standbys, or wait for repairs."""
        if len(self.standbys) < self.missing:
            self.enter_phase(ctx, "waiting")
            return
        # Like the message-level scheduler, use the lowest-numbered healthy machines.
        healthy = (m for m in reversed(range(self.machine_count)) if m not in self.down)
        self.standbys, self.missing = tuple(islice(healthy, len(self.standbys) - self.missing)), 0
        self.enter_phase(ctx, "restart")
        ctx.set_timer(CheckpointLoaded(), after=self.restart_us)

    @on_timer(CheckpointLoaded)
    def resume_training(self, ctx: Context, t: CheckpointLoaded) -> None:
        """Train, or hang in the first collective if a machine failed during the restart."""
        if self.missing:
            ctx.set_timer(FailureDetected(), after=self.collective_timeout_us)
        else:
            self.enter_phase(ctx, "training")

    def enter_phase(self, ctx: Context, phase: Phase) -> None:
        """Change the phase and report it."""
        self.phase = phase
        ctx.observe(JobPhase(phase, (), (self.checkpoint_every_us, self.save_us)))


def check_parameters(process: TrainingCluster) -> None:
    """Raise ValueError if a parameter is out of range."""
    require_parameter_minimums(process, gpus=1, gpus_per_machine=1, machines_per_rack=1, spares=0)
    require_parameter_minimums(process, failure_rate=0, rack_failure_rate=0, checkpoint_every_us=1)
    if process.spares > _MAX_SPARES:
        raise ValueError(f"spares={process.spares}: at most {_MAX_SPARES}")
    if (
        process.rack_failure_rate
        and min(process.machines_per_rack, process.machine_count) > _MAX_RACK
    ):
        raise ValueError(f"machines_per_rack={process.machines_per_rack}: at most {_MAX_RACK}")
    # Every failure is an event, so the size and the rates together determine the cost of a run.
    per_day = process.machine_count * (process.failure_rate + process.rack_failure_rate) / 1_000
    if per_day > _MAX_FAILURES_PER_DAY:
        rate = max("failure_rate", "rack_failure_rate", key=lambda name: getattr(process, name))
        # Blame a rate if it means that every machine fails daily, and otherwise the size.
        name = rate if getattr(process, rate) > 1_000 else "gpus"
        raise ValueError(
            f"{name}={getattr(process, name)}: a size and rates that give at most "
            f"{_MAX_FAILURES_PER_DAY:,} machine failures per day; these give {per_day:.3g}"
        )
