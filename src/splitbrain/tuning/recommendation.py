"""Decides whether to keep a system's settings, change them, or fix the network.

The baseline (the values in use, or else the vendor's default) stays unless it is shown to miss the
goal. Its replacement is chosen on the first two thirds of the recording and validated on the rest.

A baseline that is too slow for ``--detect-within`` is replaced by the setting that tolerates the
longest pause while being fast enough. Otherwise the timeout grows by as little as it takes, and at
least to the default. Without a default or a baseline, the choice is the fastest setting that meets
the goal and tolerates two lost heartbeats in a row.

Only the time in which the recorder ran and the link was up counts towards confirming a goal. An
outage during which the recorder restarted has an unknown length, so it counts as a false positive.
"""

from __future__ import annotations

from array import array
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from math import fsum, inf
from typing import Literal, NamedTuple

from splitbrain.protocols.values import SECOND
from splitbrain.sim.check.stats import poisson_rate_interval
from splitbrain.sim.recordings import timeline
from splitbrain.sim.recordings.recording import MAX_PROBES, Recording, Segment
from splitbrain.sim.validation import FieldError
from splitbrain.tuning.replay import Outage, find_outages
from splitbrain.tuning.systems import SYSTEMS, Deployment, Setting

DAY = 86_400 * SECOND
PERIOD_DAYS = {"hour": 1 / 24, "day": 1, "week": 7, "month": 30, "year": 365}
_MAX_DAYS = 60
_HELD_OUT = 1 / 3
_SLOW_FACTOR, _SLOW_US = 3, 10 * SECOND
_STEADY_PROBES = 2000  # enough for the adaptive detectors to forget their first estimate
Verdict = Literal["confirmed", "inconclusive", "refuted", "unmet"]
Action = Literal["keep", "change", "fix-network", "relax-goal", "record-again"]
Shortcoming = Literal["false-positives", "round-trip", "pause", "detection"]


@dataclass(frozen=True)
class Goal:
    """Limits on the false positives per day and the mean detection time; a pause to tolerate.

    ``period`` is the unit in which the user gave the rate, and in which the advice states rates.
    """

    false_positives_per_day: float = 1.0
    detection_us: int | None = None
    pause_us: int | None = None
    period: str = "day"

    @property
    def days_needed(self) -> float:
        """The shortest recording whose held-out part can confirm the goal."""
        return lowest_confirmable_rate(days=1) / self.false_positives_per_day


@dataclass(frozen=True)
class Rate:
    """An expected count of false positives, and their daily rate with its 95 % interval."""

    count: float
    per_day: float
    low: float
    high: float

    @staticmethod
    def of(count: float, duration_us: float) -> Rate:
        """Estimate the rate of independent events."""
        count = round(count, 6)
        count = int(count) if count == int(count) else count
        interval = poisson_rate_interval(count, duration_us / DAY)
        assert interval is not None
        return Rate(count, count * DAY / duration_us, interval.low, interval.high)


class Split(NamedTuple):
    """When the held-out part starts, and for how long the recorder ran in both parts together."""

    at_us: float
    recorded_us: int

    @staticmethod
    def of(recording: Recording) -> Split:
        """Leave out the time without probes, such as a night in which the recorder was asleep."""
        interval_us = recording.interval_us
        pauses = [one for run in recording.segments for one in timeline.pauses(run, interval_us)]
        recorded_us = max(interval_us, recording.duration_us - sum(us for _, us in pauses))
        at_us = recorded_us * (1 - _HELD_OUT)
        for start_us, length_us in pauses:
            if start_us < at_us:
                at_us += length_us
        return Split(at_us, recorded_us)


@dataclass(frozen=True)
class Candidate:
    """A setting's results. Unless it is ``resolved``, the probes are too far apart to test it.

    A candidate with an ``objection`` may stay as the baseline, but never replaces the baseline.
    """

    setting: Setting
    detection_us: int
    resolved: bool
    overall: Rate
    training: Rate
    held_out: Rate
    objection: str = ""

    @property
    def timeout_us(self) -> float:
        """The longest silence that is tolerated. A shorter one is more aggressive."""
        return self.setting.outcome.timeout_us

    @property
    def pause_us(self) -> int:
        """The longest process pause that is tolerated, even just before a heartbeat is due."""
        return max(0, round(self.timeout_us) - self.setting.period_us)


