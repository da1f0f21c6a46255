"""Finds the time bounds of a failure detector by feeding its estimator the worst arrivals.

Suppose that phi accrual gets a heartbeat every second, and that a partition lasts for 4 s. It then
learns a gap of 5 s, and takes several times as long as usual to suspect a node that crashes later.
How much longer depends on its window, its threshold and its distribution, and a user's estimator
has other parameters still. So we use no formula. We give a fresh estimator the gaps, bursts and
delays that the scenario's faults can cause, and note its longest timeout, and for how long
afterwards its timeout is too short for a heartbeat that is on time.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from functools import lru_cache
from itertools import product
from math import ceil, log
from typing import NamedTuple

from splitbrain.protocols.detectors.estimator import Estimator
from splitbrain.scenarios.checks.network_summary import Network
from splitbrain.scenarios.completion.conditions import (
    RISK,
    Conditions,
    no_bound,
    planned_end_us,
)
from splitbrain.scenarios.model import Scenario
from splitbrain.sim.faults import faults as f

_MAX_CALM = 30  # a longer history only dilutes a gap
_MAX_GAPS = 30  # as many as calm heartbeats, which gives the largest variance
_FOLLOWING = 120  # the regular heartbeats that follow a disturbance
_MAX_TIMEOUT = 10_000  # in intervals; a run that waited for a longer one would seem to hang
_GUESSED_TIMEOUT = 10  # in intervals; without a bound, the default duration still needs a figure


@dataclass(frozen=True, slots=True)
class Arrivals:
    """How irregular one peer's heartbeats can be. The counts are in heartbeat intervals.

    Attributes:
        calm: The regular heartbeats that an estimator has seen before the first disturbance.
        longest_gap: The longest silence of a peer that has not restarted.
        disturbed: The length of all disturbances together.
        is_queued: Whether a fault can hold heartbeats back, and then deliver them at once.
        stale_us: How long after its crash a peer's last heartbeat can be held back.
        skew_us: The largest constant difference between two clocks, or between one and real time.
    """

    interval_us: int
    network: Network
    calm: int
    longest_gap: int
    disturbed: int
    is_queued: bool
    stale_us: int
    skew_us: int = 0


class Timeouts(NamedTuple):
    """What an estimator makes of the worst arrivals.

    Attributes:
        longest_us: The longest silence that it tolerates.
        mistaken_us: For how long after the faults it can still suspect a live peer, or None if it
            may never stop.
        unbounded: Why no bound follows from it, or "". With a reason, the figures are guesses.
    """

    longest_us: int
    mistaken_us: int | None
    unbounded: str = ""


class _Heartbeat(NamedTuple):
    sequence: int
    at_us: int


def arrivals_of(
    scenario: Scenario, conditions: Conditions, interval_us: int, reset_gap_us: int
) -> Arrivals:
    """Estimate the worst arrivals. A gap above ``reset_gap_us`` resets the estimator."""
    network = conditions.network
    # The faults may follow each other, so their silences add up.
    gap_us = disturbed_us = stale_us = conditions.nemesis_us
    is_queued = restarts = bool(conditions.nemesis_us)
    for fault in scenario.faults:
        end_us = planned_end_us(fault, scenario)
        if fault.affects == "process" and fault.stops != "pause":
            # A restart causes no gap, but empties the history, so a later gap has more weight.
            restarts |= end_us is not None or isinstance(fault, f.CrashLoop)
            continue
        if end_us is None:
            continue
        length_us = end_us - fault.at_us
        if isinstance(fault, f.OneMessage) and not length_us:
            length_us = fault.times * interval_us
        only_delays = isinstance(fault, f.Link) and not (fault.loss or fault.corrupt)
        gap_us += fault.longest_delay_us + (0 if only_delays else length_us + interval_us)
        disturbed_us += length_us + fault.longest_delay_us + interval_us
        holds_back = not isinstance(fault, f.Partition | f.Link | f.OneMessage)
        stale_us += fault.longest_delay_us + (length_us if holds_back else 0)
        is_queued |= holds_back or fault.longest_delay_us > 0
    if network.loss:
        gap_us += interval_us * ceil(log(RISK) / log(min(network.loss, 0.99)))
    first_us = min((fault.at_us for fault in scenario.faults), default=0)
    calm = int((first_us - network.slowest_us) // interval_us * (1 - network.loss)) - 1
    offsets_us = [0, *(offset_us for offset_us, _ in scenario.clocks.values())]
    has_skew = scenario.release.fits_activity_to_faults and not conditions.unmodelled_for_detector
    return Arrivals(
        interval_us=interval_us,
        network=network,
        calm=1 if restarts else max(1, min(calm, _MAX_CALM)),
        longest_gap=ceil(min(gap_us + network.jitter_us, reset_gap_us) / interval_us),
        disturbed=ceil(disturbed_us / interval_us),
        is_queued=is_queued,
        stale_us=stale_us,
        skew_us=max(offsets_us) - min(offsets_us) if has_skew else 0,
    )


@lru_cache(maxsize=256)  # a sweep completes its scenario for every seed
def timeouts_of(fresh: Estimator, arrivals: Arrivals) -> Timeouts:
    """Feed an estimator each of the worst sequences of heartbeats."""
    guess_us = _GUESSED_TIMEOUT * arrivals.interval_us
    try:
        timeouts = _measure_timeouts(fresh, arrivals)
    except Exception as error:  # in a user's estimator; a run that meets it shows the user's line
        return Timeouts(guess_us, None, f"the estimator raised {error!r} on trial heartbeats")
    if timeouts.longest_us > _MAX_TIMEOUT * arrivals.interval_us:
        circumstance = f"if the timeout can exceed {_MAX_TIMEOUT:,} intervals"
        return Timeouts(guess_us, None, no_bound(circumstance, "for a shorter timeout"))
    return timeouts


def _measure_timeouts(fresh: Estimator, arrivals: Arrivals) -> Timeouts:
    network, interval_us = arrivals.network, arrivals.interval_us
    # A heartbeat may come late by the jitter, and the mean may have been learned from early ones.
    needed_us = interval_us + 2 * network.jitter_us
    longest_us = 0
    mistaken = 0  # in intervals
    # An estimator that expects heartbeats at fixed times, as NFD-S does, sees them shifted.
    shifts_us = dict.fromkeys((0, arrivals.skew_us, -arrivals.skew_us))
    for shift_us, on_time in product(shifts_us, _disturbances(arrivals)):
        disturbance = [beat._replace(at_us=beat.at_us + shift_us) for beat in on_time]
        estimator = fresh
        following = _regular(_FOLLOWING, interval_us, after=disturbance[-1])
        for count, heartbeat in enumerate((*disturbance, *following), start=1 - len(disturbance)):
            estimator = estimator.heartbeat(*heartbeat)
            if (deadline_us := estimator.deadline_us()) is None:
                continue
            timeout_us = deadline_us - heartbeat.at_us
            longest_us = max(longest_us, timeout_us)
            if timeout_us <= needed_us:
                mistaken = max(mistaken, count + 1)
    has_settled = mistaken < _FOLLOWING // 2
    return Timeouts(longest_us, mistaken * interval_us if has_settled else None)


def _disturbances(arrivals: Arrivals) -> Iterator[list[_Heartbeat]]:
    """Yield sequences that begin with the calm heartbeats, and end with one that is on time."""
    interval_us, slowest_us = arrivals.interval_us, arrivals.network.slowest_us

    def arrival(sequence: int, late: int = 0) -> _Heartbeat:
        return _Heartbeat(sequence, (sequence + late) * interval_us + slowest_us)

    calm = [arrival(sequence) for sequence in range(1, arrivals.calm + 1)]
    last = arrivals.calm
    yield calm
    for missed in _gap_lengths(arrivals.longest_gap):
        count = min(_MAX_GAPS, max(1, ceil(arrivals.disturbed / missed)))
        # Heartbeats are lost, again and again. Some estimators ignore a gap that follows another.
        step = missed + 1
        yield [*calm, *(arrival(last + n * step) for n in range(1, count + 1))]
        ends = (last + n * (step + 1) for n in range(1, count + 1))
        yield [*calm, *(arrival(sequence) for end in ends for sequence in (end - 1, end))]
        if arrivals.is_queued:
            # They wait, as for a paused monitor, and then arrive together.
            bursts = (
                arrival(last + n * step - late, late)
                for n in range(1, count + 1)
                for late in range(missed, -1, -1)
            )
            yield [*calm, *bursts]
            # All of them have been late so far, until one that is on time overtakes the rest.
            yield [*(arrival(beat.sequence, missed) for beat in calm), arrival(last + step)]


def _gap_lengths(longest: int) -> Iterator[int]:
    """Yield ever shorter gaps, since an estimator may ignore long ones and learn from the rest."""
    while longest:
        yield longest
        longest = longest * 2 // 3


def _regular(count: int, interval_us: int, after: _Heartbeat) -> Iterator[_Heartbeat]:
    for n in range(1, count + 1):
        yield _Heartbeat(after.sequence + n, after.at_us + n * interval_us)
