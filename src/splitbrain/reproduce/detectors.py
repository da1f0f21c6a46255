"""Published failure detector values, compared with our formulas.

No simulation is involved. Each function yields the comparison rows for one source.
"""

from __future__ import annotations

from collections.abc import Iterator
from math import exp

from splitbrain.protocols.detectors.chen_qos import (
    compute_nfd_s_qos,
    tune_for_delay_distribution,
    tune_for_delay_moments,
)
from splitbrain.protocols.detectors.estimator import feed_heartbeats
from splitbrain.protocols.detectors.phi_accrual import (
    Form,
    PhiAccrual,
    PhiOptions,
    normalized_time_at_phi,
    phi,
)
from splitbrain.protocols.detectors.phi_presets import akka, cassandra, greptime, pekko_remote_watch
from splitbrain.protocols.detectors.window import Window
from splitbrain.protocols.values import MS, SECOND
from splitbrain.reproduce.comparison_table import Row, Source

_PEKKO = Source("Apache Pekko, AccrualFailureDetectorSpec.scala")
_CHEN = "Chen, Toueg, Aguilera, IEEE ToC 51(5), 2002"
COMPUTED = Source("computed independently from the formula")


_PEKKO_CDF = (
    (0, 0, 10, 0.5, 1e-3),
    (6, 0, 10, 0.7257, 1e-3),
    (15, 0, 10, 0.9332, 1e-3),
    (20, 0, 10, 0.97725, 1e-3),
    (25, 0, 10, 0.99379, 1e-3),
    (35, 0, 10, 0.99977, 1e-3),
    (40, 0, 10, 0.99997, 1e-4),
    (22, 20, 3, 0.7475, 1e-3),
)
_PEKKO_PHI = (
    (10, 0, 1, 38.0, 1.0),
    (-25, 0, 1, 0.0, 0.0),
    (0, 1000, 100, 0.0, 0.1),
    (500, 1000, 100, 0.1, 0.1),
    (1000, 1000, 100, 0.3, 0.1),
    (1200, 1000, 100, 1.6, 0.1),
    (1400, 1000, 100, 4.7, 0.1),
    (1600, 1000, 100, 10.8, 0.1),
    (1700, 1000, 100, 15.3, 0.1),
)


def akka_formula() -> Iterator[Row]:
    """Compare the logistic phi approximation with Akka's test vectors, at their tolerances."""
    for t, mean, sd, published, tolerance in _PEKKO_CDF:
        ours = 1 - 10 ** -phi("logistic", t, mean, sd)
        yield _PEKKO.row(f"cdf({t}; mean {mean}, sd {sd})", published, ours, tolerance)
    for t, mean, sd, published, tolerance in _PEKKO_PHI:
        ours = phi("logistic", t, mean, sd)
        yield _PEKKO.row(f"phi({t}; mean {mean}, sd {sd})", published, ours, tolerance)


_HISTORIES = (
    (1000, (100, 200, 125, 340, 130), 179.0, 7584.0),
    (3, (100, 110, 90), 100.0, 66.6667),
    (3, (100, 110, 90, 140), 113.3333, 422.2222),
    (3, (100, 110, 90, 140, 80), 103.3333, 688.8889),
    (1000, (600,), 600.0, 0.0),
)


def histories() -> Iterator[Row]:
    """Compare our mean and variance of recent heartbeat intervals with Apache Pekko's tests."""
    for size, samples, mean, variance in _HISTORIES:
        window = Window(size)
        for sample in samples:
            window = window.with_sample(sample)
        name = f"of {samples}, window {size}"
        yield _PEKKO.row(f"mean {name}", mean, window.mean, 5e-5)
        yield _PEKKO.row(f"variance {name}", variance, window.variance, 5e-5)


_AKKA_AND_EXACT = (
    (900, 0.075033, 0.075026),
    (1000, 0.301030, 0.301030),
    (1100, 0.799508, 0.799546),
    (1200, 1.642828, 1.643016),
    (1300, 2.909475, 2.869699),
    (1400, 4.736695, 4.499335),
    (1500, 7.299947, 6.542646),
    (1600, 10.782601, 9.005864),
    (1700, 15.368526, 11.892854),
    (2000, 37.584713, 23.118053),
)
_SIX_DIGITS = 5.01e-7


