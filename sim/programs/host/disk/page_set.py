"""The pages of a file that take up space on the disk."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterator

from splitbrain.sim.programs.host.disk.sparse import PAGE_BYTES

_BEYOND_ANY_FILE = 1 << 62


def pages_touching(start: int, end: int) -> range:
    """Return the numbers of the pages that hold any of the bytes from ``start`` up to ``end``."""
    if end <= start:
        return range(0)
    return range(start // PAGE_BYTES, _pages_needed(end))


def pages_within(start: int, end: int) -> range:
    """Return the numbers of the pages that lie wholly between ``start`` and ``end``."""
    return range(_pages_needed(start), end // PAGE_BYTES)


def pages_beyond(size: int) -> range:
    """Return the numbers of the pages that a truncation to ``size`` removes."""
    return pages_within(size, _BEYOND_ANY_FILE)


def _pages_needed(size: int) -> int:
    return (size + PAGE_BYTES - 1) // PAGE_BYTES


class PageSet:
    """A set of page numbers. It stores ranges, because servers reserve gigabytes at once."""

    def __init__(self) -> None:
        # The start and stop of each range, in ascending order. A page is in the set if an odd
        # number of these boundaries are at or below it.
        self._boundaries: list[int] = []

    def __len__(self) -> int:
        return sum(self._boundaries[1::2]) - sum(self._boundaries[::2])

    def add(self, pages: range) -> None:
        """Add some pages."""
        self._assign(pages, is_member=True)

    def remove(self, pages: range) -> None:
        """Remove those of ``pages`` that are in the set."""
        self._assign(pages, is_member=False)

    def _assign(self, pages: range, *, is_member: bool) -> None:
        if not pages:
            return
        first = bisect_left(self._boundaries, pages.start)
        last = bisect_right(self._boundaries, pages.stop)
        is_member_before, is_member_after = first % 2 == 1, last % 2 == 1
        boundaries = []
        if is_member_before != is_member:
            boundaries.append(pages.start)
        if is_member_after != is_member:
            boundaries.append(pages.stop)
        self._boundaries[first:last] = boundaries

    def holes(self, pages: range) -> Iterator[range]:
        """Yield, in ascending order, the ranges of ``pages`` that are not in the set."""
        start = pages.start
        while start < pages.stop:
            index = bisect_right(self._boundaries, start)
            stop = pages.stop
            if index < len(self._boundaries):
                stop = min(stop, self._boundaries[index])
            if index % 2 == 0:
                yield range(start, stop)
            start = stop

    def count_missing(self, pages: range) -> int:
        """Count those of ``pages`` that are not in the set."""
        return sum(hole.stop - hole.start for hole in self.holes(pages))

    def count_present(self, pages: range) -> int:
        """Count those of ``pages`` that are in the set."""
        return max(0, pages.stop - pages.start) - self.count_missing(pages)
