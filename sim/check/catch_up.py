"""Finds the followers of a watched Raft that stay behind a leader without advancing.

Suppose that a leader ignores refusals. After a partition, n2 has committed 1 entry and the leader
20, and n2 never gets another. No two logs conflict, and the other nodes keep committing, so only a
deadline shows the bug. The time for which n2 neither advances nor is level is a *stall*.

A follower advances when it commits more than it has since its boot. It also advances when it
receives an entry that the leader had committed when it fell behind, because some programs commit
only once they have the whole backlog. Later entries do not count, or a follower that stores every
entry and commits none would always advance.

Each leader's term is measured separately, because a new leader must first find out again where each
follower's log ends.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from splitbrain.sim.check.commit_progress import CommitHistory
from splitbrain.sim.check.node_stops import DOWN, NodeStop
from splitbrain.sim.check.result import Obligation
from splitbrain.sim.check.watched_logs import Reading, first_changed_index

CATCH_UP = Obligation(
    "followers-catch-up",
    "followers of a lasting leader",
    "no leader with a committed entry lasted for the bound after the last fault",
    kind="a follower does not catch up",
    text="after the last fault, a follower that is behind its leader advances within the bound",
    liveness=True,
    anomaly=True,
    standalone=True,
)


class Stall(NamedTuple):
    """A period in which a follower was behind a leader, and did not advance.

    Attributes:
        follower: The follower's reading at its last advance, or at the start of the period.
        leader: The leader's first reading of its term.
        leader_commits: The leader's commit index over that term.
        is_final: Whether the period lasted for as long as the run could be read.
    """

    follower: Reading
    leader: Reading
    leader_commits: CommitHistory
    from_us: int
    until_us: int
    is_final: bool

    @property
    def duration_us(self) -> int:
        """The length of the period."""
        return self.until_us - self.from_us


class CatchUp(NamedTuple):
    """How the followers kept up with their leaders after the last fault.

    Attributes:
        stalls: All stalls, however short.
        followed_us: For each follower and each leader that it could reach, how long the follower
            could have stalled: the time for which that leader had a committed entry.
    """

    stalls: list[Stall]
    followed_us: list[int]


class Following(NamedTuple):
    """A follower under the leader of one term."""

    leader: str
    term: int
    follower: str


class _Step(NamedTuple):
    """A reading, and the lowest index at which it has an entry that the node has never held."""

    reading: Reading
    first_new_index: int | None


class _Advance(NamedTuple):
    """A follower's reading, and the most entries that it has had committed."""

    reading: Reading
    n_committed: int


@dataclass
class _Tenure:
    """A period in which one incarnation of a node led one term, or did not lead at all."""

    steps: list[_Step]
    until_us: int
    is_final: bool = False
    commits: CommitHistory = field(default_factory=CommitHistory)

    @property
    def first(self) -> Reading:
        return self.steps[0].reading


def measure_catch_up(
    readings: Iterable[Reading],
    *,
    stable_us: int,
    read_until_us: Mapping[str, int],
    stops: Sequence[NodeStop],
    are_connected: Callable[[str, str], bool],
    joined_us: Mapping[Following, int | None] | None = None,
) -> CatchUp:
    """Compare each follower with each leader of its time.

    Args:
        readings: The readings of all nodes, in the order in which they were taken.
        stable_us: The end of the last fault.
        read_until_us: For each node, the time until which its readings are complete.
        stops: The periods in which nodes were down.
        are_connected: Whether two nodes can exchange messages once the faults are over.
        joined_us: When a follower became a member, if not before the term, or None if it is none.
    """
    tenures = [
        tenure
        for incarnation in _split_at_boots(readings)
        for tenure in _split_by_role(incarnation, read_until_us, stops)
        if tenure.until_us > stable_us
    ]
    leaders = [tenure for tenure in tenures if tenure.first.has_leader_role]
    followers = [tenure for tenure in tenures if not tenure.first.has_leader_role]
    found = CatchUp(stalls=[], followed_us=[])
    for leader in leaders:
        first_commit_us = leader.commits.reached_us(1)
        if first_commit_us is None:
            continue
        for follower in followers:
            following = Following(leader.first.node, leader.first.term, follower.first.node)
            member_us = joined_us.get(following, 0) if joined_us else 0
            if member_us is None:
                continue
            from_us = max(stable_us, first_commit_us, follower.first.at_us, member_us)
            until_us = min(leader.until_us, follower.until_us)
            if from_us < until_us and are_connected(leader.first.node, follower.first.node):
                found.followed_us.append(until_us - from_us)
                found.stalls.extend(_find_stalls(follower, leader, from_us, until_us))
    return found


