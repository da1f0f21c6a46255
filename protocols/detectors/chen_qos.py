"""Closed-form quality of service (QoS) of NFD-S, and its configuration for given QoS targets.

Chen, Toueg, Aguilera, "On the quality of service of failure detectors", IEEE Transactions on
Computers 51(5), 2002: theorem 5 (closed forms), §4 (known delay distribution), §5 (only its mean
and variance known).

Times are floats in any one unit. ``loss`` is the message loss probability, and ``delay_cdf`` the
cumulative distribution of the delay of delivered messages, which is assumed to be continuous.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from itertools import pairwise
from math import ceil, inf

Cdf = Callable[[float], float]


@dataclass(frozen=True, slots=True)
class Qos:
    """A failure detector's quality of service metrics (Chen et al. 2002, §2).

    Attributes:
        detection_max: The maximum time from a crash to permanent suspicion, T_D.
        recurrence: The mean time between false suspicions, E(T_MR).
        duration: The mean duration of a false suspicion, E(T_M).
        accuracy: The probability that the detector's output is correct at a random time, P_A.
        mistake: The probability that a false suspicion starts at a given heartbeat deadline, p_s.
    """

    detection_max: float
    recurrence: float
    duration: float
    accuracy: float
    mistake: float


def compute_nfd_s_qos(eta: float, delta: float, loss: float, delay_cdf: Cdf) -> Qos:
    """Compute the exact quality of service of Chen's NFD-S failure detector.

    ``eta`` (η) is the heartbeat interval, and a heartbeat counts as late ``delta`` (δ) after it was
    sent. ``loss`` is the message loss probability and ``delay_cdf`` the distribution of the message
    delay D. See `Qos` for the returned metrics and their symbols.

    The formulas are theorem 5 of Chen et al. 2002, with integrals from 0 to η: p_j(x) = loss + (1 -
    loss)·P(D > δ + x - jη), u(x) = Π_{j=0..k} p_j(x), k = ⌈δ/η⌉; p_s = (1 - loss)·P(D < δ +
    η)·u(0); E(T_MR) = η/p_s; E(T_M) = ∫u/p_s; P_A = 1 - ∫u/η.
    """
    _check_loss_probability(loss)
    if not (eta > 0 and delta >= 0):
        raise ValueError(
            f"eta = {eta!r}, delta = {delta!r} is invalid, expected: eta > 0 and delta ≥ 0, where "
            "eta is the heartbeat interval and delta is how long after its send time a heartbeat "
            "counts as late"
        )
    k = ceil(delta / eta)

    def probability_all_late(x: float) -> float:
        product = 1.0
        for j in range(k + 1):
            product *= loss + (1 - loss) * (1 - delay_cdf(delta + x - j * eta))
        return product

    mistake = (1 - loss) * delay_cdf(delta + eta) * probability_all_late(0.0)
    kinks = [j * eta - delta for j in range(k + 1)]
    wrong = _integrate_piecewise(
        probability_all_late, [0.0, *sorted(x for x in kinks if 0 < x < eta), eta]
    )
    if not mistake:
        return Qos(delta + eta, inf, 0.0, 1.0 - wrong / eta, 0.0)
    return Qos(delta + eta, eta / mistake, wrong / mistake, 1.0 - wrong / eta, mistake)


@dataclass(frozen=True, slots=True)
class Choice:
    """Settings of the NFD-S failure detector that meet given quality of service targets.

    ``eta`` is the heartbeat interval. A heartbeat counts as late ``delta`` after it was sent.
    """

    eta: float
    delta: float


def tune_for_delay_distribution(
    detection_max: float, recurrence_min: float, duration_max: float, loss: float, delay_cdf: Cdf
) -> Choice | None:
    """Find the longest heartbeat interval η that meets the QoS targets, or return None.

    The targets are the maximum detection time T_D^U, the minimum mean time between false suspicions
    T_MR^L, and their maximum mean duration T_M^U. The allowed heartbeat delay δ is T_D^U minus η.

    For message delay D, Chen et al. 2002, §4 requires η ≤ q·T_M^U and f(η) ≥ T_MR^L, where q = (1 -
    loss)·P(D < T_D^U) and f(η) = η/(q·Π_{j=1}^{⌈T_D^U/η⌉-1} [loss + (1 - loss)·P(D > T_D^U - jη)]).
    """
    _check_loss_probability(loss)
    _check_qos_targets(detection_max, recurrence_min, duration_max)
    arrives = (1 - loss) * delay_cdf(detection_max)

    def mistake_recurrence_time(eta: float) -> float:
        product = arrives
        for j in range(1, ceil(detection_max / eta)):
            product *= loss + (1 - loss) * (1 - delay_cdf(detection_max - j * eta))
        return eta / product if product else inf

    if not arrives:
        return None
    eta = _largest_input_meeting_target(
        mistake_recurrence_time, recurrence_min, min(arrives * duration_max, detection_max)
    )
    return Choice(eta, detection_max - eta)


def tune_for_delay_moments(
    detection_max: float,
    recurrence_min: float,
    duration_max: float,
    loss: float,
    mean: float,
    variance: float,
) -> Choice | None:
    """Find a heartbeat interval η and allowed heartbeat delay δ that meet the QoS targets.

    The result is valid for every delay distribution with the given mean and variance V. Return None
    if the maximum detection time does not exceed the mean delay.

    This follows Chen et al. 2002, §5, which uses the one-sided Chebyshev inequality. Let T be the
    maximum detection time minus the mean delay, and z_j = T - jη. Then η must be at most
    ``duration_max``·(1 - loss)·T²/(V + T²), and η·Π_{j=1}^{⌈T/η⌉-1} (V + z_j²)/(V + loss·z_j²) must
    be at least ``recurrence_min``.
    """
    _check_loss_probability(loss)
    _check_qos_targets(detection_max, recurrence_min, duration_max)
    slack = detection_max - mean
    if slack <= 0 or loss == 1:
        return None

    def mistake_recurrence_bound(eta: float) -> float:
        product = eta
        for j in range(1, ceil(slack / eta)):
            z2 = (slack - j * eta) ** 2
            unsafe = variance + loss * z2
            product = product * (variance + z2) / unsafe if unsafe else inf
        return product

    arrives = (1 - loss) * slack * slack / (variance + slack * slack)
    eta = _largest_input_meeting_target(
        mistake_recurrence_bound, recurrence_min, min(arrives * duration_max, slack)
    )
    return Choice(eta, detection_max - eta)


def _check_loss_probability(loss: float) -> None:
    if not 0 <= loss <= 1:
        raise ValueError(f"loss = {loss!r} is invalid, expected: a probability from 0 to 1")


def _check_qos_targets(*demands: float) -> None:
    if not all(0 < demand < inf for demand in demands):
        raise ValueError(
            f"detection_max, recurrence_min, duration_max = {demands} is invalid, expected: "
            "positive, finite times"
        )


_STEPS = 400


def _largest_input_meeting_target(f: Callable[[float], float], least: float, top: float) -> float:
    """Return the largest x ≤ ``top`` with f(x) ≥ ``least``.

    f(x) must tend to infinity as x approaches 0. The search lowers x from ``top`` in steps of 0.25
    % until the condition holds, then bisects that last step. A range of solutions narrower than one
    step may be missed.
    """
    if f(top) >= least:
        return top
    bad = top
    good = bad * (1 - 1 / _STEPS)
    while f(good) < least:
        bad, good = good, good * (1 - 1 / _STEPS)
    while True:
        middle = (good + bad) / 2
        if not good < middle < bad:
            return good
        good, bad = (middle, bad) if f(middle) >= least else (good, middle)


def _integrate_piecewise(f: Callable[[float], float], cuts: list[float]) -> float:
    """Integrate ``f`` between the breakpoints ``cuts`` by adaptive Simpson, to within 1e-12."""
    total = 0.0
    for low, high in pairwise(cuts):
        middle = (low + high) / 2
        ends = (f(low), f(middle), f(high))
        total += _integrate_adaptive_simpson(f, low, high, ends, 1e-13 * (high - low), 48)
    return total


def _integrate_adaptive_simpson(
    f: Callable[[float], float],
    low: float,
    high: float,
    values: tuple[float, float, float],
    tolerance: float,
    depth: int,
) -> float:
    at_low, at_middle, at_high = values
    middle, width = (low + high) / 2, high - low
    left, right = f((low + middle) / 2), f((middle + high) / 2)
    coarse = width / 6 * (at_low + 4 * at_middle + at_high)
    fine = width / 12 * (at_low + 4 * left + 2 * at_middle + 4 * right + at_high)
    if depth == 0 or (depth < 44 and abs(fine - coarse) <= 15 * tolerance):
        return fine + (fine - coarse) / 15
    first = _integrate_adaptive_simpson(
        f, low, middle, (at_low, left, at_middle), tolerance / 2, depth - 1
    )
    return first + _integrate_adaptive_simpson(
        f, middle, high, (at_middle, right, at_high), tolerance / 2, depth - 1
    )
