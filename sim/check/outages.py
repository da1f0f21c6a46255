"""Decides which gaps between successful requests are outages.

Suppose that Raft's leader crashes, and requests wait 300 ms for its successor. That is 75 latencies
on fast links and three on slow ones, where a single late message can take as long. So a gap's
length cannot tell. Instead, a gap is an outage if it has a *witness* and a cause.

A witness is a request that is pending in the gap, and is new: it was sent after the previous outage
had ended, and no request that was sent after it has succeeded yet. A client that is still backing
off is thus no witness, and neither is one that others have overtaken. The causes are:

* an election through which a witness waited;
* a fault that began or ended, or an election, since the last success, if a witness failed or took
  clearly longer than requests of its type ordinarily do;
* a *stall*, as under overload: the gap exceeds the threshold of `find_outages`, and three witnesses
  failed, or two took half that long. A single slow one must stand out from the tail of latencies.

In a phase in which all requests are slow, the ordinary latencies and the threshold are those of
that phase; see `splitbrain.sim.check.slow_phases`. Failures count there as they do elsewhere. A
slowdown that a fault brings upon a working service is no such phase.

The wait for the first success is start-up. It is an outage only if a fault prolongs it, or if it
never ends. A fault that is merely in force during the first election does not. All times are in µs.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import chain
from math import inf
from statistics import median_low
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.sim.check.availability import (
    OUTAGE_LATENCY_FACTOR,
    ClientOperation,
    Gap,
    Unavailability,
    fault_ends_us,
    find_outages,
    first_fault_us,
    gaps_between_successes,
    idle_times_us,
)
from splitbrain.sim.check.slow_phases import Phase, find_slow_phases
from splitbrain.sim.check.stats import percentile

if TYPE_CHECKING:
    from splitbrain.sim.check.availability import FaultTimes
    from splitbrain.sim.check.elections import Leadership

_DELAY_FACTOR = 1.5
"""A request is delayed above this multiple of a slow one. A redirect adds less: one round trip."""
_SLOW_PERCENTILE = 95
_MIN_CALM_SAMPLES = 5
_LATER_SAMPLES = 5
_MIN_STALL_FAILURES = 3


def outages_of(
    operations: Sequence[ClientOperation],
    end_us: int,
    threshold_us: int | None,
    faults: Sequence[FaultTimes],
    tenures: Iterable[Leadership],
) -> Unavailability:
    """Return a run's outages. With ``threshold_us``, every longer gap is one, and no other."""
    fault_us, ends_us = first_fault_us(faults), fault_ends_us(faults)
    by_length = find_outages(
        operations, end_us, threshold_us, first_fault_us=fault_us, fault_ends_us=ends_us
    )
    if threshold_us is not None or not any(operation.kind == "ok" for operation in operations):
        return by_length
    causes = _Causes(
        fault_starts_us=sorted(fault.began_us for fault in faults if fault.acted),
        fault_ends_us=ends_us,
        elections_us=sorted(tenure.from_us for tenure in tenures),
    )
    undisturbed = _undisturbed_requests(operations, faults, causes)
    phases = find_slow_phases(undisturbed, by_length.threshold_us, sorted(chain(*causes)))
    search = _OutageSearch(operations, end_us, by_length.threshold_us, causes, phases)
    windows = tuple(search.outages())
    return replace(
        by_length,
        windows=windows,
        idle_us=idle_times_us(operations, end_us, windows),
        slow_requests=tuple(filter(search.is_slow_by_its_phase, undisturbed)),
    )


def count_in_flight(
    operations: Sequence[ClientOperation], end_us: int, outages: Unavailability
) -> int:
    """Count the requests that are open only because the run ended.

    The others wait in an outage: that of the service, or that of their client. Otherwise a client
    that is cut off for good, and has no timeout, would leave the share of successes at 100 %. A
    request that waits for a retry is not stuck, so it must have outlasted every successful one.
    """
    latencies_us = (one.latency_us or 0 for one in operations if one.kind == "ok")
    limit_us = max(outages.threshold_us, max(latencies_us, default=0))
    last_outage_us = outages.windows[-1].to_us if outages.windows else -1
    return sum(
        operation.kind == "open"
        and operation.crash_us is None
        and last_outage_us < operation.invoked_us
        and end_us - operation.invoked_us <= limit_us
        for operation in operations
    )


def _has_any(times_us: Sequence[int], after_us: int, until_us: int) -> bool:
    """Return whether any of the sorted ``times_us`` lies in ``(after_us, until_us]``."""
    return bisect_right(times_us, after_us) < bisect_right(times_us, until_us)


