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
  * A mistake still open when its stretch ends (a node crashes or the run ends) is censored: it
    gives no T_M sample, but counts for λ_M, and its time so far counts against P_A.
  * A suspicion inherited from before the window or before a recovery is not a mistake of that
    stretch, but its time counts against P_A.
  * A crash that was never permanently suspected is censored: it gives no T_D, so the mean of the
    others is optimistic. ``t_d.censored`` counts these, and ``missed_downs`` those from which the
    target recovered unsuspected. A crash is observed until the target recovers, the monitor goes
    down or the run ends. Crashes before the window, or while the monitor is down, are ignored.
  * The means of T_MR and T_G cover complete periods only, so they are biased low unless the run is
    much longer than the periods. λ_M does not have this bias.

Confidence intervals
  * Intervals are computed from independent units. A unit is a monitor-target pair, or all pairs
    of one target or run (see ``by``). If the units are single pairs and fewer than ten have data,
    up to about thirty batches of five or more consecutive samples are used instead. There is no
    interval with fewer than ten units or batches, or with zero variance.
  * Intervals use the delta method for a ratio of means. If ``rng`` is given and there are at most
    :data:`MAX_RESAMPLED` units, they use the BCa bootstrap instead.
  * P_A and λ_M further need ten units with a mistake. With fewer than ten mistakes in all, λ_M
    gets the exact Poisson interval, which takes mistakes to be independent.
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
from splitbrain.sim.check.suspicion_timeline import PairRecord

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

    Times are in µs. ``n`` is the number of samples; for query accuracy and mistake rate, it is the
    number of false suspicions. ``censored`` counts the measured periods whose end was not observed.
    ``smallest`` and ``largest`` are the extreme sample values.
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
    is a probability. ``undetected`` counts the crashes without a detection time, ``missed_downs``
    those of them that ended in recovery, and ``unfinished`` the false suspicions whose end was not
    observed.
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
    units = _samples_by_independent_group(records, by)
    every = [one for unit in units for one in unit]
    estimator = _Estimator(units, level, rng, in_time=by == "pair")
    undetected = sum(len(one.undetected_us) for one in every)
    open_mistakes = sum(one.open_mistakes for one in every)
    return QosSummary(
        pairs=len(every),
        observed_us=sum(one.observed_us for one in every),
        mistakes=sum(one.mistakes for one in every),
        undetected=undetected,
        missed_downs=sum(one.missed_downs for one in every),
        unfinished=open_mistakes,
        t_d=estimator.estimate_mean("t_d_us", undetected),
        t_mr=estimator.estimate_mean("t_mr_us"),
        t_m=estimator.estimate_mean("t_m_us", open_mistakes),
        t_g=estimator.estimate_mean("t_g_us"),
        t_fg=estimator.estimate_forward_good_period(),
        t_r=estimator.estimate_mean("t_r_us"),
        mistake_rate_per_s=estimator.estimate_mistake_rate(),
        p_a=estimator.estimate_query_accuracy(),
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
        self.in_time = in_time  # a unit is one series in time, which may be cut into batches

    def estimate_mean(self, name: str, censored: int = 0) -> Metric | None:
        series = [[(v, 1) for one in unit for v in getattr(one, name)] for unit in self.units]
        samples = [value for terms in series for value, _ in terms]
        if not samples:
            return None
        value = sum(samples) / len(samples)
        interval = self._confidence_interval(self._sum_by_group(series))
        return Metric(len(samples), value, interval, censored, min(samples), max(samples))

    def estimate_forward_good_period(self) -> Metric | None:
        series = [[(g * g, 2 * g) for one in unit for g in one.t_g_us] for unit in self.units]
        n, value = sum(map(len, series)), _pooled_ratio_of_sums(series)
        return (
            None
            if value is None
            else Metric(n, value, self._confidence_interval(self._sum_by_group(series)))
        )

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
        return sum(one.mistakes for unit in self.units for one in unit)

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
