"""Client policies for timeouts, retries, backoff and hedging.

Backoff is exponential, capped and jittered, so that clients rejected together do not retry together
(Brooker, "Exponential Backoff and Jitter", AWS Architecture Blog, 2015). Hedging sends a slow
request to a second server (Dean and Barroso, "The Tail at Scale", CACM 56(2), 2013).
"""

from __future__ import annotations

from dataclasses import dataclass, field

from splitbrain.protocols.api import MS, SECOND
from splitbrain.protocols.derived_defaults import derive_defaults, derived_default

_DEFAULT_DEADLINE_US = derived_default(5 * SECOND, times=5, is_minimum=True)


@dataclass(frozen=True, slots=True)
class Backoff:
    """Exponential backoff that starts at ``base_us`` and grows by ``factor`` up to ``cap_us``.

    ``jitter`` is the randomized fraction of each delay, from 0 to 1. A value out of range raises
    ValueError.
    """

    base_us: int = 20 * MS
    factor: int = 2
    cap_us: int = 1 * SECOND
    jitter: float = 0.5

    def __post_init__(self) -> None:
        _check_integer("base_us", self.base_us, 1)
        _check_integer("factor", self.factor, 1)
        _check_integer("cap_us", self.cap_us, self.base_us)
        if not 0 <= self.jitter <= 1:
            raise ValueError(
                f"jitter = {self.jitter!r} is invalid, expected: a fraction from 0 to 1"
            )

    def delay_range_us(self, number: int) -> tuple[int, int]:
        """Return the range, in µs, of the delay before retry round ``number`` (from 0)."""
        longest = self.base_us
        for _ in range(number):
            longest *= self.factor
            if longest >= self.cap_us or self.factor == 1:
                break
        longest = min(longest, self.cap_us)
        return longest - int(longest * self.jitter), longest


@dataclass(frozen=True, slots=True)
class ClientOptions:
    """A client's timeout and retry policy. Times are microseconds on the client's clock.

    Attributes:
        timeout_us: How long to wait for a response before trying another server.
        deadline_us: The time limit of an operation from its invocation, or None for no limit.
            Default: the larger of 5 s and five timeouts, so that the client can retry.
        backoff: The delay after each round of attempts. A round has one attempt per server.
        attempts_max: Maximum requests per operation, or None to retry until the deadline.
        hedge_us: The delay before a hedged request to a second server, or None for no hedging.
        queue_limit: Maximum operations queued behind the current one. Further ones fail at once.
        queue_us: How long an operation may wait in the client's queue before it fails without being
            sent. With None, it may be sent just before its deadline, and then time out with an
            indeterminate outcome.
        network_duplicates: Whether the network may duplicate requests. If so, a rejection does not
            prove that a write had no effect, since a duplicate may still be accepted. A write that
            was sent then never ends as *fail*. Use False for TCP-like links.

    Raises:
        ValueError: If a value is out of range.
    """

    timeout_us: int = 500 * MS
    deadline_us: int | None = _DEFAULT_DEADLINE_US
    backoff: Backoff = field(default_factory=Backoff)
    attempts_max: int | None = None
    hedge_us: int | None = None
    queue_limit: int = 1_000
    queue_us: int | None = None
    network_duplicates: bool = True

    @property
    def retry_interval_us(self) -> int:
        """The longest time from one attempt of an operation to the next."""
        return self.timeout_us + self.backoff.cap_us

    def __post_init__(self) -> None:
        _check_integer("timeout_us", self.timeout_us, 1)
        object.__setattr__(self, "deadline_us", derive_defaults(self.deadline_us, self.timeout_us))
        _check_integer("queue_limit", self.queue_limit, 0)
        for name in ("deadline_us", "attempts_max", "hedge_us", "queue_us"):
            value = getattr(self, name)
            if value is not None:
                _check_integer(name, value, 1)
        if self.hedge_us is not None and self.hedge_us >= self.timeout_us:
            raise ValueError(
                f"hedge_us = {self.hedge_us} is invalid, expected: "
                f"below timeout_us = {self.timeout_us}, or None for no hedging"
            )


def _check_integer(name: str, value: object, least: int) -> None:
    if type(value) is not int or value < least:
        raise ValueError(
            f"{name} = {value!r} is invalid, expected: a whole number, at least {least}"
        )
