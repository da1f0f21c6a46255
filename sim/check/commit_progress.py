"""How commit indexes rose over a run, and so since when a node has been behind.

The check ``raft-logs`` and the timeline both date a lag by `CommitHistory.reached_us`. They differ
in their thresholds: the check counts any lag, and the timeline only one that is worth a line.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from statistics import median

_USUAL_DELAYS = 10  # a lag is long if it lasts this many times the usual delay of a commit


class CommitHistory:
    """The highest commit index of a leader or of a group, over time."""

    def __init__(self) -> None:
        self._indexes = [0]
        self._times_us = [0]

    def add(self, at_us: int, index: int) -> None:
        """Note a commit index. Calls must be in the order of time."""
        if index > self._indexes[-1]:
            self._indexes.append(index)
            self._times_us.append(at_us)

    def reached_us(self, index: int) -> int | None:
        """Return when an index was first committed, or None if it never was."""
        position = bisect_left(self._indexes, index)
        return self._times_us[position] if position < len(self._indexes) else None

    def index_at(self, at_us: int) -> int:
        """Return the highest index that was committed by a time."""
        return self._indexes[bisect_right(self._times_us, at_us) - 1]


class CommitProgress:
    """How the nodes of one group have committed their log.

    Attributes:
        history: The highest commit index of any of the nodes.
        final_index: Each node's last commit index.
    """

    def __init__(self) -> None:
        self.history = CommitHistory()
        self.final_index: dict[str, int] = {}
        self._delays_us: list[int] = []  # from the first commit of an index to each later one

    def add(self, at_us: int, node: str, index: int) -> None:
        """Note a node's commit index. Calls must be in the order of time."""
        if index == self.final_index.get(node):
            return
        self.final_index[node] = index
        first_us = self.history.reached_us(index)
        if first_us is None:
            self.history.add(at_us, index)
        elif index > 0:
            self._delays_us.append(at_us - first_us)

    def long_lag_us(self) -> float:
        """Return the duration above which a lag is too long to be the usual delay of a commit."""
        return _USUAL_DELAYS * median(self._delays_us or [0])
