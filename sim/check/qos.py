"""Quality of service of a failure detector: how fast it is, and how often it is wrong.

These are the metrics of Chen, Toueg, Aguilera, "On the Quality of Service of Failure Detectors",
IEEE Trans. Computers 51(5), 2002, section 2, measured on
:class:`~splitbrain.sim.check.suspicion_timeline.PairRecord`. An S-transition is the moment a
monitor starts to suspect its target, and a T-transition the moment it trusts the target again.

  T_D   from a crash to the S-transition that is never taken back (0 if it came before)
  T_MR  from one S-transition to the next (mistake recurrence)
  T_M   from an S-transition to the next T-transition (mistake duration)
  T_G   from a T-transition to the next S-transition (good period); T_MR = T_M + T_G
  T_FG  from a random time of a good period to its end: E(T_G²) / (2 E(T_G))
  λ_M   mistakes per second of the time in which both nodes were up
  P_A   share of that time in which the target was (rightly) not suspected
  T_R   from a recovery of the target to the T-transition it causes (crash-recovery only)

Counting and censoring
  * Mistakes (false suspicions) are counted separately in each *stretch*, a part of the window in
    which both nodes are up.
  * The end of a stretch (a node crashes or the run ends) cuts off the period in progress, which is
    then censored. Long periods are the likeliest to be cut off, so a mean of the complete ones is
    too low. Each mean is therefore a total time, censored periods included, per mistake: the
    observed time for T_MR, the time in mistakes for T_M, and the trusted time for T_G. Theorem 1
    of the paper then holds exactly: T_MR = 1 / λ_M = T_M + T_G = T_M / (1 - P_A).
  * A censored mistake counts with its time so far, which makes T_M a lower bound.
  * A suspicion inherited from before the window, a boot or a recovery is not a mistake, and nor is
    a detector's initial state, but their time (``inherited_us``) counts against P_A. In the
    relations above, T_M then stands for T_M + inherited_us / mistakes.
  * T_FG assumes that a censored good period goes on for another T_FG, which is exact if mistakes
    are memoryless.
  * A crash is observed until the target recovers, the monitor goes down or the run ends. If it was
    not permanently suspected by then, it gives no T_D, so the mean of the others is optimistic;
    ``t_d.censored`` counts these. Crashes before the window are ignored.
  * A pair's crash is ``undetected`` if the target recovered unsuspected (``missed_downs``), or
    stayed down and a correct monitor does not suspect it at the end. A crashed target without any
    correct monitor counts once. If the monitor crashed too soon, it counts as ``interrupted``.
  * T_R likewise covers only the recoveries that were noticed; ``t_r.censored`` counts the others.

Confidence intervals
  * Intervals are computed from independent units. A unit is a monitor-target pair, or all pairs
    of one target or run (see ``by``). If the units are single pairs and fewer than ten have data,
    up to about thirty batches of five or more consecutive samples are used instead. There is no
    interval with fewer than ten units or batches, or with zero variance.
  * Intervals use the delta method for a ratio of means. If ``rng`` is given and there are at most
    :data:`MAX_RESAMPLED` units, they use the BCa bootstrap instead.
  * P_A, λ_M, T_MR and T_G further need ten units with a mistake. With fewer than ten mistakes in
    all, λ_M gets the exact Poisson interval, which takes mistakes to be independent.
"""

from __future__ import annotations

import random
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, fields
from typing import Literal, TypeAlias

from splitbrain.sim.check.detector_episodes import Observations, extract_qos_samples
from splitbrain.sim.check.stats import (
    Interval,
    bootstrap_interval,
    poisson_rate_interval,
    ratio_interval,
)
from splitbrain.sim.check.suspicion_timeline import PairRecord, find_orphans

__all__ = ["Metric", "QosSummary", "summarise_pair_qos", "summarise_pooled_qos"]

By: TypeAlias = Literal["pair", "target", "run"]
Terms: TypeAlias = list[tuple[int, int]]  # of one unit, in time order: (numerator, denominator)

MIN_UNITS = 10
MAX_BATCHES = 30
MIN_BATCH = 5
MAX_RESAMPLED = 200

