"""The φ accrual failure detector, whose suspicion level grows with time since the last heartbeat.

Algorithm
  1. Keep the intervals between the last heartbeats in a sliding window (`PhiAccrual.heartbeat`).
  2. Take them to be normally distributed, with the window's mean and standard deviation.
  3. At a time t after the last heartbeat, φ = -log10(P(an interval is longer than t))
     (`normal_phi`).
  4. Suspect the peer while φ ≥ threshold (`PhiAccrual.is_peer_suspected`).
Claim
  If the assumed distribution is right, the false positive probability is 10 % at φ = 1 and 0.1 % at
  φ = 3, on a fast network or a slow one.
Paper
  Hayashibara, Défago, Yared, Katayama, "The φ accrual failure detector", SRDS 2004, §3
  (also JAIST report IS-RR-2004-010).
Assumptions
  A monotonic local clock; stationary inter-arrival times. No synchronised clocks.
Beyond the paper
  `PhiOptions` has the additions of production systems: other formulas (``phi_variants``), a minimum
  standard deviation, an acceptable pause, bootstrap statistics, and ignoring intervals that end a
  suspicion or are implausibly long. ``phi_presets`` has each system's settings.
Left out
  Suspicion "φ > threshold" as Cassandra and Chitchat write it: here "≥", as in Akka. The
  deadlines differ by 1 µs at most.
Invariants
  φ is finite, at least 0 and never falls while nothing arrives; ``deadline_us()`` is the first
  µs at which φ ≥ threshold. An arrival earlier than the last one changes nothing.
How to run it
  ``feed_heartbeats(akka(), (0, 1_000_000, 2_000_000)).phi(9_000_000)``,
  or pass an estimator to ``PushHeartbeat``.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from functools import lru_cache
from math import ceil, erfc, inf, log, log1p, log10, pi, sqrt
from typing import Final, Literal

from splitbrain.protocols.api import message
from splitbrain.protocols.detectors.estimator import (
    ONE_INTERVAL,
    Estimator,
    check_parameters_at_least,
)
from splitbrain.protocols.detectors.phi_variants import (
    LOG10_E,
    exponential_phi,
    logistic_phi,
    ratio_phi,
)
from splitbrain.protocols.detectors.window import Window
from splitbrain.protocols.values import MS

__all__ = [
    "FORMS",
    "Form",
    "PhiAccrual",
    "PhiOptions",
    "clamped_z_score",
    "exponential_phi",
    "logistic_phi",
    "normal_phi",
    "normalized_time_at_phi",
    "phi",
    "ratio_phi",
]

Form = Literal["normal", "logistic", "exponential", "ratio"]

_EMPTY_WINDOW = Window(0)
_LONG_PAST = -(1 << 62)
_SQRT_2: Final = sqrt(2.0)
_SQRT_2PI: Final = sqrt(2.0 * pi)
_Y_MAX: Final = 1e100  # beyond any silence; its square and cube are finite
_Y_JOIN: Final = 37.0  # erfc underflows from y = 37.6 on
_PHI_JOIN: Final = -log10(0.5 * erfc(_Y_JOIN / _SQRT_2))


def phi(form: Form, t: float, location: float, scale: float) -> float:
    """Return φ at time ``t`` after the last heartbeat.

    ``location`` and ``scale`` are the mean and standard deviation of the intervals, or 0 and the
    mean for the exponential and ratio forms. All three are in one unit of your choice. The result
    is finite for any finite arguments: where a formula would overflow, its asymptote takes over.
    """
    return FORMS[form](clamped_z_score(t, location, scale))


def normal_phi(y: float) -> float:
    """Return the suspicion level φ for normally distributed heartbeat intervals.

    φ = -log10(Q(y)), where Q is the normal upper tail (Hayashibara et al. 2004, §3.3). ``y`` is the
    time since the last heartbeat, in standard deviations above the mean interval.
    """
    # Q(y) = erfc(y/√2)/2. The first and last cases compute the same value where Q is too close to 1
    # or to 0 for floating point.
    if y < 0.0:
        return -log1p(-0.5 * erfc(-y / _SQRT_2)) * LOG10_E
    if y < _Y_JOIN:
        return -log10(0.5 * erfc(y / _SQRT_2))
    return max(_asymptotic_normal_phi(y), _PHI_JOIN)


@message  # never sent; used for its faster constructor
class PhiAccrual(Estimator):
    """The φ estimator for one peer. Create it from `PhiOptions` or with a preset.

    ``due_us`` caches the suspicion deadline, and is None while φ is undefined.
    """

    options: PhiOptions = field(default_factory=lambda: PhiOptions())  # defined below
    window: Window = _EMPTY_WINDOW
    last_us: int | None = None
    due_us: int | None = None

    def heartbeat(self, sequence: int, now_us: int) -> PhiAccrual:
        """Return the estimator updated with a heartbeat that arrived at ``now_us``.

        An arrival time earlier than the previous heartbeat's is ignored.
        """
        last = self.last_us
        if last is None:
            window = self.options.initial_window()
        elif now_us < last:
            return self
        else:
            window = self.updated_window(now_us - last, now_us)
        due_us = self.compute_deadline_us(window, now_us)
        return self.__class__(self.options, window, now_us, due_us)

    def phi(self, now_us: int) -> float:
        """Return the suspicion level φ at ``now_us``."""
        if self.last_us is None or not self.window.count:
            return 0.0 if self.options.undefined == "alive" else self.options.threshold
        location, scale = self.options.location_and_scale(self.window)
        return phi(self.options.form, now_us - self.last_us, location, scale)

    def is_peer_suspected(self, now_us: int) -> bool:
        """Return whether φ ≥ threshold at ``now_us``."""
        return self.phi(now_us) >= self.options.threshold

    def updated_window(self, interval_us: int, now_us: int) -> Window:
        """Return the sample window updated with the heartbeat interval that ends at ``now_us``.

        An interval above ``max_interval_us`` is not recorded. If the peer was suspected when the
        heartbeat arrived, the ``suspected_gap`` option decides whether to record the interval, skip
        it or clear the window.
        """
        options, due = self.options, self.due_us
        # The paper records every interval. An outage then inflates the statistics and slows down
        # detection for a whole window. Skipping it has the opposite risk: a peer that has become
        # slower for good is never measured, and is suspected before every heartbeat.
        if due is not None and now_us >= due and options.suspected_gap != "record":
            return self.window if options.suspected_gap == "skip" else Window(options.window)
        if options.max_interval_us is not None and interval_us > options.max_interval_us:
            return self.window
        return self.window.with_sample(interval_us)

    # -- the deadline: one timer replaces polling φ ----------------------------------------

    def compute_deadline_us(self, window: Window, last_us: int) -> int | None:
        """Return the time in µs at which the suspicion level φ reaches the threshold.

        ``last_us`` is the arrival time of the last heartbeat.
        """
        if not window.count:
            return None
        options = self.options
        location, scale = options.location_and_scale(window)
        # φ only grows between heartbeats, so it crosses the threshold once.
        reach = normalized_time_at_phi(options.form, options.threshold) * scale
        silence = location + reach
        if abs(silence - round(silence)) > 1e-9 + 1e-12 * (location + abs(reach)):
            return last_us + ceil(silence)
        quiet = ceil(silence)  # rounding may be off by one here, so test the neighbours
        while phi(options.form, quiet - 1, location, scale) >= options.threshold:
            quiet -= 1
        while phi(options.form, quiet, location, scale) < options.threshold:
            quiet += 1
        return last_us + quiet

    def deadline_us(self) -> int | None:
        """Return the time in µs at which φ reaches the threshold, or None if it never does.

        If too few heartbeats have arrived to compute φ and the option ``undefined`` is "dead",
        return a past time, so that the peer is already suspected.
        """
        if self.due_us is not None or self.options.undefined == "alive":
            return self.due_us
        return _LONG_PAST if self.last_us is None else self.last_us

    def suspicion_level(self, now_us: int) -> float | None:
        """Return the suspicion level φ, or None if too few heartbeats have arrived."""
        return self.phi(now_us) if self.due_us is not None else None


@dataclass(frozen=True, slots=True)
class PhiOptions:
    """The configuration of a φ detector. An invalid value raises ValueError.

    Attributes:
        form: The formula for φ: "normal" (the paper's), "logistic" (Akka's approximation of it),
            "exponential" (Cassandra's) or "ratio" (Chitchat's).
        threshold: The φ at which a peer is suspected.
        window: How many of the last intervals the statistics cover.
        min_std_us: The floor for the standard deviation. Only the normal and logistic forms use it.
        acceptable_pause_us: A time that is added to the mean. Only the normal and logistic forms
            accept it.
        first_heartbeat_estimate_us: The interval that is assumed until real ones are measured. With
            None, φ is undefined until the second heartbeat. Default: the interval.
        first_heartbeat_deviation_us: The estimate enters the window as two samples, this much below
            and above it. None means a quarter of the estimate, and 0 a single sample.
        max_interval_us: The longest interval that is recorded, or None for no limit.
        suspected_gap: What an interval that ends a suspicion does: "record" adds it to the window
            like any other, "skip" leaves it out (Akka), and "forget" clears the window (Chitchat).
        undefined: What a peer counts as while φ is undefined: "alive" or "dead".
        prior_us: An interval that is mixed into the mean, as if it had been measured.
        prior_weight: How many samples the prior counts as.
    """

    form: Form = "normal"
    threshold: float = 8.0
    window: int = 1000
    min_std_us: int = 100 * MS
    acceptable_pause_us: int = 0
    first_heartbeat_estimate_us: int | None = ONE_INTERVAL
    first_heartbeat_deviation_us: int | None = None
    max_interval_us: int | None = None
    suspected_gap: Literal["skip", "record", "forget"] = "record"
    undefined: Literal["alive", "dead"] = "alive"
    prior_us: int = 0
    prior_weight: int = 0

    def location_and_scale(self, window: Window) -> tuple[float, float]:
        """Return the location and scale parameters of the heartbeat interval distribution.

        φ is computed from (time since the last heartbeat - location) / scale.
        """
        mean = self.mean_interval_us(window)
        if self.form in ("exponential", "ratio"):
            return 0.0, max(mean, 1.0)
        return mean + self.acceptable_pause_us, self.standard_deviation_us(window)

    def mean_interval_us(self, window: Window) -> float:
        """Return the mean heartbeat interval of a non-empty window.

        The prior ``prior_us`` counts as ``prior_weight`` additional samples.
        """
        weight = self.prior_weight
        if not weight:
            return window.total / window.count
        return (window.total + weight * self.prior_us) / (window.count + weight)

    def standard_deviation_us(self, window: Window) -> float:
        """Return the standard deviation, clamped to at least ``min_std_us`` and 1 µs."""
        # Regular heartbeats have almost no variance. Without a floor, the first one that is a
        # millisecond late would be many deviations late, and the peer would be suspected.
        return max(sqrt(window.variance), self.min_std_us, 1.0)

    def initial_window(self) -> Window:
        """Return the initial window of heartbeat intervals.

        It is empty, or seeded with the configured estimate of the interval.
        """
        window, estimate = Window(self.window), self.first_heartbeat_estimate_us
        if estimate is None:  # a peer that dies after one heartbeat never gets a φ
            return window
        deviation = self.first_heartbeat_deviation_us
        if deviation is None:
            deviation = estimate // 4
        if not deviation:
            return window.with_sample(estimate)
        return window.with_sample(estimate - deviation).with_sample(estimate + deviation)

    def __post_init__(self) -> None:
        if not 0.0 < self.threshold <= 1e6:
            raise ValueError(
                f"threshold = {self.threshold!r} is invalid, expected: above 0 and at most "
                "1,000,000, such as 8.0; it is the suspicion level φ at which a node is suspected"
            )
        for name, allowed in _CHOICES.items():
            if getattr(self, name) not in allowed:
                raise ValueError(
                    f"{name} = {getattr(self, name)!r} is invalid, expected: "
                    f"one of {', '.join(allowed)}"
                )
        estimate, deviation = self.first_heartbeat_estimate_us, self.first_heartbeat_deviation_us
        check_parameters_at_least(1, window=self.window, first_heartbeat_estimate_us=estimate)
        check_parameters_at_least(
            0,
            min_std_us=self.min_std_us,
            acceptable_pause_us=self.acceptable_pause_us,
            first_heartbeat_deviation_us=deviation,
            max_interval_us=self.max_interval_us,
            prior_us=self.prior_us,
            prior_weight=self.prior_weight,
        )
        if self.acceptable_pause_us and self.form in ("exponential", "ratio"):
            raise ValueError(
                f"acceptable_pause_us = {self.acceptable_pause_us}: the form {self.form!r} "
                "supports no pause allowance for late heartbeats. Set acceptable_pause_us to 0 "
                'and raise the threshold instead, or set form to "normal" or "logistic"'
            )


FORMS: Final[dict[Form, Callable[[float], float]]] = {
    "normal": normal_phi,
    "logistic": logistic_phi,
    "exponential": exponential_phi,
    "ratio": ratio_phi,
}
_CHOICES: dict[str, tuple[str, ...]] = {
    "form": tuple(FORMS),
    "suspected_gap": ("skip", "record", "forget"),
    "undefined": ("alive", "dead"),
}


# -- numerics ----------------------------------------------------------------------------------


def clamped_z_score(t: float, location: float, scale: float) -> float:
    """Return (t - location)/scale, kept within ±1e100; 0 if both t - location and scale are 0."""
    beyond = t - location
    if beyond == 0.0:
        return 0.0
    y = beyond / scale if scale > 0.0 else beyond * inf
    return min(max(y, -_Y_MAX), _Y_MAX)


def _asymptotic_normal_phi(y: float) -> float:
    """Compute -log10(Q(y)), where Q is the normal upper tail, for ``y`` too large for ``erfc``.

    This uses the asymptotic series Q(y) = exp(-y²/2)/(y√2π)·(1 - 1/y² + 3/y⁴ - 15/y⁶ + …). At y =
    37, the first omitted term is 1.3e-16, so the series agrees with ``erfc`` to full precision.
    """
    z = 1.0 / (y * y)
    series = -z * (1 - z * (3 - z * (15 - z * (105 - z * (945 - z * 10395)))))
    return (0.5 * y * y + log(y * _SQRT_2PI) - log1p(series)) * LOG10_E


@lru_cache(maxsize=256)
def normalized_time_at_phi(form: Form, threshold: float) -> float:
    """Invert a φ formula: return the smallest ``y`` at which φ reaches ``threshold``.

    ``y`` is the standardized time since the last heartbeat. ``threshold`` must be positive.
    """
    standard = FORMS[form]
    low, high = -64.0, 1.0  # every form is 0 at -64
    while standard(high) < threshold:
        low, high = high, 2.0 * high
    while True:
        middle = 0.5 * (low + high)
        if not low < middle < high:
            return high
        if standard(middle) < threshold:
            low = middle
        else:
            high = middle