class _Causes(NamedTuple):
    """The times, each in order, at which faults that acted began and ended, and leaders won."""

    fault_starts_us: Sequence[int]
    fault_ends_us: Sequence[int]
    elections_us: Sequence[int]

    def has_any(self, after_us: int, until_us: int) -> bool:
        return any(_has_any(times_us, after_us, until_us) for times_us in self)

    def has_repair(self, after_us: int, until_us: int) -> bool:
        repair_times = self.fault_ends_us, self.elections_us
        return any(_has_any(times_us, after_us, until_us) for times_us in repair_times)

    def next_election_us(self, after_us: int) -> float:
        """Return the time of the first election after ``after_us``, or infinity."""
        index = bisect_right(self.elections_us, after_us)
        return self.elections_us[index] if index < len(self.elections_us) else inf


def _undisturbed_requests(
    operations: Iterable[ClientOperation], faults: Iterable[FaultTimes], causes: _Causes
) -> list[ClientOperation]:
    """Return the successful requests that show the service's own pace, in the order of sending.

    A fault that strikes a working service must not set that pace, or a long slowdown would be less
    of an outage than a short one. A leader that is elected during the fault has a pace of its own.
    """
    served = [request for request in operations if request.kind == "ok"]
    ready_us = min(request.end_us(0) for request in served)
    starts_us: list[int] = []
    ends_us: list[float] = []
    for fault in faults:
        if fault.acted and fault.began_us >= ready_us:
            ended_us = inf if fault.ended_us is None else fault.ended_us
            starts_us.append(fault.began_us)
            ends_us.append(min(ended_us, causes.next_election_us(fault.began_us)))
    starts_us.sort()
    ends_us.sort()

    def is_undisturbed(request: ClientOperation) -> bool:
        sent_us = request.invoked_us
        is_in_fault = bisect_right(starts_us, sent_us) > bisect_right(ends_us, sent_us)
        return not is_in_fault and not causes.has_any(sent_us, request.end_us(0))

    return sorted(filter(is_undisturbed, served), key=lambda request: request.invoked_us)


class _Latency(NamedTuple):
    """How long the requests of one type take when nothing happens to them."""

    median_us: float
    slow_us: float


class _Baseline(NamedTuple):
    """The threshold and the ordinary latencies by type, of a run or of one of its slow phases."""

    threshold_us: int
    latencies: dict[str, _Latency]


def _ordinary_latencies(
    served: Sequence[ClientOperation], threshold_us: int, causes: _Causes
) -> dict[str, _Latency]:
    """Return the latencies of each type, from before the first fault if there are enough samples.

    ``served`` is in the order of completion. Requests that waited for start-up, met a cause or
    exceeded the threshold are left out, or the outages would hide each other.
    """
    ready_us = served[0].end_us(0)
    fault_us = min(causes.fault_starts_us, default=inf)
    ordinary: dict[str, list[int]] = {}
    calm: dict[str, list[int]] = {}
    for request in served:
        sent_us, done_us = request.invoked_us, request.end_us(0)
        is_delayed = done_us - sent_us > threshold_us or causes.has_any(sent_us, done_us)
        if sent_us >= ready_us and not is_delayed:
            ordinary.setdefault(request.name, []).append(done_us - sent_us)
            if done_us < fault_us:
                calm.setdefault(request.name, []).append(done_us - sent_us)
    samples = ordinary | {name: one for name, one in calm.items() if len(one) >= _MIN_CALM_SAMPLES}
    return {
        name: _Latency(median_low(latencies_us), percentile(latencies_us, _SLOW_PERCENTILE) or 0)
        for name, latencies_us in samples.items()
    }


