"""Finds out which faults a failure needs, by running its seed again with fewer of them.

Later faults are removed first. Otherwise a later fault could cause the failure again once an
earlier one is gone, and would be reported as the cause of a violation that it had no part in.

The work is bounded by counts of runs and events, and never by time, so that the text repeats.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from splitbrain.report.explanation.same_failure import Failure
from splitbrain.scenarios.process.command_executables import has_traced_commands
from splitbrain.sim.faults.describe import describe
from splitbrain.sim.faults.plan import Plan
from splitbrain.sim.programs.lifecycle import NOT_REPLAYABLE

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.cluster import Cluster
    from splitbrain.sim.faults.usage import Usage

MAX_RUNS = 24
MAX_EVENTS = 120_000  # of all reruns together
_PROGRAM_COST = 8  # an event of a program takes about this many times as long as one of a class
_MIN_RUNS = 3  # a run is too long if the budget allows fewer reruns


@dataclass(frozen=True)
class FaultTrials:
    """What reruns have shown about a run's faults, each of which is given by its index in the plan.

    Attributes:
        needed: The faults without which the failure vanished, with their descriptions.
        needless: The faults without all of which the same failure remained.
        untried: The number of other faults.
    """

    needed: Mapping[int, str] = field(default_factory=dict)
    needless: frozenset[int] = frozenset()
    untried: int = 0

    @property
    def is_complete(self) -> bool:
        """Whether the run has faults, and each of them is known to be needed or needless."""
        return bool(self.needed or self.needless) and not self.untried

    @property
    def note(self) -> str:
        """The finding as a sentence, or "" if there is none."""
        needed = len(self.needed)
        needless = len(self.needless)
        total = needed + needless + self.untried
        if self.untried and needless:
            return f"This seed also fails without {needless:,} of its {total:,} faults"
        if not self.is_complete:
            return ""
        if not needed:
            faults = "its fault" if total == 1 else f"any of its {total:,} faults"
            return f"This seed also fails without {faults}"
        if needless:
            return (
                f"This seed also fails with only {needed:,} of its {total:,} faults, listed above"
            )
        faults = "its fault" if total == 1 else f"any one of its {total:,} faults"
        return f"Without {faults}, this seed does not fail this way"


class _BudgetSpent(Exception):
    """Ends a rerun. Without its faults, a run may last far longer than the one that failed."""


def try_without_faults(
    run: RunResult, kind: str, time_us: int, rerun: Callable[..., RunResult | None]
) -> FaultTrials:
    """Remove faults greedily, for as long as the failure ``kind`` remains.

    Args:
        run: The failed run.
        kind: Its failure.
        time_us: The time of that failure.
        rerun: Repeats the seed, given ``plan`` and ``prepare``. It returns None if that raises.
    """
    planned = [usage for usage in run.usage if not usage.is_injected]
    reruns = _Reruns(run, kind, rerun)
    if not planned or not reruns.are_possible():
        return FaultTrials()
    if reruns.fails_with([]):
        return _trials(run, needed=[], needless=planned)

    kept = planned
    # Most of the faults that came too late or hit nothing are needless, so one run tries them all.
    acted_in_time = {
        _planned_index(record.usage)
        for record in run.fault_records
        if record.acted and record.began_us <= time_us
    }
    effective = [usage for usage in planned if usage.index in acted_in_time]
    if len(effective) < len(planned) and reruns.fails_with(effective):
        kept = effective
    needed = []
    latest_first = sorted(kept, key=lambda usage: (usage.start_time_us, usage.index), reverse=True)
    for usage in latest_first:
        others = [other for other in kept if other is not usage]
        still_fails = reruns.fails_with(others)
        if still_fails:
            kept = others
        elif still_fails is not None:
            needed.append(usage)
    # If no rerun has failed, the seed may not repeat its failure at all.
    if kept is planned and not reruns.fails_with(planned, is_control=True):
        return FaultTrials()
    remaining = {usage.index for usage in kept}
    return _trials(run, needed, [usage for usage in planned if usage.index not in remaining])


def _planned_index(usage: Usage) -> int:
    """Return the index of the plan's entry of which a fault is a repetition, or else its own."""
    return (usage.first_repetition or usage).index


def _trials(run: RunResult, needed: Collection[Usage], needless: Collection[Usage]) -> FaultTrials:
    """Extend the findings to the repetitions of triggered faults, which come with their entry."""

    def with_repetitions(planned: Collection[Usage]) -> list[Usage]:
        indexes = {usage.index for usage in planned}
        return [usage for usage in run.usage if _planned_index(usage) in indexes]

    removed = frozenset(usage.index for usage in with_repetitions(needless))
    kept = {usage.index for usage in with_repetitions(needed)}
    return FaultTrials(
        needed={usage.index: describe(usage.fault, seconds=True) for usage in needed},
        needless=removed - kept,
        untried=len(run.usage) - len(removed | kept),
    )


class _Reruns:
    """Repeats a failed run with some of its faults, until the budget is spent."""

    def __init__(self, run: RunResult, kind: str, rerun: Callable[..., RunResult | None]) -> None:
        self._run = run
        self._failure = Failure(run, kind)
        self._rerun = rerun
        cost_per_event = _PROGRAM_COST if run.scenario.kinds.has_programs else 1
        self._events_left = MAX_EVENTS // cost_per_event
        self._outcomes: dict[tuple[int, ...], bool | None] = {}  # by the indexes of the faults

    def are_possible(self) -> bool:
        """Return whether the run is simulated, repeatable and short enough."""
        run = self._run
        if run.on != "simulator" or has_traced_commands(run.scenario.raw):
            return False
        recorder = run.cluster.recorder
        if recorder is None or NOT_REPLAYABLE in recorder.header or run.nondeterminism:
            return False
        return _MIN_RUNS * run.cluster.engine.events_processed <= self._events_left

    def fails_with(self, faults: list[Usage], *, is_control: bool = False) -> bool | None:
        """Return whether the failure remains with only these faults, or None if that is unknown."""
        key = tuple(usage.index for usage in faults)
        if key not in self._outcomes:
            length = self._run.cluster.engine.events_processed
            # The control repeats the run with all its faults. It gets a budget of its own, because
            # the other reruns prove nothing without it.
            if is_control:
                self._events_left += 2 * length
            elif len(self._outcomes) >= MAX_RUNS or self._events_left < length:
                return None
            self._outcomes[key] = self._simulate(Plan(tuple(usage.fault for usage in faults)))
        return self._outcomes[key]

    def _simulate(self, plan: Plan) -> bool | None:
        clusters: list[Cluster] = []  # the check `recovers` may simulate a copy too

        def prepare(cluster: Cluster) -> None:
            self._failure.limit_checks(cluster)
            clusters.append(cluster)
            engine = cluster.engine
            detect_livelock = engine.look  # the hook that the engine calls periodically

            def poll() -> None:
                if engine.events_processed > self._events_left:
                    raise _BudgetSpent
                detect_livelock()

            engine.look = poll

        again = self._rerun(plan=plan, prepare=prepare)
        self._events_left -= sum(cluster.engine.events_processed for cluster in clusters)
        return None if again is None else self._failure.is_in(again)
