"""Finds the parts of a run in which all requests of a type were slower than is typical of the run.

Suppose that Raft's leader is in another data centre for 15 s, and then moves next to the clients
for 30 s. Requests take 40 ms at first, and then 2 ms, which is thus the run's median. Each of the
early ones takes more than ten typical latencies, as in a stall. But the service was merely slower,
and a run that ended after 15 s would have no outage. So such a phase has its own typical latency.

One quick request ends a phase. Under message loss, many requests wait for a retry, but the others
show that the service is no slower than before, so those waits remain stalls. All times are in µs.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby, pairwise
from math import inf
from statistics import median_low
from typing import NamedTuple

from splitbrain.sim.check.availability import (
    MIN_LATENCY_SAMPLES,
    OUTAGE_LATENCY_FACTOR,
    ClientOperation,
)

_SLOW_FACTOR = 2
"""In a slow phase, even the quickest request exceeds this multiple of the typical latency."""
_MIN_STEADY_SAMPLES = 2


class Phase(NamedTuple):
    """A period, without its two ends, in which the requests that are sent share a threshold."""

    after_us: float
    before_us: float
    threshold_us: int


def find_slow_phases(
    served: Sequence[ClientOperation], threshold_us: int, changes_us: Sequence[int]
) -> list[Phase]:
    """Return the phases that need more than the run's threshold, the slowest first.

    Phases may overlap, because each type of request has its own.

    Args:
        served: The successful requests that met none of the changes, in the order of sending.
        threshold_us: The run's threshold for a stall.
        changes_us: When a fault began or ended, or a leader was elected, in order.
    """
    by_type: dict[str, list[ClientOperation]] = {}
    for request in served:
        by_type.setdefault(request.name, []).append(request)
    run = Phase(-inf, inf, threshold_us)
    phases = [*_steady_periods(run, served, changes_us)]
    for requests in by_type.values():
        phases += _streaks(run, requests)
    return sorted(phases, key=lambda phase: phase.threshold_us, reverse=True)


def _streaks(whole: Phase, requests: Sequence[ClientOperation]) -> Iterator[Phase]:
    """Yield the long streaks of slow requests in a period, and the slower ones within those."""
    quick = [index for index, request in enumerate(requests) if _is_quick(request, whole)]
    for previous, following in pairwise([-1, *quick, len(requests)]):
        slow = requests[previous + 1 : following]
        if _count_sequential(slow) < MIN_LATENCY_SAMPLES:
            continue
        after_us = requests[previous].invoked_us if previous >= 0 else whole.after_us
        before_us = requests[following].invoked_us if following < len(requests) else whole.before_us
        phase = Phase(after_us, before_us, OUTAGE_LATENCY_FACTOR * _median_us(slow))
        yield phase
        yield from _streaks(phase, slow)


def _steady_periods(
    run: Phase, served: Iterable[ClientOperation], changes_us: Sequence[int]
) -> Iterator[Phase]:
    """Yield the periods from one change to the next in which all requests were equally slow.

    A distant leader's term may be too short for a streak. A few requests suffice here, because
    waits for retries would seldom fill the whole period and be so alike.
    """
    edges_us = [-inf, *changes_us, inf]
    for n_changes, group in groupby(served, lambda one: bisect_right(changes_us, one.invoked_us)):
        requests = list(group)
        latencies_us = [request.latency_us or 0 for request in requests]
        is_steady = max(latencies_us) <= _SLOW_FACTOR * min(latencies_us)
        if not is_steady or any(_is_quick(request, run) for request in requests):
            continue
        if _count_sequential(requests) >= _MIN_STEADY_SAMPLES:
            threshold_us = OUTAGE_LATENCY_FACTOR * _median_us(requests)
            yield Phase(edges_us[n_changes] - 1, edges_us[n_changes + 1], threshold_us)


def _is_quick(request: ClientOperation, phase: Phase) -> bool:
    typical_us = phase.threshold_us / OUTAGE_LATENCY_FACTOR
    return (request.latency_us or 0) <= _SLOW_FACTOR * typical_us


def _median_us(requests: Iterable[ClientOperation]) -> int:
    return median_low(request.latency_us or 0 for request in requests)


def _count_sequential(requests: Iterable[ClientOperation]) -> int:
    """Count requests that follow each other. Any number of concurrent ones may share one stall."""
    count = 0
    busy_until_us = 0
    for request in requests:
        if request.invoked_us >= busy_until_us:
            count += 1
            busy_until_us = request.end_us(0)
    return count
