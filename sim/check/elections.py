"""Leader election metrics: tenures, leaderless periods and periods with several leaders.

They work for any protocol that emits ``BecameLeader(term)`` and ``SteppedDown(term)``. Leadership
here is a server's own *belief*: a partitioned leader counts as leader until it notices (Ongaro and
Ousterhout, "In Search of an Understandable Consensus Algorithm", extended version, §5.2 and §8), so
simultaneous leaders are not a violation as long as their terms differ.

Times are in µs and intervals are half-open.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Any, NamedTuple

from splitbrain.protocols.contract import field_of, kind_of
from splitbrain.sim.check.stream import STOPS
from splitbrain.sim.check.suspicion_timeline import Span

LeaderEvent = tuple[int, str, str, int]
"""A leadership change: ``(time in µs, node, "BecameLeader" or "SteppedDown", term)``.

The kind may also be ``crash`` or ``leave``, which keeps these in the order of execution.
"""
Lifecycle = tuple[int, str, str]
"""A node lifecycle event: ``(time in µs, node, kind)``, such as ``crash`` or ``leave``."""

BECAME, STEPPED = "BecameLeader", "SteppedDown"
TERM_FIELDS = ("current_term", "term", "ballot", "view")
_GONE = {"crash": "crashed", "leave": "left"}


class Leadership(NamedTuple):
    """The period from ``from_us`` to ``to_us`` in which ``node`` was the leader of ``term``.

    ``ended`` says how the tenure ended: "stepped down", "crashed" or "left". If the node was still
    leader at the end of the run, ``ended`` is "" and ``to_us`` is the run's end time.
    """

    term: int
    node: str
    from_us: int
    to_us: int
    ended: str = ""


@dataclass(frozen=True, slots=True)
class Elections:
    """The leader tenures of a run that ended at ``end_us``, sorted by start time.

    ``final_term`` is the highest term that a server was in at the end, or 0 if that is unknown.
    """

    leaderships: tuple[Leadership, ...]
    end_us: int
    final_term: int = 0

    @property
    def highest_term(self) -> int:
        """The last term that a server reached, whether or not it had a leader."""
        return max([self.final_term, *(one.term for one in self.leaderships)])

    @property
    def leaderless_intervals(self) -> list[Span]:
        """The intervals in which no server considered itself leader."""
        return [span for span, leading in self._constant_leader_intervals() if not leading]

    @property
    def multi_leader_intervals(self) -> list[tuple[Span, tuple[Leadership, ...]]]:
        """The intervals in which several servers considered themselves leader, with their terms."""
        spans: list[tuple[Span, tuple[Leadership, ...]]] = []
        for (start, end), leading in self._constant_leader_intervals():
            if len(leading) < 2:
                continue
            if spans and spans[-1] == ((spans[-1][0][0], start), leading):
                spans[-1] = ((spans[-1][0][0], end), leading)
            else:
                spans.append(((start, end), leading))
        return spans

    @property
    def leaderless_term_count(self) -> int:
        """The number of terms up to `highest_term` in which no leader was elected."""
        terms = {one.term for one in self.leaderships if one.term}  # views begin at 0
        return self.highest_term - len(terms)

    def tenures_during(self, start_us: int, end_us: int | None = None) -> list[Leadership]:
        """Return the leader tenures that overlap the interval from ``start_us`` to ``end_us``.

        Without ``end_us``, return the tenures that include the instant ``start_us``.
        """
        last = start_us if end_us is None else end_us
        return [one for one in self.leaderships if one.from_us <= last and start_us <= one.to_us]

    def to_json(self) -> dict[str, Any]:
        """Return the election metrics as a JSON-serializable dict, with times in µs."""
        spans, several = self.leaderless_intervals, self.multi_leader_intervals
        leaderless = {end: end - start for start, end in spans}
        return {
            "elected": len(self.leaderships),
            "highest_term": self.highest_term,
            "unled_terms": self.leaderless_term_count,
            "leaderless": {
                "total_us": sum(leaderless.values()),
                "longest_us": max(leaderless.values(), default=0),
                "spans": [{"from_us": start, "to_us": end} for start, end in spans],
            },
            "several_leaders": {
                "total_us": sum(end - start for (start, end), _ in several),
                "spans": [
                    {"from_us": start, "to_us": end, "nodes": [one.node for one in leading]}
                    for (start, end), leading in several
                ],
            },
            "leaderships": [
                {**one._asdict(), "leaderless_before_us": leaderless.get(one.from_us, 0)}
                for one in self.leaderships
            ],
        }

    def _constant_leader_intervals(self) -> list[tuple[Span, tuple[Leadership, ...]]]:
        """Split the run into intervals during which the set of leaders is constant."""
        edges = {0, self.end_us}
        for one in self.leaderships:
            edges |= {one.from_us, one.to_us}
        times = sorted(edges)
        return [
            ((a, b), tuple(x for x in self.leaderships if x.from_us <= a and b <= x.to_us))
            for a, b in pairwise(times)
        ]


def term_or_ballot_of(holder: object) -> int:
    """Return the term, ballot number or view of a process or observation, or 0 if it has none."""
    for name in TERM_FIELDS:
        value = field_of(holder, name)
        number = value[0] if isinstance(value, tuple) and value else value
        if type(number) is int:
            return number
    return 0


def extract_leader_events(observations: Iterable[tuple[int, str, Any, int]]) -> list[LeaderEvent]:
    """Extract ``BecameLeader``, ``SteppedDown``, crashes and departures from a run's stream."""
    return [
        (at, node, seen.value if seen in STOPS else kind_of(seen), term_or_ballot_of(seen))
        for at, node, seen, _ in observations
        if kind_of(seen) in (BECAME, STEPPED) or seen in STOPS
    ]


