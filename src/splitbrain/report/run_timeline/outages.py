"""The periods in which no request succeeded: at all, of one type, or at one client.

An outage of the whole service is a window of the metric ``operations``, with the same length. A
*partial* outage is a series of failures during which later requests of others succeeded.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import accumulate
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.report.number_format import duration
from splitbrain.report.run_timeline.facts import (
    Fact,
    first_fitting,
    format_lengths,
    format_nodes,
    group_by,
    nodes_of,
)
from splitbrain.report.run_timeline.operations import (
    MAX_DETAILED_OPERATIONS,
    format_call,
    is_administrative,
)
from splitbrain.sim.check.availability import (
    ClientOperation,
    Gap,
    Unavailability,
    discount_client_pauses,
    find_outages,
    first_fault_us,
    to_client_operations,
)

if TYPE_CHECKING:
    from splitbrain.report.run_timeline.record import RunRecord

_MAX_NAMED_CLIENTS = 3
_MIN_LASTING_FAILURES = 3


class _Extent(NamedTuple):
    """When an outage began. ``failures`` is a count only if the client idled between failures."""

    from_us: int
    failures: int | None = None
    is_mostly_idle: bool = False


def read_outages(record: RunRecord) -> Unavailability:
    """Return the outages of a run, as the metric ``operations`` measures them."""
    return _outages(record, _requests(record)[1])


def _requests(record: RunRecord) -> tuple[list[object], list[ClientOperation]]:
    """Return the calls that count toward availability, and their operations."""
    requests = [one for one in record.history if not is_administrative(one)]
    requests = discount_client_pauses(requests, record.lifecycle, {*record.nodes})
    return [one.call for one in requests], to_client_operations(requests, record.lifecycle)


def _outages(record: RunRecord, operations: Sequence[ClientOperation]) -> Unavailability:
    threshold_us, fault_us = record.unavailable_after_us, first_fault_us(record.faults)
    return find_outages(operations, record.end_us, threshold_us, first_fault_us=fault_us)


def outage_facts(
    record: RunRecord, fault_times: Sequence[int], has_aborts: bool, is_detailed: bool
) -> Iterator[Fact]:
    """Yield the partial outages, and those of the whole service.

    If the protocol ``has_aborts``, failures amid successes are routine, and are no outage.
    """
    calls, operations = _requests(record)
    if is_detailed and len(operations) <= MAX_DETAILED_OPERATIONS:
        return  # each operation has its own line
    found = _Outages(record, operations, fault_times)
    if any(one.kind != "ok" for one in operations) and not has_aborts:
        named = zip(calls, operations, strict=True)
        for name, pairs in group_by(named, lambda pair: format_call(pair[0])[0]).items():
            yield from found.partial([one for _, one in pairs], name)
        for client, own in group_by(operations, lambda one: one.client).items():
            yield from found.partial(own, "request", client)
    yield from found.total()


class _Outages:
    """The outages of one run. A failure belongs to the first partial outage that claims it."""

    def __init__(
        self, record: RunRecord, operations: Sequence[ClientOperation], fault_times: Sequence[int]
    ) -> None:
        self._operations, self._fault_times, self._end_us = operations, fault_times, record.end_us
        # The check `recovers` may extend a run with a light load, whose gaps are not outages.
        self._load_end_us = record.untraced.extended_us or record.end_us + 1
        self._whole = _outages(record, operations)
        self._successes = sorted(
            (one.invoked_us, one.completed_us or 0) for one in operations if one.kind == "ok"
        )
        self._claimed: set[ClientOperation] = set()

    def _gaps(self, own: Sequence[ClientOperation]) -> list[Gap]:
        """Return the outages among some operations, without the failures that are claimed."""
        rest = [one for one in own if one not in self._claimed]
        gaps = find_outages(rest, self._end_us, self._whole.threshold_us).windows
        return [gap for gap in gaps if gap.from_us < self._load_end_us]

    def _is_overtaken(self, from_us: int, to_us: int) -> bool:
        """Return whether at least two requests began and succeeded within a period.

        The successes of earlier requests do not count: behind a backlog, everyone waits in turn.
        """
        first, last = (bisect_left(self._successes, (at + 1,)) for at in (from_us, to_us))
        served = (n for n in range(first, last) if self._successes[n][1] < to_us)
        return next(served, None) is not None and next(served, None) is not None

    def partial(self, own: Sequence[ClientOperation], name: str, *client: str) -> Iterator[Fact]:
        """Yield the periods in which the requests of one type, or of a client, kept failing."""
        starts = [one.invoked_us for one in own]
        last_ok_us = max((one.completed_us or 0 for one in own if one.kind == "ok"), default=-1)
        for gap in self._gaps(own):
            asked = own[bisect_left(starts, gap.from_us) : bisect_right(starts, gap.to_us)]
            asked = [one for one in asked if one not in self._claimed]
            failed = [one for one in asked if one.kind != "ok"]
            is_lasting = gap.to_us > last_ok_us and len(failed) >= _MIN_LASTING_FAILURES
            if not failed or not (client or is_lasting):
                continue
            last_us = min(gap.to_us, max(one.end_us(self._end_us) for one in failed))
            if not self._is_overtaken(failed[0].invoked_us, last_us):
                continue
            fact = Fact(gap.from_us, "outage", _describe_partial, client, name, is_period=True)
            count = None
            if not (is_lasting or last_us == self._end_us):
                fact.until_us, count = self._extent(gap, asked, failed, last_us)
                if fact.until_us - gap.from_us <= self._whole.threshold_us:
                    continue
            self._claimed.update(failed)
            yield self._after_fault(fact, gap, _Extent(gap.from_us, count))

    def _extent(
        self,
        gap: Gap,
        asked: Sequence[ClientOperation],
        failed: Sequence[ClientOperation],
        last_failure_us: int,
    ) -> tuple[int, int | None]:
        """Return a partial outage's end, and the number of its failures if the client was idle.

        While a client asks nothing, the run does not show whether it would have been served.
        """
        busy_until = [*accumulate((one.end_us(self._end_us) for one in asked), max)]
        resumed = [
            one.invoked_us
            for one, busy_us in zip(asked[1:], busy_until, strict=False)
            if one.invoked_us - busy_us > self._whole.threshold_us
        ]
        if not resumed:
            return gap.to_us, None
        is_continuous = resumed[0] > last_failure_us
        return last_failure_us, None if is_continuous else len(failed)

    def total(self) -> Iterator[Fact]:
        """Yield the metric's windows, except those that only a partial outage accounts for."""
        operations, end_us = self._operations, self._end_us
        served = [completed_us for _, completed_us in self._successes]
        unclaimed = [gap.from_us for gap in self._gaps(operations)]
        gaps = [
            gap
            for gap in self._whole.windows
            if bisect_left(unclaimed, gap.from_us) < bisect_left(unclaimed, gap.to_us)
        ]
        if served and (first_us := min(served)) < min(self._fault_times, default=end_us):
            gaps = [gap for gap in gaps if gap.to_us > first_us]  # not the wait for start-up
        starts, ends = [gap.from_us for gap in gaps], [gap.to_us for gap in gaps]
        waiting: list[dict[str, None]] = [{} for _ in gaps]
        for one in operations:
            first = bisect_left(ends, one.invoked_us)
            for clients in waiting[first : bisect_right(starts, one.end_us(end_us))]:
                clients[one.client] = None
        # If only a few clients asked, the others may have been able to get an answer.
        limit = min(_MAX_NAMED_CLIENTS, len({one.client for one in operations}) - 1)
        last_ok_us = max(served, default=-1)
        idle_us = dict(zip(self._whole.windows, self._whole.idle_us, strict=True))
        for gap, clients in zip(gaps, waiting, strict=True):
            named = (*clients,) if len(clients) <= limit else ()
            fact = Fact(gap.from_us, "outage", _describe_total, named, "request", is_period=True)
            fact.until_us = gap.to_us if gap.to_us <= last_ok_us else None
            is_idle = 2 * idle_us[gap] > gap.length_us
            yield self._after_fault(fact, gap, _Extent(gap.from_us, is_mostly_idle=is_idle))

    def _after_fault(self, fact: Fact, gap: Gap, extent: _Extent) -> Fact:
        """Move an outage to the time of the first fault in its first tenth, if there is one.

        A gap begins at the last success, so the outage would otherwise be listed before its cause.
        """
        soon_us = gap.from_us + ((fact.until_us or gap.to_us) - gap.from_us) // 10
        first, last = (bisect_left(self._fault_times, at) for at in (gap.from_us, soon_us))
        at_us = self._fault_times[first] if first < last else gap.from_us
        return replace(fact, at_us=at_us, data=extent)


