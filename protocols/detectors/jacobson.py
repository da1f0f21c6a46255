"""Jacobson's round-trip time and timeout estimator, in integer arithmetic.

Jacobson, "Congestion avoidance and control", SIGCOMM 1988, §2 and appendix A: SRTT has gain 1/8,
RTTVAR has gain 1/4, and the timeout is SRTT + 4·RTTVAR. As in the paper they are stored scaled by 8
and 4, so that shifts replace divisions. The first sample sets SRTT = sample and RTTVAR = sample/2
(RFC 6298, §2.2).
"""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class RoundTrip:
    """A round-trip time estimate, stored as 8·SRTT and 4·RTTVAR in µs. Both are 0 initially."""

    eightfold: int = 0
    fourfold: int = 0

    def with_sample(self, took_us: int) -> RoundTrip:
        """Return the estimate updated with a round-trip sample, which is clamped to at least 1."""
        took_us = max(took_us, 1)
        if not self.eightfold:
            return RoundTrip(8 * took_us, 2 * took_us)
        error = took_us - (self.eightfold >> 3)
        excess = abs(error) - (self.fourfold >> 2)
        return RoundTrip(max(self.eightfold + error, 8), self.fourfold + excess)

    def timeout_us(self) -> int | None:
        """Return the timeout SRTT + 4·RTTVAR, or None before the first sample."""
        return (self.eightfold >> 3) + self.fourfold if self.eightfold else None