def _split_at_boots(readings: Iterable[Reading]) -> list[list[_Step]]:
    """Return the steps of each incarnation."""
    incarnations: list[list[_Step]] = []
    current: dict[str, list[_Step]] = {}
    held: dict[str, set[tuple[int, int]]] = {}  # by node: the index and term of each entry
    for reading in readings:
        node = reading.node
        if reading.is_after_boot or node not in current:
            current[node] = []
            held[node] = set()
            incarnations.append(current[node])
        before = current[node][-1].reading if current[node] else None
        changed = range(first_changed_index(before, reading), reading.log.last_index + 1)
        entries = {(index, reading.log[index].term) for index in changed}
        first_new_index = min((index for index, _ in entries - held[node]), default=None)
        held[node] |= entries
        current[node].append(_Step(reading, first_new_index))
    return incarnations


def _split_by_role(
    incarnation: Sequence[_Step], read_until_us: Mapping[str, int], stops: Sequence[NodeStop]
) -> list[_Tenure]:
    boot = incarnation[0].reading
    crash_us = _find_next_crash_us(boot, stops)
    end_us = read_until_us[boot.node] if crash_us is None else crash_us
    tenures: list[_Tenure] = []
    for step in incarnation:
        reading = step.reading
        if not tenures:
            tenures.append(_Tenure([], end_us))
        elif _led_term(reading) != _led_term(tenures[-1].first):
            tenures[-1].until_us = reading.earliest_us
            tenures.append(_Tenure([], end_us))
        tenures[-1].steps.append(step)
        tenures[-1].commits.add(reading.at_us, reading.n_committed)
    tenures[-1].is_final = crash_us is None
    return tenures


def _find_next_crash_us(boot: Reading, stops: Sequence[NodeStop]) -> int | None:
    for stop in stops:
        is_ahead = stop.until_us is None or stop.until_us > boot.at_us
        if stop.node == boot.node and stop.kind in DOWN and is_ahead:
            return stop.from_us
    return None


def _led_term(reading: Reading) -> int | None:
    return reading.term if reading.has_leader_role else None


def _find_stalls(
    follower: _Tenure, leader: _Tenure, from_us: int, until_us: int
) -> Iterator[Stall]:
    """Yield the stalls of a follower within a period in which both nodes kept their roles."""
    advances = list(_find_advances(follower, leader, from_us, until_us))
    ends_us = [advance.reading.earliest_us for advance in advances[1:]]
    for advance, end_us in zip(advances, [*ends_us, until_us], strict=True):
        behind_us = leader.commits.reached_us(advance.n_committed + 1)
        if behind_us is None:
            return
        start_us = max(from_us, behind_us, advance.reading.at_us)
        if start_us < end_us:
            is_final = advance is advances[-1] and follower.is_final and leader.is_final
            yield Stall(advance.reading, leader.first, leader.commits, start_us, end_us, is_final)


def _find_advances(
    follower: _Tenure, leader: _Tenure, from_us: int, until_us: int
) -> Iterator[_Advance]:
    """Yield a follower's state at the start of a period, and after each advance within it."""
    n_earlier = bisect_right(follower.steps, from_us, key=lambda step: step.reading.at_us)
    committed = follower.commits.index_at(from_us)
    committed_us = from_us
    yield _Advance(follower.steps[n_earlier - 1].reading, committed)
    for position in range(n_earlier, len(follower.steps)):
        reading, first_new_index = follower.steps[position]
        if reading.earliest_us >= until_us:
            return
        behind_us = leader.commits.reached_us(committed + 1) or 0
        backlog_end = leader.commits.index_at(max(behind_us, committed_us))
        if reading.n_committed > committed:
            committed = reading.n_committed
            committed_us = reading.at_us
            yield _Advance(reading, committed)
        elif first_new_index is not None and first_new_index <= backlog_end:
            yield _Advance(reading, committed)