_SECOND = 1_000_000


@dataclass(frozen=True, slots=True)
class Metric:
    """An estimate of a failure-detector metric, with a confidence interval if one is available.

    Times are in µs. ``n`` is the number of false suspicions, or for detection and recovery times
    the number of samples. ``censored`` counts the periods whose end was not observed. ``smallest``
    and ``largest`` are the extreme samples; for recurrence times and good periods, these are the
    complete periods only.
    """

    n: int
    value: float
    interval: Interval | None
    censored: int = 0
    smallest: float | None = None
    largest: float | None = None

    def to_json(self) -> dict[str, object]:
        """Return the metric as a JSON-serializable dict."""
        shown: dict[str, object] = {f.name: getattr(self, f.name) for f in fields(self)}
        shown["interval"] = self.interval.to_json() if self.interval else None
        return shown


@dataclass(frozen=True, slots=True)
class QosSummary:
    """Failure-detector quality-of-service metrics for one or more monitor-target pairs.

    A metric is None if it has no samples.

    ``observed_us`` is the time both nodes were up, summed over pairs. Times are in µs and ``p_a``
    is a probability. ``undetected`` counts the crashes that were missed, ``missed_downs`` those of
    them that ended in recovery, and ``interrupted`` those whose monitor crashed before it could
    detect them. ``unfinished`` counts the false suspicions whose end was not observed.
    ``inherited_us`` is the time for which a live target was suspected without a mistake.
    """

    pairs: int
    observed_us: int
    mistakes: int
    undetected: int
    missed_downs: int
    unfinished: int
    t_d: Metric | None
    t_mr: Metric | None
    t_m: Metric | None
    t_g: Metric | None
    t_fg: Metric | None
    t_r: Metric | None
    mistake_rate_per_s: Metric | None
    p_a: Metric | None
    inherited_us: int = 0
    interrupted: int = 0

    def to_json(self) -> dict[str, object]:
        """Return the summary as a JSON-serializable dict."""
        values = ((f.name, getattr(self, f.name)) for f in fields(self))
        return {name: v.to_json() if isinstance(v, Metric) else v for name, v in values}


def summarise_pair_qos(
    record: PairRecord, *, level: float = 0.95, rng: random.Random | None = None
) -> QosSummary:
    """Return the failure-detector QoS metrics of one monitor-target pair."""
    return summarise_pooled_qos((record,), level=level, rng=rng)


def summarise_pooled_qos(
    records: Iterable[PairRecord],
    *,
    level: float = 0.95,
    rng: random.Random | None = None,
    by: By = "pair",
) -> QosSummary:
    """Combine the failure-detector QoS metrics of several monitor-target pairs.

    Every sample, and every microsecond of observed time, has the same weight.

    ``by`` selects the independent unit for confidence intervals: each record (``"pair"``), all
    records of one target in one run (``"target"``, since its monitors see the same crash), or all
    records of one run (``"run"``).
    """
    records = list(records)
    units = _samples_by_independent_group(records, by)
    every = [one for unit in units for one in unit]
    estimator = _Estimator(units, level, rng, in_time=by == "pair")
    undetected = sum(len(one.undetected_us) for one in every)
    interrupted = sum(one.interrupted for one in every)
    orphans = sum(one.crash_us >= one.records[0].start_us for one in find_orphans(records))
    open_mistakes = sum(one.open_mistakes for one in every)
    rate = estimator.estimate_mistake_rate()
    return QosSummary(
        pairs=len(every),
        observed_us=sum(one.observed_us for one in every),
        mistakes=sum(one.mistakes for one in every),
        undetected=undetected + orphans,
        missed_downs=sum(one.missed_downs for one in every),
        unfinished=open_mistakes,
        t_d=estimator.estimate_mean("t_d_us", undetected + orphans + interrupted),
        t_mr=estimator.estimate_recurrence(rate),
        t_m=estimator.estimate_mean("mistakes_us", open_mistakes),
        t_g=estimator.estimate_good_period(),
        t_fg=estimator.estimate_forward_good_period(),
        t_r=estimator.estimate_mean("t_r_us", sum(one.open_recoveries for one in every)),
        mistake_rate_per_s=rate,
        p_a=estimator.estimate_query_accuracy(),
        inherited_us=sum(one.suspected_us - sum(one.mistakes_us) for one in every),
        interrupted=interrupted,
    )