def _lengths(facts: Sequence[Fact]) -> str:
    return format_lengths([replace(fact, at_us=fact.data.from_us) for fact in facts])


def _idle(facts: Sequence[Fact]) -> str:
    are_idle = all(fact.until_us is not None and fact.data.is_mostly_idle for fact in facts)
    return ", but mostly none is pending" if are_idle else ""


def _clauses(facts: Sequence[Fact]) -> str:
    clauses = []
    for (name, nodes), same in group_by(facts, lambda f: (f.text, frozenset(f.nodes))).items():
        where = f" at {format_nodes(nodes)}" if nodes else ""
        counted = [fact for fact in same if fact.until_us is not None and fact.data.failures]
        for fact in counted:
            from_us, failures, _ = fact.data
            within = duration((fact.until_us or 0) - from_us)
            clauses.append(f"{failures:,} requests in a row{where} do not succeed, within {within}")
        if periods := [fact for fact in same if fact not in counted]:
            times = f" ({len(periods)} times)" if len(periods) > 1 else ""
            clauses.append(f"no {name}{where} succeeds{_lengths(periods)}{times}{_idle(periods)}")
    return "; ".join(clauses)


def _describe_total(facts: Sequence[Fact]) -> str:
    return first_fitting(_clauses(facts), f"{len(facts)} outages{_lengths(facts)}{_idle(facts)}")


def _describe_partial(facts: Sequence[Fact]) -> str:
    clients = nodes_of(facts)
    are_few = len(clients) <= _MAX_NAMED_CLIENTS
    where = format_nodes(clients) if are_few else f"{len(clients)} clients"
    whose = f" at {where}" if all(fact.nodes for fact in facts) else ""
    return first_fitting(_clauses(facts), f"some requests{whose} do not succeed, while others do")