@dataclass(frozen=True)
class Tuning:
    """All candidates of a system, and the advice for the goal.

    ``mostly_down`` is whether most probes failed in the training or the held-out part. An outage
    is one false positive however long it lasts, so a low count is then no evidence.
    ``outages`` has the longest first.
    """

    system: str
    recording: Recording
    goal: Goal
    candidates: tuple[Candidate, ...]
    outages: tuple[Outage, ...]
    mostly_down: bool
    split: Split

    @property
    def baseline(self) -> Candidate | None:
        """The setting in use, or else the default; splitbrain's own detectors have no default."""
        return _find_baseline(self.candidates)

    @property
    def is_too_coarse(self) -> bool:
        """Whether the probes are too far apart to test any setting."""
        return not any(one.resolved for one in self.candidates)

    @cached_property
    def shortcomings(self) -> tuple[Shortcoming, ...]:
        """The ways in which the baseline is shown to miss the goal."""
        if (one := self.baseline) is None:
            return ()
        found: dict[Shortcoming, bool] = {
            "false-positives": self._has_too_many_false_positives(one),
            "round-trip": one.setting.unsuited,
            "pause": one.pause_us < (self.goal.pause_us or 0),
            "detection": one.detection_us > (self.goal.detection_us or inf),
        }
        return tuple(name for name, applies in found.items() if applies)

    @cached_property
    def eligible(self) -> tuple[Candidate, ...]:
        """The candidates that could replace the baseline if they had few enough false positives."""
        goal, baseline = self.goal, self.baseline
        may_be_faster = "detection" in self.shortcomings
        return tuple(
            one
            for one in self.candidates
            if not one.objection and one.pause_us >= (goal.pause_us or 0)
            if one.detection_us <= (goal.detection_us or inf)
            if baseline is None or may_be_faster or one.timeout_us >= baseline.timeout_us
        )

    @cached_property
    def refuted(self) -> Candidate | None:
        """The choice made on the training part, if the held-out part shows that it is wrong."""
        first = self._choose(lambda one: one.training)
        return first if first and self._has_too_many_false_positives(first) else None

    @cached_property
    def recommended(self) -> Candidate | None:
        """The setting to use; None if no setting meets the goal."""
        if self.refuted is None:
            return self._choose(lambda one: one.training)
        return self._choose(lambda one: max(one.training, one.held_out, key=lambda r: r.per_day))

    @property
    def action(self) -> Action:
        """What the operator should do."""
        if self.recommended:
            return "keep" if self.recommended is self.baseline else "change"
        if self.mostly_down or all(one.setting.unsuited for one in self.candidates):
            return "fix-network"
        if self.is_too_coarse and not self.shortcomings:
            return "record-again"
        if not self.eligible:
            return "relax-goal"
        return "fix-network" if any(map(self._is_testable, self.eligible)) else "record-again"

    @property
    def verdict(self) -> Verdict:
        """The result of validating the recommendation on the held-out part."""
        if self.recommended is None:
            return "unmet"
        if self.refuted:
            return "refuted"
        return "confirmed" if self._is_confirmed(self.recommended) else "inconclusive"

    @property
    def confirmable_per_day(self) -> float:
        """The lowest rate of false positives that a recording of this length can confirm."""
        return lowest_confirmable_rate(self.split.recorded_us / DAY)

    @property
    def is_too_short(self) -> bool:
        """Whether even a recording of this length without an outage cannot confirm the goal."""
        return self.confirmable_per_day > self.goal.false_positives_per_day

    def cut_off_outages(self, one: Candidate) -> list[Outage]:
        """Return the outages that may look harmless only because the recorder restarted."""
        return [out for out in self.outages if out.cut_off and out.duration_us <= one.timeout_us]

    def outages_beyond(self, one: Candidate) -> int:
        """Count the outages whose first and last lost probes alone span more than the timeout."""
        limit_us = one.timeout_us + self.recording.interval_us
        return sum(outage.duration_us > limit_us for outage in self.outages)

    def _is_confirmed(self, one: Candidate) -> bool:
        limit, at_us = self.goal.false_positives_per_day, self.split.at_us
        # The baseline is kept without proof, so its training part may be above the goal.
        if not one.resolved or one.training.per_day > limit:
            return False
        hidden = sum(outage.start_us >= at_us for outage in self.cut_off_outages(one))
        # No second false positive can occur during an outage, so that time is no evidence.
        down_us = sum(
            max(0, min(outage.duration_us, outage.start_us + outage.duration_us - at_us))
            for outage in self.outages
            if outage.duration_us > one.timeout_us
        )
        up_us = max(1, self.split.recorded_us * _HELD_OUT - down_us)
        return Rate.of(one.held_out.count + hidden, up_us).high <= limit

    def _has_too_many_false_positives(self, one: Candidate) -> bool:
        limit = self.goal.false_positives_per_day
        if one.resolved:
            return max(one.overall.low, one.held_out.low) > limit
        # On a coarse recording one lost probe looks like a long outage, which proves nothing.
        return Rate.of(self.outages_beyond(one), self.split.recorded_us).low > limit

    def _is_testable(self, one: Candidate) -> bool:
        """Return whether the recording tests a candidate, or it is no faster than the baseline."""
        baseline = self.baseline
        return one.resolved or (baseline is not None and one.timeout_us >= baseline.timeout_us)

    def _choose(self, rate: Callable[[Candidate], Rate]) -> Candidate | None:
        """Pick the smallest change from the baseline that meets the goal at the given rates."""
        baseline, limit = self.baseline, self.goal.false_positives_per_day
        if self.mostly_down:
            return None
        if baseline and not self.shortcomings:
            return None if self.is_too_coarse else baseline
        fit = [
            one for one in self.eligible if self._is_testable(one) and rate(one).per_day <= limit
        ]
        if "detection" in self.shortcomings or (baseline is None and self.goal.detection_us):
            return max(fit, key=lambda one: (one.pause_us, one.detection_us), default=None)
        # Where there is no default, a setting that survives two lost heartbeats stands in for it.
        defaults_us = (one.timeout_us for one in self.candidates if one.setting.default)
        default_us = next(defaults_us, 3.25 * self.recording.interval_us)
        return min(
            fit,
            key=lambda one: (
                one.timeout_us < default_us,  # prefer a timeout of at least the default
                rate(one).high > limit,  # prefer proof to an observed rate
                baseline is not None and one.setting.series != baseline.setting.series,
                one.detection_us,
            ),
            default=None,
        )


