"""Divides a training job's wall-clock time into productive time and five kinds of loss.

``goodput`` is the time spent on training that was kept, because it was checkpointed or no failure
followed it; a slow step counts with its whole duration. With the fields of ``lost``, it adds up to
1:

    checkpoints    blocked by saving
    detection      hung, before the failure was noticed
    waiting        stopped for lack of machines
    restart        launching, including the first launch
    recomputation  work and unfinished saves that a failure discarded

``interruptions`` counts the failures of the running job, and ``mttf_us`` is its mean running time
per failure.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any

from splitbrain.protocols.contract import field_of, kind_of
from splitbrain.sim.check.stream import NodeEvent, merge_by_time

PHASES = ("training", "detection", "waiting", "restart")
LOSSES = ("checkpoints", "detection", "waiting", "restart", "recomputation")


class _Ledger:
    """Time by category. Time under "training" is unsaved: a checkpoint or a failure moves it."""

    def __init__(self) -> None:
        self.spent_us = dict.fromkeys(("productive", "training", *LOSSES), 0)
        self.phase = "waiting"
        self.ranks: Sequence[str] = ()
        # (work between checkpoints, time to save one), if a coarse model gives them in advance.
        self.schedule_us: tuple[int, int] | None = None
        self.down: set[str] = set()
        self.now_us = 0
        self.progress_us = 0  # when the latest step ended, or the phase began
        self.longest_step_us = 0
        self.interruptions = 0

    # To reclassify all unsaved time, callers pass the current time as `max_us`.
    def reclassify_unsaved_time(self, category: str, max_us: int) -> None:
        """Reclassify up to ``max_us`` of unsaved time."""
        amount_us = min(max_us, self.spent_us["training"])
        self.spent_us["training"] -= amount_us
        self.spent_us[category] += amount_us

    def advance_time_to(self, at_us: int) -> None:
        self.spent_us[self.phase] += at_us - self.now_us
        self.now_us = at_us
        if self.phase == "training" and self.schedule_us:
            work_us, save_us = self.schedule_us
            checkpoints = self.spent_us["training"] // (work_us + save_us)
            self.reclassify_unsaved_time("productive", checkpoints * work_us)
            self.reclassify_unsaved_time("checkpoints", checkpoints * save_us)

    def record_interruption(self) -> None:
        if self.phase == "training":
            self.interruptions += 1
        self.phase = "detection"

    def detect_stall(self) -> None:
        """Recognize a hang without a crash, as after a partition, by the absence of results."""
        idle_us = self.now_us - self.progress_us
        if self.phase == "training" and self.ranks and idle_us > 2 * self.longest_step_us:
            self.reclassify_unsaved_time("detection", idle_us)
            self.record_interruption()

    def enter_phase(self, seen: Any) -> None:
        if seen.phase == self.phase == "training":
            return
        self.detect_stall()
        self.record_interruption()
        self.reclassify_unsaved_time("recomputation", self.now_us)
        self.ranks, self.schedule_us = field_of(seen, "ranks", ()), field_of(seen, "schedule_us")
        self.phase = seen.phase if self.down.isdisjoint(self.ranks) else "detection"
        self.progress_us = self.now_us

    def apply_event(self, node: str, seen: Any) -> None:
        kind = kind_of(seen)
        if kind == "JobPhase":
            self.enter_phase(seen)
        elif kind == "Checkpointed":
            self.reclassify_unsaved_time("checkpoints", seen.save_us)
            self.reclassify_unsaved_time("productive", self.now_us)
        elif kind == "Reduced":
            self.longest_step_us = max(self.longest_step_us, self.now_us - self.progress_us)
            self.progress_us = self.now_us
        elif seen is NodeEvent.RECOVER:
            self.down.discard(node)
        elif seen is NodeEvent.CRASH:
            self.down.add(node)
            # A coarse model's own node stands for all ranks.
            if node in self.ranks or self.schedule_us:
                self.detect_stall()
                self.record_interruption()


def training_time_breakdown(
    records: Sequence[tuple[int, str, Any, int]],
    lifecycle: Iterable[tuple[int, str, str]],
    end_us: int,
) -> dict[str, Any]:
    """Measure goodput and losses as fractions of the run; {} unless one node emits ``JobPhase``.

    Unsaved work counts as productive if the job is still training at the end.
    """
    reporters = {node for _, node, seen, _ in records if kind_of(seen) == "JobPhase"}
    if len(reporters) != 1 or not end_us:
        return {}
    ledger = _Ledger()
    for at_us, node, seen, _ in merge_by_time(records, lifecycle):
        ledger.advance_time_to(at_us)
        ledger.apply_event(node, seen)
    ledger.advance_time_to(end_us)
    ledger.detect_stall()
    ledger.reclassify_unsaved_time(
        "productive" if ledger.phase == "training" else "recomputation", end_us
    )
    spent_us = ledger.spent_us
    running_us = spent_us["productive"] + spent_us["checkpoints"] + spent_us["recomputation"]
    return {
        "goodput": spent_us["productive"] / end_us,
        "lost": {loss: spent_us[loss] / end_us for loss in LOSSES},
        "interruptions": ledger.interruptions,
        "mttf_us": running_us / ledger.interruptions if ledger.interruptions else None,
    }
