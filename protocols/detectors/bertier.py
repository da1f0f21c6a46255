"""Bertier's detector: Chen's expected arrival with a safety margin that adapts.

Claim
  NFD-E's margin α need not be chosen: Jacobson's estimate of the error of the expected arrival
  follows the network.
Paper
  Bertier, Marin, Sens, "Implementation and performance evaluation of an adaptable failure
  detector", DSN 2002, §3.2: on beat k with error = A_k - EA_k - delay,
  delay += γ·error, var += γ·(|error| - var), α = β·delay + φ·var; γ = 0.1, β = 1, φ = 4.
Assumptions
  As for NFD-E, and delays that vary: without any jitter α shrinks to nothing, and the slightest
  change causes a false suspicion. The paper leaves the initial margin open: here var starts so that
  α is ``first_margin_us`` (default: η) at the first heartbeat.
Left out
  The paper's second layer, which adapts the margin to each application.
Invariants
  The deadline is a whole µs, EA rounded up plus α rounded up; α may be negative for a while when
  beats come earlier and earlier.
How to run it
  ``feed_heartbeats(Bertier(eta_us=SECOND), arrivals).deadline_us()``.
"""

from __future__ import annotations

from dataclasses import dataclass
from math import ceil

from splitbrain.protocols.detectors.chen import expected_arrival_us
from splitbrain.protocols.detectors.estimator import (
    ONE_INTERVAL,
    Estimator,
    check_parameters_at_least,
)
from splitbrain.protocols.detectors.window import Window

_EMPTY = Window(1000)


@dataclass(frozen=True, slots=True)
class Bertier(Estimator):
    """Bertier's failure detector, which suspects a peer when its next heartbeat is overdue.

    The deadline is the expected arrival time plus an adaptive margin, ``beta * delay_us + phi *
    variation_us``. ``delay_us`` and ``variation_us`` are moving estimates of how late heartbeats
    arrive and how much that varies.

    Attributes:
        eta_us: η, the time between heartbeats. Default: the interval.
        gamma: The weight of each new sample in the two moving estimates.
        beta: The weight of the estimated delay in the margin.
        phi: The weight of the estimated variation in the margin.
        first_margin_us: The margin at the first heartbeat, or None for η.
        window: How many of the last heartbeats the expected arrival is computed from.
    """

    eta_us: int = ONE_INTERVAL
    gamma: float = 0.1
    beta: float = 1.0
    phi: float = 4.0
    first_margin_us: int | None = None
    window: Window = _EMPTY
    delay_us: float = 0.0
    variation_us: float = 0.0
    highest: int = 0
    last_us: int | None = None

    def __post_init__(self) -> None:
        if self.highest:
            return
        check_parameters_at_least(1, eta_us=self.eta_us, window=self.window.size)
        check_parameters_at_least(
            0, beta=self.beta, phi=self.phi, first_margin_us=self.first_margin_us
        )
        if not 0 < self.gamma <= 1:
            raise ValueError(
                f"gamma = {self.gamma!r} is invalid, expected: above 0 and at most 1; it is the "
                "weight of each new sample in the detector's moving averages"
            )

    def heartbeat(self, sequence: int, now_us: int) -> Bertier:
        """Return the estimator updated with a heartbeat. Out-of-order heartbeats are ignored."""
        if sequence <= self.highest or (self.last_us is not None and now_us < self.last_us):
            return self
        delay, variation = self._updated_delay_and_variation(sequence, now_us)
        window = self.window.with_sample(now_us - self.eta_us * sequence)
        fixed = (self.eta_us, self.gamma, self.beta, self.phi, self.first_margin_us)
        return self.__class__(*fixed, window, delay, variation, sequence, now_us)

    def _updated_delay_and_variation(self, sequence: int, now_us: int) -> tuple[float, float]:
        if not self.highest:
            margin = self.eta_us if self.first_margin_us is None else self.first_margin_us
            return 0.0, margin / self.phi if self.phi else 0.0
        expected = expected_arrival_us(self.window, self.eta_us, sequence)
        error = now_us - expected - self.delay_us
        delay = self.delay_us + self.gamma * error
        return delay, self.variation_us + self.gamma * (abs(error) - self.variation_us)

    def margin_us(self) -> int:
        """Return the safety margin α, rounded up to whole µs."""
        return ceil(self.beta * self.delay_us + self.phi * self.variation_us)

    def deadline_us(self) -> int | None:
        """Return the suspicion deadline: the next heartbeat's expected arrival plus a margin.

        Return None before the first heartbeat.
        """
        if not self.highest:
            return None
        return expected_arrival_us(self.window, self.eta_us, self.highest + 1) + self.margin_us()