def tune(
    deployment: Deployment,
    system: str,
    goal: Goal,
    progress: Callable[[Setting], None] | None = None,
) -> Tuning:
    """Evaluate a system's settings. Raise FieldError if the recording is too long."""
    recording = deployment.recording
    days = max(recording.duration_us, recording.probes * recording.interval_us) / DAY
    if days > _MAX_DAYS or recording.duration_us <= 0:
        allowed = f"a recording of up to {_MAX_DAYS} days"
        raise FieldError(f"{days:.0f} days", allowed, hint="check the unit of its times")
    # Replaying weeks of heartbeats takes minutes, however few probes there are. A steady link gives
    # the detection times at once, and those show whether the probes can test anything. Our own
    # detectors need no such shortcut, because they send one heartbeat for each probe.
    if recording.interval_us > SECOND and SYSTEMS[system].defaults:
        steady = SYSTEMS[system].settings(replace(deployment, recording=_steady_link(recording)))
        quick = _assess(recording, system, goal, steady, None)
        has_evidence = "false-positives" in quick.shortcomings
        if quick.is_too_coarse and quick.recommended is None and not has_evidence:
            return quick
    return _assess(recording, system, goal, SYSTEMS[system].settings(deployment), progress)


def _steady_link(recording: Recording) -> Recording:
    """Return a short recording in which every probe takes the median round trip."""
    sent_us = array("q", range(0, _STEADY_PROBES * SECOND, SECOND))
    rtt_us = array("q", [recording.median_rtt_us]) * _STEADY_PROBES
    return Recording((Segment(sent_us, rtt_us),), SECOND)


