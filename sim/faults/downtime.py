"""Limits how many nodes faults may take down at the same time.

The limit is checked when the nemesis generates a random fault plan, and again when a protocol event
triggers a fault during the run.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import islice

from splitbrain.sim.faults.faults import (
    FAULTS,
    Crash,
    CrashLoop,
    Disk,
    Fault,
    Pause,
    Restart,
    Targets,
    Twin,
)
from splitbrain.sim.faults.nemesis_rng import Domains

ENDINGS: Mapping[type[Fault], type[Fault]] = {
    cls: FAULTS[cls.ended_by] for cls in FAULTS.values() if cls.ended_by
}
"""Maps each open-ended fault type to the fault type that ends it."""

_FOREVER = 1 << 62


class Downtimes:
    """Ensures that at most ``limit`` nodes are crashed, paused or Byzantine at any time.

    The downtimes of one node never overlap. A fault that selects its target at random or by role
    could hit any node, so its downtime may not overlap any other. A role counts as one node,
    because under a limit the nemesis targets only roles held by a single node, such as leader. At
    most ``permanent`` nodes never recover.

    Faults triggered by protocol events are not tracked here, because their start times are not
    known in advance. They are checked with `peak_nodes_down` when they fire.
    """

    def __init__(
        self, nodes: tuple[str, ...], domains: Domains, limit: int, permanent: int | None = None
    ) -> None:
        self.permanent_left = permanent
        self.nodes, self.domains, self.limit = nodes, domains, limit
        self.taken: list[tuple[int, int, tuple[str, ...] | None, int]] = []

    def record_if_within_limits(self, faults: tuple[Fault, ...]) -> bool:
        """Record the downtime caused by ``faults``, if it stays within the limits on down nodes.

        Return False if it does not.
        """
        if self.permanent_left is None or not _is_permanent_crash(faults):
            return self._try_reserve_downtime(faults)
        _, count = self._affected_nodes(getattr(faults[0], "targets", ()))
        if count > self.permanent_left or not self._try_reserve_downtime(faults):
            return False
        self.permanent_left -= count
        return True

    def record_unchecked(self, faults: tuple[Fault, ...]) -> None:
        """Record the downtime caused by faults, without checking the limits on down nodes."""
        if (until_us := _downtime_end_us(faults)) is None or self.record_if_within_limits(faults):
            return
        first = faults[0]
        names, count = self._affected_nodes(getattr(first, "targets", ()))
        self.taken.append((0 if isinstance(first, Twin) else first.at_us, until_us, names, count))
        if self.permanent_left is not None and _is_permanent_crash(faults):
            self.permanent_left -= count

    def _try_reserve_downtime(self, faults: tuple[Fault, ...]) -> bool:
        if (until_us := _downtime_end_us(faults)) is None or faults[0].after is not None:
            return True
        first = faults[0]
        assert isinstance(first, (Crash, CrashLoop, Pause, Disk, Twin))
        names, count = self._affected_nodes(first.targets)
        new = (first.at_us, until_us, names, count)
        if isinstance(first, Twin):  # Byzantine for the whole run, and counted only once
            new = (0, _FOREVER, names, count)
            if new in self.taken:
                return True
        overlapping = [old for old in self.taken if old[0] < new[1] and new[0] < old[1]]
        if any(_may_share_nodes(names, old[2]) for old in overlapping):
            return False
        moments = [new[0], *(old[0] for old in overlapping if old[0] > new[0])]
        if (
            max(_count_nodes_down_at(moment, overlapping) for moment in moments) + count
            > self.limit
        ):
            return False
        self.taken.append(new)
        return True

    def _affected_nodes(self, targets: Targets) -> tuple[tuple[str, ...] | None, int]:
        """Return the nodes that a fault targets, and the maximum number of nodes it can affect.

        The first value is None if the nodes are chosen only at run time.
        """
        names: list[str] = []
        for target in targets:
            if target.kind in ("random", "role", "trigger"):
                return None, target.count
            if target.kind == "all":
                return self.nodes, len(self.nodes)
            members = self.domains.get(target.kind, {}).get(target.name, (target.name,))
            names.extend(members)
        return tuple(names), len(names)


def _may_share_nodes(one: tuple[str, ...] | None, other: tuple[str, ...] | None) -> bool:
    return one is None or other is None or any(name in other for name in one)


def _count_nodes_down_at(moment: int, downtimes: Iterable[tuple[int, int, object, int]]) -> int:
    return sum(count for start, end, _, count in downtimes if start <= moment < end)


def _downtime_end_us(faults: tuple[Fault, ...]) -> int | None:
    """Return when the nodes taken down by the first of the given faults come back up.

    Return None if that fault takes no node down.
    """
    first = faults[0]
    if isinstance(first, Twin):
        return _FOREVER
    if isinstance(first, Disk):
        takes_down = first.kind == "full" or (first.kind == "corrupt" and first.detected)
        return _FOREVER if takes_down else None
    if not isinstance(first, (Crash, CrashLoop, Pause)):
        return None
    if len(faults) == 2:
        return faults[1].at_us
    return _FOREVER if first.until_us is None else first.until_us


def pair_with_ending_fault(fault: Fault, others: Sequence[Fault]) -> tuple[Fault, ...]:
    """Pair an open-ended fault with the recover, resume or release that ends it, if any."""
    ending = ENDINGS.get(type(fault)) if fault.until_us is None else None
    ends = (o for o in others if type(o) is ending and o.at_us > fault.at_us)
    same = (o for o in ends if getattr(o, "targets", None) == getattr(fault, "targets", None))
    return (fault, *islice(same, 1))


def _is_permanent_crash(faults: tuple[Fault, ...]) -> bool:
    first = faults[0]
    ends = first.after is not None and first.after.for_us is not None
    return isinstance(first, Crash) and _downtime_end_us(faults) == _FOREVER and not ends


def peak_nodes_down(
    new: Fault, others: Sequence[Fault], resolve: Callable[[Targets], list[str]]
) -> int:
    """Return an upper bound on how many nodes are down at once during the fault ``new``.

    The result is 0 if ``new`` takes no node down. A fault that targets a role, such as leader,
    counts as taking down one node if its actual targets are not yet known.
    """
    spans: list[tuple[int, int, list[str], int]] = []
    for fault in (new, *others):
        restarts = isinstance(fault, Restart)
        end_us = (
            (fault.until_us or fault.at_us)
            if restarts
            else _downtime_end_us(pair_with_ending_fault(fault, others))
        )
        if end_us is None:
            if fault is new:
                return 0
            continue
        targets: Targets = getattr(fault, "targets", ())
        unknown = [one for one in targets if one.kind in ("role", "random")]
        names = resolve(tuple(one for one in targets if one not in unknown))
        start_us = 0 if isinstance(fault, Twin) else fault.at_us
        spans.append((start_us, end_us, names, sum(one.count for one in unknown)))

    def count_nodes_down_at(moment: int) -> int:
        active = [(names, more) for start, end, names, more in spans if start <= moment <= end]
        return len({name for names, _ in active for name in names}) + sum(n for _, n in active)

    return max(
        count_nodes_down_at(span[0]) for span in spans if spans[0][0] <= span[0] <= spans[0][1]
    )