def _samples_by_independent_group(
    records: Iterable[PairRecord], by: By
) -> list[list[Observations]]:
    if by not in ("pair", "target", "run"):
        raise ValueError(f"`by` must be 'pair', 'target' or 'run', got {by!r}")
    units: dict[object, list[Observations]] = {}
    for index, record in enumerate(records):
        target = (record.run, record.target)
        key: object = index if by == "pair" else target if by == "target" else record.run
        units.setdefault(key, []).append(extract_qos_samples(record))
    return list(units.values())


class _Estimator:
    """Estimates failure-detector QoS ratios, with confidence intervals.

    The intervals are computed from groups of samples that are statistically independent, such as
    separate runs.
    """

    def __init__(
        self,
        units: Sequence[Sequence[Observations]],
        level: float,
        rng: random.Random | None,
        *,
        in_time: bool,
    ) -> None:
        self.units, self.level, self.rng = units, level, rng
        self.every = [one for unit in units for one in unit]
        self.in_time = in_time  # a unit is one series in time, which may be cut into batches

    def estimate_mean(self, name: str, censored: int = 0) -> Metric | None:
        series = [[(v, 1) for one in unit for v in getattr(one, name)] for unit in self.units]
        samples = [value for terms in series for value, _ in terms]
        if not samples:
            return None
        value = sum(samples) / len(samples)
        interval = self._confidence_interval(self._sum_by_group(series))
        return Metric(len(samples), value, interval, censored, min(samples), max(samples))

    def estimate_recurrence(self, rate: Metric | None) -> Metric | None:
        if rate is None or not rate.n:
            return None
        return self._time_per_mistake(
            sum(one.observed_us for one in self.every),
            _scale_interval(rate.interval, 1 / _SECOND) if rate.n >= MIN_UNITS else None,
            complete=[us for one in self.every for us in one.t_mr_us],
            censored=sum(one.stretches for one in self.every),
        )

    def estimate_good_period(self) -> Metric | None:
        if not self._mistake_count():
            return None
        series = [[(p[2], p[1] - p[0]) for one in unit for p in one.pieces] for unit in self.units]
        groups = self._sum_by_group(series)
        return self._time_per_mistake(
            sum(one.observed_us - one.suspected_us for one in self.every),
            self._confidence_interval(groups, self._count_groups_with_mistakes()),
            complete=[us for one in self.every for us in one.t_g_us],
            censored=sum(len(one.open_good_us) for one in self.every),
        )

    def _time_per_mistake(
        self, total_us: int, per_us: Interval | None, *, complete: Sequence[int], censored: int
    ) -> Metric:
        """Divide ``total_us`` by the mistakes. ``per_us`` is the interval of the reciprocal."""
        n, interval = self._mistake_count(), None
        if per_us is not None and per_us.low > 0:
            interval = Interval(1 / per_us.high, 1 / per_us.low, per_us.level, per_us.method)
        extremes = min(complete, default=None), max(complete, default=None)
        return Metric(n, total_us / n, interval, censored, *extremes)

    def estimate_forward_good_period(self) -> Metric | None:
        # Averaged over the trusted time, T_FG = (Σ g²/2 + T_FG · Σ censored g) / Σ g. Solving for
        # T_FG leaves the censored periods in the numerator only.
        series = [[term for one in unit for term in _forward_terms(one)] for unit in self.units]
        value = _pooled_ratio_of_sums(series)
        if value is None:
            return None
        # A unit without a mistake has no denominator, but dropping it would shift the interval.
        whole = all(any(x for _, x in terms) for terms in series)
        interval = self._confidence_interval(self._sum_by_group(series)) if whole else None
        censored = sum(len(one.open_good_us) for one in self.every)
        return Metric(self._mistake_count(), value, interval, censored)

    def estimate_query_accuracy(self) -> Metric | None:
        series = [[p[:2] for one in unit for p in one.pieces] for unit in self.units]
        suspected = _pooled_ratio_of_sums(series)
        if suspected is None:
            return None
        interval = self._confidence_interval(
            self._sum_by_group(series), self._count_groups_with_mistakes()
        )
        return Metric(self._mistake_count(), 1 - suspected, _complement_interval(interval))

    def estimate_mistake_rate(self) -> Metric | None:
        series = [[(p[2], p[1]) for one in unit for p in one.pieces] for unit in self.units]
        rate = _pooled_ratio_of_sums(series)
        if rate is None:
            return None
        mistakes, observed_us = self._mistake_count(), sum(x for terms in series for _, x in terms)
        if mistakes < MIN_UNITS:
            interval = poisson_rate_interval(mistakes, observed_us, level=self.level)
        else:
            interval = self._confidence_interval(
                self._sum_by_group(series), self._count_groups_with_mistakes()
            )
        return Metric(mistakes, rate * _SECOND, _scale_interval(interval, _SECOND))

    def _mistake_count(self) -> int:
        return sum(one.mistakes for one in self.every)

    def _count_groups_with_mistakes(self) -> int:
        """Count the independent sample groups (such as runs) that contain a false suspicion."""
        rate = [[(p[2], p[1]) for one in unit for p in one.pieces] for unit in self.units]
        return sum(mistakes > 0 for mistakes, _ in self._sum_by_group(rate))

    def _confidence_interval(self, groups: Terms, informative: int = MIN_UNITS) -> Interval | None:
        if len(groups) < MIN_UNITS or informative < MIN_UNITS:
            return None
        delta = ratio_interval(groups, level=self.level)
        if self.rng is None or delta is None or len(groups) > MAX_RESAMPLED:
            return delta
        return bootstrap_interval(groups, _ratio_of_sums, self.rng, level=self.level)

    def _sum_by_group(self, series: Sequence[Terms]) -> Terms:
        """Sum the QoS samples within each statistically independent group, such as a run.

        If there are too few groups, sum batches of samples instead.
        """
        units = [terms for terms in series if any(x for _, x in terms)]
        if len(units) >= MIN_UNITS or not self.in_time:
            return [_sum_pairs(terms) for terms in units]
        size = max(MIN_BATCH, -(-sum(map(len, units)) // MAX_BATCHES))
        batches = [batch for terms in units for batch in _split_into_batches(terms, size)]
        return [group for group in map(_sum_pairs, batches) if group[1]]


def _forward_terms(one: Observations) -> Terms:
    ended = [(g * g, 2 * g) for g in (*one.first_good_us, *one.t_g_us)]
    return ended + [(g * g, 0) for g in one.open_good_us]


def _ratio_of_sums(terms: Sequence[tuple[int, int]]) -> float:
    return sum(y for y, _ in terms) / sum(x for _, x in terms)


def _pooled_ratio_of_sums(series: Sequence[Terms]) -> float | None:
    terms = [term for unit in series for term in unit]
    return _ratio_of_sums(terms) if any(x for _, x in terms) else None


def _split_into_batches(terms: Terms, size: int) -> list[Terms]:
    """Split ``terms`` into batches of ``size``, adding the remainder to the last batch."""
    count = max(1, len(terms) // size)
    ends = [size * (i + 1) for i in range(count - 1)] + [len(terms)]
    return [terms[size * i : end] for i, end in enumerate(ends)]


def _sum_pairs(terms: Terms) -> tuple[int, int]:
    return sum(y for y, _ in terms), sum(x for _, x in terms)


def _complement_interval(interval: Interval | None) -> Interval | None:
    if interval is None:
        return None
    low, high = max(0.0, 1 - interval.high), min(1.0, 1 - interval.low)
    return Interval(low, high, interval.level, interval.method)


def _scale_interval(interval: Interval | None, factor: float) -> Interval | None:
    if interval is None:
        return None
    low, high = max(0.0, interval.low * factor), interval.high * factor
    return Interval(low, high, interval.level, interval.method)
