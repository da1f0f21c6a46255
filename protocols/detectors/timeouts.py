"""Fixed-timeout estimators: a peer is trusted while its last heartbeat is recent enough.

``FixedTimeout`` is the "simple algorithm" that Chen et al. 2002 criticize. Its timeout runs from
the *arrival* of the last heartbeat, so detection time is bounded only if message delay is.
"""

from __future__ import annotations

from dataclasses import dataclass

from splitbrain.protocols.derived_defaults import derived_default
from splitbrain.protocols.detectors.estimator import Estimator, check_parameters_at_least
from splitbrain.protocols.values import SECOND

DEFAULT_TIMEOUT_US = derived_default(3 * SECOND, times=3, is_minimum=True)
_PEKKO_INTERVAL_US = derived_default(3 * SECOND)


@dataclass(frozen=True, slots=True)
class FixedTimeout(Estimator):
    """An estimator that suspects a peer ``timeout_us`` after its last heartbeat.

    Attributes:
        timeout_us: The silence after which a peer is suspected. Default: the larger of 3 s and
            three intervals.
    """

    timeout_us: int = DEFAULT_TIMEOUT_US
    last_us: int | None = None

    def __post_init__(self) -> None:
        if self.last_us is None:
            check_parameters_at_least(1, timeout_us=self.timeout_us)

    def heartbeat(self, sequence: int, now_us: int) -> FixedTimeout:
        """Return the estimator updated with a heartbeat that arrived at ``now_us``.

        The heartbeat is ignored if ``now_us`` is before the previous heartbeat's arrival time.
        """
        if self.last_us is not None and now_us < self.last_us:
            return self
        return self.__class__(self.timeout_us, now_us)

    def deadline_us(self) -> int | None:
        """Return the last arrival time plus the timeout, or None before the first heartbeat."""
        return None if self.last_us is None else self.last_us + self.timeout_us


@dataclass(frozen=True, slots=True)
class Deadline(Estimator):
    """An estimator that suspects a peer after one heartbeat interval plus an acceptable pause.

    This is Akka's and Pekko's DeadlineFailureDetector, with the defaults of Pekko's
    multi-datacenter detector. Akka once omitted the interval, so a configured pause of 3 s
    tolerated only 2 s (akka-core #17567).

    Attributes:
        interval_us: The expected time between heartbeats. Default: the interval.
        acceptable_pause_us: How late a heartbeat may be.
    """

    interval_us: int = _PEKKO_INTERVAL_US
    acceptable_pause_us: int = 10 * SECOND
    last_us: int | None = None

    def __post_init__(self) -> None:
        if self.last_us is None:
            check_parameters_at_least(1, interval_us=self.interval_us)
            check_parameters_at_least(0, acceptable_pause_us=self.acceptable_pause_us)

    def heartbeat(self, sequence: int, now_us: int) -> Deadline:
        """Return the estimator updated with a heartbeat that arrived at ``now_us``.

        The heartbeat is ignored if ``now_us`` is before the previous heartbeat's arrival time.
        """
        if self.last_us is not None and now_us < self.last_us:
            return self
        return self.__class__(self.interval_us, self.acceptable_pause_us, now_us)

    def deadline_us(self) -> int | None:
        """Return the time from which the peer is suspected, or None before any heartbeat.

        This is the last arrival time plus the heartbeat interval and the acceptable pause.
        """
        if self.last_us is None:
            return None
        return self.last_us + self.interval_us + self.acceptable_pause_us