def approximation_error() -> Iterator[Row]:
    """Compare phi from the logistic approximation with phi from the exact normal distribution.

    Heartbeat intervals have mean 1000 and standard deviation 100. The two formulas diverge beyond
    three standard deviations.
    """
    for t, approximate, exact in _AKKA_AND_EXACT:
        laws: tuple[tuple[Form, float], ...] = (("logistic", approximate), ("normal", exact))
        for law, published in laws:
            name = f"{law} phi({t}; mean 1000, sd 100)"
            yield COMPUTED.row(name, published, phi(law, t, 1000, 100), _SIX_DIGITS)


_THRESHOLDS = (
    (1.0, 1.2822, 1.2816, 2.3026),
    (3.0, 3.0589, 3.0902, 6.9078),
    (5.0, 4.1192, 4.2649, 11.5129),
    (8.0, 5.2260, 5.6120, 18.4207),
    (10.0, 5.7990, 6.3613, 23.0259),
    (12.0, 6.2921, 7.0345, 27.6310),
)
_FORMS: tuple[Form, ...] = ("logistic", "normal", "exponential")


def thresholds() -> Iterator[Row]:
    """Check how late a heartbeat must be for each phi formula to reach a given threshold."""
    for threshold, *published in _THRESHOLDS:
        for form, y in zip(_FORMS, published, strict=True):
            name = f"{form} y at phi {threshold:g}"
            yield COMPUTED.row(name, y, normalized_time_at_phi(form, threshold), 5.01e-5)


def silence_ms(detector: PhiAccrual, beats: int) -> float:
    """Return how many ms of silence it takes until ``detector`` suspects the sender.

    The detector first receives ``beats`` heartbeats, one per second.
    """
    last_us = (beats - 1) * SECOND
    deadline = feed_heartbeats(detector, range(0, beats * SECOND, SECOND)).deadline_us()
    assert deadline is not None
    return (deadline - last_us) / 1000


CRASHES = (  # settings, ms from the last heartbeat to suspicion, detector, heartbeats until then
    ("Pekko cluster", 4522.6, akka(), 1100),
    ("Pekko cluster, one beat ever", 5306.5, akka(), 1),
    ("Pekko remote watch", 11579.9, pekko_remote_watch(), 1100),
    ("GreptimeDB", 11522.6, greptime(), 1100),
    ("Cassandra", 18420.7, cassandra(), 1100),
)


def crash_to_suspicion() -> Iterator[Row]:
    """Compare computed and published crash detection times of well-known failure detectors."""
    regular = COMPUTED.assuming("heartbeats exactly 1 s apart, window full")
    single = COMPUTED.assuming("initial estimate 1 s ± 250 ms")
    for name, published, detector, beats in CRASHES:
        source, ours = regular if beats > 1 else single, silence_ms(detector, beats)
        yield source.row(f"{name}: last beat to suspicion, ms", published, ours, 0.06)


def cassandra_and_chitchat() -> Iterator[Row]:
    """Compare our phi accrual suspicion levels with those in Cassandra's and Chitchat's tests.

    The tests are ``ArrivalWindowTest`` and ``test_sampling_window``, respectively.
    """
    source, beats = Source("Apache Cassandra, ArrivalWindowTest"), (111, 222, 333, 444, 555)
    window = feed_heartbeats(cassandra(window=4), (b * MS for b in beats)).window
    mean = window.mean / MS
    for t, old, new in ((666, 0.4342, 1.0), (3000, 9.566, 22.03)):
        ours = phi("exponential", t - 555, 0, mean)
        yield source.row(f"phi({t}), times log10 e", old, ours, 0.01)
        yield source.row(f"phi({t})", new, phi("ratio", t - 555, 0, mean), 0.01)
    source = Source("Chitchat, failure_detector.rs, test_sampling_window")
    options = PhiOptions(
        form="ratio",
        window=10,
        first_heartbeat_estimate_us=None,
        max_interval_us=5 * SECOND,
        undefined="dead",
        prior_us=2 * SECOND,
        prior_weight=5,
    )
    two = feed_heartbeats(PhiAccrual(options), (0, 3 * SECOND))
    three = two.heartbeat(3, 9 * SECOND)
    apart = feed_heartbeats(PhiAccrual(options), (0, 2 * SECOND))
    for name, published, ours in (
        ("phi right after the second beat", 0.0, two.phi(3 * SECOND)),
        ("phi 1 s later", 6 / 13, two.phi(4 * SECOND)),
        ("phi 2 s after a beat that ended a gap of 6 s", 2 / (13 / 6), three.phi(11 * SECOND)),
        ("phi 4 s after beats 2 s apart", 2.0, apart.phi(6 * SECOND)),
    ):
        yield source.row(name, published, ours, 1e-12)


