"""Time buckets that keep future events out of the engine's heap in large clusters.

A small heap is faster, mainly due to fewer CPU cache misses. The heap therefore holds only entries
due before `TimeBuckets.edge`, and is refilled one bucket at a time.
"""

from __future__ import annotations

from collections.abc import Callable
from heapq import heappop, heappush
from itertools import chain
from math import inf
from typing import Any, ClassVar

Entry = tuple[Any, int, Callable[[Any], object], Any]
"""An event queue entry: (time, ordering key, callback, argument)."""
NEVER = 1 << 62
ENTRIES_PER_BUCKET = 50  # target number of entries per bucket
MIN_BUCKET_US = 256  # minimum bucket width, since many entries may be due at one instant


class Alarm:
    """A one-shot timer that can be postponed or cancelled without touching the heap.

    ``due`` is the time at which the alarm should fire, or negative if it is cancelled. ``entry_at``
    is the time of its existing event queue entry. If the alarm has been postponed (``moved``) when
    that entry comes up, it is requeued with its current ``due`` and tie-breaking ``key``.
    """

    __slots__ = ("due", "entry_at", "key", "moved")
    due: int
    key: int
    entry_at: int
    moved: bool
    ring: ClassVar[Any]
    """The static callback that receives the alarm when its queue entry is processed."""


class _Buckets(dict[int, tuple[list[Entry], list[Alarm]]]):
    """Maps a bucket number to the entries and alarms that are due in that bucket."""

    def __init__(self) -> None:
        super().__init__()
        self.numbers: list[int] = []  # a heap

    def __missing__(self, number: int) -> tuple[list[Entry], list[Alarm]]:
        bucket: tuple[list[Entry], list[Alarm]] = ([], [])
        self[number] = bucket
        heappush(self.numbers, number)
        return bucket


class TimeBuckets:
    """Holds future events and alarms outside the event heap, grouped into buckets by due time.

    Events due at or after the time ``edge`` go into buckets; setting ``edge`` to ``NEVER`` disables
    bucketing.

    ``width`` is the bucket width in µs, ``count`` the number of items in all buckets, and
    ``withdrawn`` the number of alarms cancelled before they reached the heap.
    """

    __slots__ = ("count", "edge", "slices", "width", "withdrawn")

    def __init__(self) -> None:
        self.edge: int = NEVER
        self.width = 1
        self.slices = _Buckets()  # bucket n holds what is due from n * width on
        self.count = self.withdrawn = 0

    def start_bucketing(self, now: int, entries: list[Entry]) -> None:
        """Start storing future events in time buckets instead of the event heap.

        ``entries`` is the heap, which must be sorted. Events due after the current bucket are moved
        from the heap into buckets. The time span of a bucket is derived from the events' median due
        time, so that a few distant events do not inflate it.
        """
        half = len(entries) // 2
        self.width = MIN_BUCKET_US
        median_due = entries[half][0]
        if median_due < NEVER:  # SimPy's time-outs may be infinite
            self.width = max(MIN_BUCKET_US, int((median_due - now) * ENTRIES_PER_BUCKET) // half)
        self.edge = (now // self.width + 1) * self.width
        n_before_edge = sum(entry[0] < self.edge for entry in entries)
        n_finite = sum(entry[0] < NEVER for entry in entries)
        for entry in entries[n_before_edge:n_finite]:
            self.add(entry)
        del entries[n_before_edge:n_finite]

    def add(self, entry: Entry) -> None:
        """Store an event queue entry in the bucket for its due time.

        The entry must not be due before ``self.edge``, the time at which the buckets begin.
        """
        # Entries and buckets are plain tuples, since this runs for every event. entry[0] is the due
        # time, and a bucket is (entries, alarms).
        self.slices[entry[0] // self.width][0].append(entry)
        self.count += 1

    def pop_earliest_bucket(self, end_us: int) -> list[Entry]:
        """Remove the earliest non-empty time bucket and return its events.

        Return [] if no such bucket starts by ``end_us``. This also advances ``self.edge``, the time
        at which the remaining buckets begin.
        """
        number = end_us // self.width
        numbers = self.slices.numbers
        is_due = bool(numbers) and numbers[0] <= number
        if is_due:
            number = heappop(numbers)
        self.edge = max(self.edge, (number + 1) * self.width)
        return self._pop_bucket(number) if is_due else []

    def stop_bucketing_and_drain(self) -> list[Entry]:
        """Disable bucketing and return all bucketed entries."""
        self.edge = NEVER
        entries = [entry for number in list(self.slices) for entry in self._pop_bucket(number)]
        self.slices = _Buckets()
        return entries

    def earliest_time(self) -> float:
        """Return the earliest due time in any bucket, or infinity if all are empty."""
        earliest = inf
        for number in sorted(self.slices.numbers):
            if earliest < number * self.width:
                break
            entries, alarms = self.slices[number]
            entry_times = (entry[0] for entry in entries)
            alarm_times = (alarm.due for alarm in alarms if alarm.due >= 0)
            earliest = min(chain([earliest], entry_times, alarm_times))
        return earliest

    def _pop_bucket(self, number: int) -> list[Entry]:
        """Remove a bucket and return its entries, moving postponed alarms to later buckets."""
        entries, alarms = self.slices.pop(number)
        self.count -= len(entries) + len(alarms)
        for alarm in alarms:
            alarm.moved, alarm.entry_at = False, alarm.due
            due = alarm.due
            if due < 0:
                self.withdrawn += 1
            elif due < self.edge:
                entries.append((due, alarm.key, alarm.ring, alarm))
            else:
                self.slices[due // self.width][1].append(alarm)
                self.count += 1
        return entries
