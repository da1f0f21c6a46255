"""Finds the parts of a run in which all requests of a type were slower than is typical of the run.

Suppose that Raft's leader is in another data centre for 15 s, and then moves next to the clients
for 30 s. Requests take 40 ms at first, and then 2 ms, which is thus the run's median. Each of the
early ones takes more than ten typical latencies, as in a stall. But the service was merely slower,
and a run that ended after 15 s would have no outage. So such a phase has its own typical latency.

One quick request ends a phase. Under message loss, many requests wait for a retry, but the others
show that the service is no slower than before, so those waits remain stalls. All times are in µs.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise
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
_MIN_OPENING_SAMPLES = 2
"""At the start a few requests suffice, because none has yet shown that the service is quicker."""


class Phase(NamedTuple):
    """A period, without its two ends, in which the requests that are sent share a threshold."""

    after_us: float
    before_us: float
    threshold_us: int


def find_slow_phases(served: Sequence[ClientOperation], threshold_us: int) -> list[Phase]:
    """Return the phases that need more than the run's ``threshold_us``, the slowest first.

    ``served`` are the successful requests that met no fault or election, in the order of sending.
    Phases may overlap, because each type of request has its own.
    """
    by_type: dict[str, list[ClientOperation]] = {}
    for request in served:
        by_type.setdefault(request.name, []).append(request)
    run = Phase(-inf, inf, threshold_us)
    first_quick = next((index for index, one in enumerate(served) if _is_quick(one, run)), 0)
    phases = [*_slower_parts(run, served[: first_quick + 1], _MIN_OPENING_SAMPLES)]
    for requests in by_type.values():
        phases += _slower_parts(run, requests)
    return sorted(phases, key=lambda phase: phase.threshold_us, reverse=True)


def _is_quick(request: ClientOperation, phase: Phase) -> bool:
    typical_us = phase.threshold_us / OUTAGE_LATENCY_FACTOR
    return (request.latency_us or 0) <= _SLOW_FACTOR * typical_us


def _slower_parts(
    whole: Phase, requests: Sequence[ClientOperation], min_samples: int = MIN_LATENCY_SAMPLES
) -> Iterator[Phase]:
    """Yield the slow phases within a period, and the still slower ones within those."""
    quick = [index for index, request in enumerate(requests) if _is_quick(request, whole)]
    for previous, following in pairwise([-1, *quick, len(requests)]):
        slow = requests[previous + 1 : following]
        if _count_sequential(slow) < min_samples:
            continue
        after_us = requests[previous].invoked_us if previous >= 0 else whole.after_us
        before_us = requests[following].invoked_us if following < len(requests) else whole.before_us
        typical_us = median_low(request.latency_us or 0 for request in slow)
        phase = Phase(after_us, before_us, OUTAGE_LATENCY_FACTOR * typical_us)
        yield phase
        yield from _slower_parts(phase, slow)


def _count_sequential(requests: Iterable[ClientOperation]) -> int:
    """Count requests that follow each other. Any number of concurrent ones may share one stall."""
    count = 0
    busy_until_us = 0
    for request in requests:
        if request.invoked_us >= busy_until_us:
            count += 1
            busy_until_us = request.end_us(0)
    return count