_LOSS, _DELAY = 0.01, 0.02
QUALITY = (  # δ, E(T_MR), E(T_M), P_A and half a unit of its last digit
    (1.00, 101.01, 0.030101, 0.9997020, 5.01e-8),
    (1.02, 269.936, 0.046459, 0.9998279, 5.01e-8),
    (1.05, 1106.79, 0.125200, 0.99988688, 5.01e-9),
    (1.10, 6059.19, 0.565933, 0.99990660, 5.01e-9),
    (1.25, 10097.3, 0.779821, 0.99992277, 5.01e-9),
    (1.50, 10101.0, 0.530101, 0.99994752, 5.01e-9),
    (2.00, 10101.0, 0.030101, 0.99999702, 5.01e-9),
    (2.50, 1.0101e6, 0.530101, 0.9999994752, 5.01e-11),
)


def exponential_delay(x: float) -> float:
    """Return P(D ≤ x) for exponential delays with mean 0.02 s, as in Chen et al.'s simulations."""
    return 1 - exp(-x / _DELAY) if x > 0 else 0.0


def chen_quality() -> Iterator[Row]:
    """Compare our quality-of-service formulas for the NFD-S detector with Chen et al.'s theorem 5.

    Uses a heartbeat interval η of 1 s, 1% loss and exponential delays with mean 0.02 s. The mean
    time between false suspicions grows 100-fold whenever the safety margin δ grows by one heartbeat
    interval.
    """
    source = Source(f"{_CHEN}, theorem 5 at the parameters of §7")
    for delta, recurrence, duration, accuracy, digits in QUALITY:
        q = compute_nfd_s_qos(1.0, delta, _LOSS, exponential_delay)
        name = f"NFD-S delta {delta:.2f}"
        yield source.row(f"{name}: T_D bound", 1 + delta, q.detection_max, relative=1e-12)
        yield source.row(f"{name}: E(T_MR)", recurrence, q.recurrence, relative=1e-3)
        yield source.row(f"{name}: E(T_M)", duration, q.duration, relative=1e-3)
        yield source.row(f"{name}: P_A", accuracy, q.accuracy, digits)


def chen_configuration() -> Iterator[Row]:
    """Reproduce Chen et al.'s worked examples of configuring a failure detector.

    The detector must detect a crash within 30 s, raise at most one false suspicion per month, and
    correct a false suspicion within a minute.
    """
    month = 30 * 86400.0
    known = tune_for_delay_distribution(30, month, 60, _LOSS, exponential_delay)
    unknown = tune_for_delay_moments(30, month, 60, _LOSS, _DELAY, _DELAY)
    about_known = "delay distribution known: exponential, mean 0.02 s"
    about_unknown = "delay distribution unknown: mean 0.02 s, variance 0.02 s²"
    paper = Source(_CHEN)
    for source, choice, about, eta, delta, tolerance in (
        (paper.assuming("the paper rounds down"), known, about_known, 9.97, 20.03, 0.01),
        (COMPUTED, known, about_known, 9.976, 20.024, 5.01e-4),
        (paper, unknown, about_unknown, 9.71, 20.29, 5.01e-3),
    ):
        assert choice is not None
        yield source.row(f"eta, {about}", eta, choice.eta, tolerance)
        yield source.row(f"delta, {about}", delta, choice.delta, tolerance)
