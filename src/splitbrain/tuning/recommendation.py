"""Chooses a setting on the first two thirds of a recording, and validates it on the rest."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Literal

from splitbrain.protocols.values import SECOND
from splitbrain.sim.check.stats import poisson_rate_interval
from splitbrain.sim.recordings.recording import Recording
from splitbrain.sim.validation import FieldError
from splitbrain.tuning.systems import SYSTEMS, Deployment, Setting

DAY = 86_400 * SECOND
_MAX_DAYS = 60
_HELD_OUT = 1 / 3
Verdict = Literal["confirmed", "inconclusive", "refuted", "unmet"]


@dataclass(frozen=True)
class Goal:
    """Upper limits on the false positives per day and on the mean detection time."""

    false_positives_per_day: float = 1.0
    detection_us: int | None = None

    @property
    def days_needed(self) -> float:
        """The shortest recording whose held-out part can confirm the goal."""
        return Rate.of(0, DAY).high / self.false_positives_per_day / _HELD_OUT


@dataclass(frozen=True)
class Rate:
    """A count of false positives, and their daily rate with its 95 % confidence interval."""

    count: int
    per_day: float
    low: float
    high: float

    @staticmethod
    def of(count: int, duration_us: float) -> Rate:
        """Estimate the rate of independent events."""
        interval = poisson_rate_interval(count, duration_us / DAY)
        assert interval is not None
        return Rate(count, count * DAY / duration_us, interval.low, interval.high)


@dataclass(frozen=True)
class Candidate:
    """A setting's results. Unless it is ``resolved``, the probes are too far apart to test it."""

    setting: Setting
    detection_us: int
    resolved: bool
    overall: Rate
    training: Rate
    held_out: Rate


@dataclass(frozen=True)
class Tuning:
    """All candidates of a system, and the one recommended for the goal.

    ``mostly_down`` is whether most probes failed in the training or the held-out part. An outage
    is one false positive however long it lasts, so a low count is then no evidence.
    """

    system: str
    recording: Recording
    goal: Goal
    candidates: tuple[Candidate, ...]
    recommended: Candidate | None
    mostly_down: bool

    @property
    def verdict(self) -> Verdict:
        """The result of validating the recommendation on the held-out part."""
        if self.recommended is None:
            return "unmet"
        rate, limit = self.recommended.held_out, self.goal.false_positives_per_day
        if rate.high <= limit:
            return "confirmed"
        return "refuted" if rate.low > limit else "inconclusive"


def tune(
    deployment: Deployment,
    system: str,
    goal: Goal,
    progress: Callable[[Setting], None] | None = None,
) -> Tuning:
    """Evaluate a system's settings. Raise FieldError if the recording is too long."""
    recording, candidates = deployment.recording, []
    days = max(recording.duration_us, recording.probes * recording.interval_us) / DAY
    if days > _MAX_DAYS or recording.duration_us <= 0:
        allowed = f"a recording of up to {_MAX_DAYS} days"
        raise FieldError(f"{days:.0f} days", allowed, hint="check the unit of its times")
    for setting in SYSTEMS[system].settings(deployment):
        candidates.append(_evaluate(setting, recording))
        if progress:
            progress(setting)
    down = _is_mostly_down(recording, SYSTEMS[system].max_rtt_us)
    chosen = None if down else _choose(candidates, goal)
    return Tuning(system, recording, goal, tuple(candidates), chosen, down)


def _is_mostly_down(recording: Recording, max_rtt_us: float) -> bool:
    failed = [not 0 <= us <= max_rtt_us for us in recording.round_trip_times()]
    split = round(len(failed) * (1 - _HELD_OUT))
    return any(2 * sum(part) > len(part) for part in (failed[:split], failed[split:]))


def _evaluate(setting: Setting, recording: Recording) -> Candidate:
    detection_us, times = setting.outcome
    total_us, interval_us = recording.duration_us, recording.interval_us
    split_us = total_us * (1 - _HELD_OUT)
    early = sum(time < split_us for time in times)
    return Candidate(
        setting,
        round(detection_us),
        resolved=interval_us <= 1.25 * setting.period_us or detection_us >= 3.5 * interval_us,
        overall=Rate.of(len(times), total_us),
        training=Rate.of(early, split_us),
        held_out=Rate.of(len(times) - early, total_us - split_us),
    )


def _choose(candidates: Sequence[Candidate], goal: Goal) -> Candidate | None:
    """Pick the fastest setting that meets the goal, without looking at held-out counts."""
    limit = goal.false_positives_per_day
    plausible = [
        one
        for one in sorted(candidates, key=lambda one: one.detection_us)
        if one.resolved and not one.setting.objection and one.training.per_day <= limit
        if goal.detection_us is None or one.detection_us <= goal.detection_us
    ]
    proven = [one for one in plausible if one.training.high <= limit]
    # A few quiet minutes are no reason to be more aggressive than the vendor.
    default_us = next((one.detection_us for one in candidates if one.setting.default), 0)
    cautious = [one for one in plausible if one.detection_us >= default_us]
    return next(iter(proven or cautious or plausible[-1:]), None)