def choose_leader_events(
    observed: list[LeaderEvent], by_role: list[LeaderEvent]
) -> list[LeaderEvent]:
    """Return the more complete of two accounts of a run's leaders, preferring the observed one."""
    emitted = [kind for _, _, kind, _ in observed if kind in (BECAME, STEPPED)]
    changes = sum(kind in (BECAME, STEPPED) for _, _, kind, _ in by_role)
    is_complete = len(set(emitted)) == 2 or (bool(emitted) and changes <= len(emitted))
    return observed if is_complete else by_role


def summarize_elections(
    role_changes: Iterable[LeaderEvent], lifecycle: Iterable[Lifecycle], end_us: int
) -> Elections | None:
    """Summarize a run's leader elections; return None if no server ever became leader.

    ``role_changes`` (leader events) and ``lifecycle`` must be in time order. Crashing or leaving
    ends a leader's tenure; pausing does not.
    """
    led = leader_tenures(list(role_changes), list(lifecycle), end_us)
    return Elections(tuple(led), end_us) if led else None


def leader_tenures(
    role_changes: Sequence[LeaderEvent], lifecycle: Sequence[Lifecycle], end_us: int
) -> list[Leadership]:
    """Return every leader's tenure, sorted by start time."""
    events = [(at, node, kind, term) for at, node, kind, term in role_changes]
    events += [(at, node, what, 0) for at, node, what in lifecycle if what in _GONE]
    done: list[Leadership] = []
    leading: dict[str, tuple[int, int]] = {}  # node → term, since when
    for at, node, kind, term in sorted(events, key=lambda event: event[0]):
        # SteppedDown may carry the leader's own term, the one that deposed it, or none.
        if node in leading and (kind != STEPPED or not 0 < term < leading[node][0]):
            led, since = leading.pop(node)
            done.append(Leadership(led, node, since, at, _GONE.get(kind, "stepped down")))
        if kind == BECAME:
            leading[node] = (term, at)
    done += [Leadership(term, node, since, end_us) for node, (term, since) in leading.items()]
    return sorted(done, key=lambda one: (one.from_us, one.term))