def _assess(
    recording: Recording,
    system: str,
    goal: Goal,
    settings: Iterable[Setting],
    progress: Callable[[Setting], None] | None,
) -> Tuning:
    split, candidates = Split.of(recording), []
    for setting in settings:
        candidates.append(_evaluate(setting, recording.interval_us, split))
        if progress:
            progress(setting)
    # Order the series by their last candidates, because the baseline is replayed first, ahead of
    # the rest of its series.
    places = {one.setting.series: place for place, one in enumerate(candidates)}
    candidates.sort(key=lambda one: (places[one.setting.series], one.detection_us))
    baseline = _find_baseline(candidates)
    max_rtt_us = baseline.setting.max_rtt_us if baseline else inf
    # A probe timeout that the operator raised may cover a slow handler, which ping cannot see.
    candidates = [
        replace(one, objection="gives a probe less time than your setting")
        if baseline and one.setting.max_rtt_us < max_rtt_us
        else one
        for one in _object_to_slow(candidates, goal)
    ]
    down = _is_mostly_down(recording, max_rtt_us)
    outages = sorted(find_outages(recording), key=lambda outage: -outage.duration_us)
    return Tuning(system, recording, goal, tuple(candidates), tuple(outages), down, split)


def lowest_confirmable_rate(days: float) -> float:
    """Return the daily rate that a recording confirms if its held-out part has no outage."""
    return Rate.of(0, DAY).high / (days * _HELD_OUT)


def max_recording_us(interval_us: int) -> int:
    """Return the longest recording that `tune` accepts with probes ``interval_us`` apart."""
    return min(_MAX_DAYS * DAY, MAX_PROBES * interval_us)


def _find_baseline(candidates: Sequence[Candidate]) -> Candidate | None:
    current = [one for one in candidates if one.setting.current]
    return next(iter(current or [one for one in candidates if one.setting.default]), None)


def _object_to_slow(candidates: Sequence[Candidate], goal: Goal) -> tuple[Candidate, ...]:
    """Object to timeouts that hide outages at the price of slow detection of every real crash.

    Most vendors give no upper limit, so this one is ours. It leaves room for the default timeout,
    the link's round trip and the goal's pause. With ``--detect-within``, it does not apply.
    """
    default = next((one for one in candidates if one.setting.default), None)
    if default is None or goal.detection_us:
        return tuple(candidates)
    suited = [one for one in candidates if not one.setting.unsuited]
    needed_us = [one.timeout_us for one in suited if one.pause_us >= (goal.pause_us or 0)]
    limit_us = max(
        _SLOW_US,
        _SLOW_FACTOR * default.timeout_us,
        _SLOW_FACTOR * min((one.timeout_us for one in suited), default=0),
        min(needed_us, default=0),
    )
    objection = f"over {_SLOW_FACTOR} times as slow as the default"
    return tuple(
        replace(one, objection=one.objection or objection) if one.timeout_us > limit_us else one
        for one in candidates
    )


def _is_mostly_down(recording: Recording, max_rtt_us: float) -> bool:
    failed = [not 0 <= us <= max_rtt_us for us in recording.round_trip_times()]
    split = round(len(failed) * (1 - _HELD_OUT))
    return any(2 * sum(part) > len(part) for part in (failed[:split], failed[split:]))


def _evaluate(setting: Setting, interval_us: int, split: Split) -> Candidate:
    outcome, total_us, count = setting.outcome, split.recorded_us, setting.outcome.expected_count
    events = zip(outcome.false_positives_us, outcome.probabilities, strict=True)
    early = fsum(probability for at_us, probability in events if at_us < split.at_us)
    return Candidate(
        setting,
        round(outcome.detection_us),
        resolved=interval_us <= max(1.25 * setting.period_us, outcome.detection_us / 3.5),
        overall=Rate.of(count, total_us),
        training=Rate.of(early, total_us * (1 - _HELD_OUT)),
        held_out=Rate.of(count - early, total_us * _HELD_OUT),
        objection=setting.objection,
    )
