"""The formulas that production systems use for φ instead of the paper's normal distribution.

Each is a function of ``y``, the standardised time since the last heartbeat, and is finite, never
raises and never falls as ``y`` grows.
"""

from __future__ import annotations

from math import exp, log, log1p
from typing import Final

LOG10_E: Final = 1.0 / log(10.0)


def logistic_phi(y: float) -> float:
    """Return φ by Akka's logistic approximation of the normal distribution.

    ``y`` is the time since the last heartbeat, in standard deviations above the mean interval. The
    result is log10(1 + e^x) with x = y·(1.5976 + 0.070566·y²). This one expression equals both of
    Akka's formulas (above and below the mean), and is evaluated without overflow or loss of
    precision.

    The result is within 0.1 % of the exact φ for 0 ≤ y ≤ 2. It is too high by 1.4 % at y = 3, 12 %
    at y = 5 and 63 % at y = 10.
    """
    x = y * (1.5976 + 0.070566 * y * y)
    if x > 0.0:
        return (x + log1p(exp(-x))) * LOG10_E
    return log1p(exp(x)) * LOG10_E


def exponential_phi(y: float) -> float:
    """Return Cassandra's φ, -log10(e^-y), after ``y`` mean intervals without a heartbeat."""
    return y * LOG10_E if y > 0.0 else 0.0


def ratio_phi(y: float) -> float:
    """Return ``y``, elapsed time over mean interval, which Chitchat and Cassandra call "phi"."""
    return y if y > 0.0 else 0.0