class _OutageSearch:
    """Examines the gaps of a run in which some request succeeded."""

    def __init__(
        self,
        operations: Sequence[ClientOperation],
        end_us: int,
        threshold_us: int,
        causes: _Causes,
        phases: Iterable[Phase],
    ) -> None:
        self._end_us = end_us
        self._threshold_us = threshold_us
        self._causes = causes
        self._sent = sorted(operations, key=lambda request: request.invoked_us)
        self._sent_us = [request.invoked_us for request in self._sent]
        self._by_client: dict[str, list[ClientOperation]] = {}
        for request in self._sent:
            self._by_client.setdefault(request.client, []).append(request)
        successes = (request for request in self._sent if request.kind == "ok")
        self._served = sorted(successes, key=lambda request: request.end_us(0))
        latencies = _ordinary_latencies(self._served, threshold_us, causes)
        self._run_baseline = _Baseline(threshold_us, latencies)
        self._phase_baselines = {phase: self._measure(phase) for phase in phases}

    def _measure(self, phase: Phase) -> _Baseline:
        first = bisect_right(self._sent_us, phase.after_us)
        last = bisect_left(self._sent_us, phase.before_us)
        successes = (request for request in self._sent[first:last] if request.kind == "ok")
        served = sorted(successes, key=lambda request: request.end_us(0))
        latencies = _ordinary_latencies(served, phase.threshold_us, self._causes)
        return _Baseline(phase.threshold_us, latencies)

    def _baseline(self, request: ClientOperation) -> _Baseline:
        """Return the baseline of the slowest phase in which a request was sent, or the run's."""
        for phase, baseline in self._phase_baselines.items():
            if phase.after_us < request.invoked_us < phase.before_us:
                return baseline
        return self._run_baseline

    def is_slow_by_its_phase(self, request: ClientOperation) -> bool:
        """Return whether a request exceeds the run's threshold, but not that of its phase."""
        wait_us = self._wait_us(request)
        return self._threshold_us < wait_us <= self._baseline(request).threshold_us

    def outages(self) -> Iterator[Gap]:
        """Yield the outages. Each begins with its first request that nothing has overtaken."""
        n_served = 0
        proven_us = -1  # when the latest of the requests that have succeeded was sent
        recovered_us = -1  # when start-up or the previous outage ended
        for gap in gaps_between_successes(self._sent, self._end_us):
            while n_served < len(self._served) and self._served[n_served].end_us(0) <= gap.from_us:
                proven_us = max(proven_us, self._served[n_served].invoked_us)
                n_served += 1
            if n_served:
                recovered_us = max(recovered_us, self._served[0].end_us(0))
            # Under load nearly all gaps are like this, and their requests need not be examined.
            is_short = gap.length_us <= self._threshold_us
            if is_short and not self._causes.has_any(proven_us, gap.to_us):
                continue
            new_us = max(proven_us, recovered_us)  # earlier requests and faults are accounted for
            witnesses = list(self._pending(gap, new_us))
            if not witnesses:
                continue
            first = next(self._pending(gap, proven_us))
            gap = gap._replace(from_us=max(gap.from_us, first.invoked_us))
            if self._is_outage(gap, witnesses, new_us, n_served):
                recovered_us = gap.to_us
                yield gap

    def _pending(self, gap: Gap, since_us: int) -> Iterator[ClientOperation]:
        """Yield the requests that are pending in a gap, and were sent at or after ``since_us``."""
        first, last = bisect_left(self._sent_us, since_us), bisect_left(self._sent_us, gap.to_us)
        for position in range(first, last):
            request = self._sent[position]
            if request.invoked_us >= gap.from_us or request.end_us(self._end_us) > gap.from_us:
                yield request

    def _is_outage(
        self, gap: Gap, witnesses: Sequence[ClientOperation], new_us: int, n_served: int
    ) -> bool:
        later = self._served[n_served : n_served + _LATER_SAMPLES + 1]  # the first ends the gap
        if not n_served:
            affected = self._delayed_in_start_up(gap, witnesses, later)
            return bool(affected) and not self._is_partial(gap, affected, later[0], new_us)
        if any(self._waits_through_election(request, gap) for request in witnesses):
            return True
        last_success_us = self._served[n_served - 1].end_us(0)

        def follows_cause(request: ClientOperation) -> bool:
            until_us = min(gap.to_us, request.end_us(self._end_us))
            # A request that was under way when a fault began may still have succeeded.
            if _has_any(self._causes.fault_starts_us, new_us, until_us):
                return True
            # A client that was failing already, as in a minority, does not fail because of a heal.
            was_served = self._was_served(request.client, new_us)
            return was_served and self._causes.has_repair(last_success_us, until_us)

        affected = self._delayed(gap, [*filter(follows_cause, witnesses)], later)
        affected = affected or self._stalled(gap, witnesses)
        if not affected:
            return False
        return not later or not self._is_partial(gap, affected, later[0], new_us)

    def _delayed_in_start_up(
        self, gap: Gap, witnesses: Sequence[ClientOperation], later: Sequence[ClientOperation]
    ) -> list[ClientOperation]:
        """Return the witnesses that a fault has kept waiting for the run's first success."""
        starts_us, ends_us, elections_us = self._causes
        if _has_any(ends_us, -1, gap.to_us):
            return self._delayed(gap, witnesses, later)
        # They would have waited for the first election with no fault, too.
        if bisect_right(elections_us, gap.to_us) == 1 and elections_us[0] > gap.from_us:
            return []
        if _has_any(starts_us, 0, gap.to_us):
            return self._delayed(gap, witnesses, later)
        # A fault that is there from the start, such as a link's loss, explains no single delay.
        return self._stalled(gap, witnesses) if 0 in starts_us else []

    def _wait_us(self, request: ClientOperation) -> int:
        return request.end_us(self._end_us) - request.invoked_us

    def _fails_in(self, request: ClientOperation, gap: Gap) -> bool:
        is_unfinished = request.kind == "open" and request.crash_us is None
        has_failed = request.kind != "ok" and not is_unfinished
        return has_failed and request.end_us(self._end_us) <= gap.to_us

    def _waits_through_election(self, request: ClientOperation, gap: Gap) -> bool:
        from_us = max(gap.from_us, request.invoked_us)
        to_us = min(gap.to_us, request.end_us(self._end_us))
        if not _has_any(self._causes.elections_us, from_us, to_us):
            return False
        # A request that needs no leader, or that of another group, takes no longer than usual.
        latency = self._baseline(request).latencies.get(request.name)
        return latency is None or self._wait_us(request) > latency.median_us

    def _delay_limit_us(self, request: ClientOperation) -> float:
        """Return how long a request may take before it counts as delayed."""
        threshold_us, latencies = self._baseline(request)
        latency = latencies.get(request.name)
        if latency is None:
            return threshold_us
        return min(threshold_us, _DELAY_FACTOR * latency.slow_us)

    def _delayed(
        self, gap: Gap, witnesses: Sequence[ClientOperation], later: Sequence[ClientOperation]
    ) -> list[ClientOperation]:
        """Return the witnesses that failed, or took clearly longer than those before and after."""
        # If a fault slows down all requests, then the first of them has met no outage either.
        later_us = [self._wait_us(one) for one in later if one.invoked_us >= gap.to_us]
        slowed_us = min(self._threshold_us, _DELAY_FACTOR * min(later_us, default=0))
        return [
            request
            for request in witnesses
            if self._fails_in(request, gap)
            or min(self._wait_us(request), gap.length_us)
            > max(self._delay_limit_us(request), slowed_us)
        ]

    def _stalled(self, gap: Gap, witnesses: Sequence[ClientOperation]) -> list[ClientOperation]:
        """Return the witnesses that show an outage even without a fault or an election."""
        # After the last request was sent, one lost message would look like an outage.
        if gap.length_us <= self._threshold_us or gap.from_us > self._sent_us[-1]:
            return []
        slow = [request for request in witnesses if self._is_stalled(request, gap)]
        # A quick failure or two are routine where transactions abort.
        failed = [request for request in witnesses if self._fails_in(request, gap)]
        if len(failed) >= _MIN_STALL_FAILURES:
            return [*slow, *failed]
        if len(slow) != 1:
            return slow
        # On links with a heavy tail, a single request is often slow by chance.
        threshold_us, latencies = self._baseline(slow[0])
        latency = latencies.get(slow[0].name)
        limit_us = OUTAGE_LATENCY_FACTOR * latency.slow_us if latency else 0
        return slow if self._wait_us(slow[0]) > max(limit_us, threshold_us) else []

    def _is_stalled(self, request: ClientOperation, gap: Gap) -> bool:
        threshold_us = self._baseline(request).threshold_us
        is_long = gap.length_us > threshold_us and 2 * self._wait_us(request) > threshold_us
        return is_long and gap.to_us - request.invoked_us > self._delay_limit_us(request)

    def _is_partial(
        self,
        gap: Gap,
        affected: Sequence[ClientOperation],
        success: ClientOperation,
        new_us: int,
    ) -> bool:
        """Return whether the ``success`` that ends a gap shows that other clients were served.

        If it was prompt although nothing had been repaired, then the gap is merely the time in
        which its client had no request. But we do not see every repair, such as a failover in a
        program. So a long gap is an outage anyway if it affects several clients that were served
        until then.
        """
        is_prompt = self._wait_us(success) <= self._delay_limit_us(success)
        affected_us = max(gap.from_us, min(request.invoked_us for request in affected))
        has_repair = self._causes.has_repair(affected_us, gap.to_us)
        clients = {request.client for request in affected}
        if success.client in clients or has_repair or not is_prompt:
            return False
        n_new = sum(self._was_served(client, new_us) for client in clients)
        return gap.length_us <= self._baseline(success).threshold_us or n_new <= 1

    def _was_served(self, client: str, before_us: int) -> bool:
        """Return whether the last request that a client sent before a time, if any, succeeded."""
        requests = self._by_client[client]
        n_sent = bisect_left(requests, before_us, key=lambda request: request.invoked_us)
        return not n_sent or requests[n_sent - 1].kind == "ok"
