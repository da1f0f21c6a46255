"""Hypothesis strategies for fault plans, which shrink to fewer, shorter and simpler faults."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from itertools import permutations
from typing import Any, TypeVar
from weakref import WeakKeyDictionary

from hypothesis import strategies as st

from splitbrain.protocols.values import MS, NodeId
from splitbrain.sim.faults import faults as f
from splitbrain.sim.faults.plan import Plan
from splitbrain.sim.faults.targets import ALL
from splitbrain.sim.units import parse_duration
from splitbrain.sim.validation import FieldError, unknown_name_error

GRAIN_US = 50 * MS
"""Generated times are multiples of this, so that shrunk examples have round numbers."""

Parts = Mapping[str, Any]
AnyStrategy = st.SearchStrategy[Any]
T = TypeVar("T")


class _TargetStrategies:
    """Strategies for fault targets: a node by id, or the holders of a role."""

    def __init__(self, nodes: Sequence[NodeId], roles: Sequence[str]) -> None:
        self.nodes = nodes
        self.node = st.sampled_from([self.node_ids_to_targets([node]) for node in nodes])
        held = st.sampled_from([(f.Target("role", role),) for role in roles])
        self.one = self.node | held if roles else self.node

    def node_ids_to_targets(self, chosen: Sequence[NodeId]) -> f.Targets:
        """Convert node ids to fault ``Target`` objects, in the cluster's node order."""
        return f.node_targets(node for node in self.nodes if node in chosen)


Draw = Callable[[_TargetStrategies], AnyStrategy]


def _node_fault_strategy_factory(**more: AnyStrategy) -> Draw:
    """Return a function that builds a Hypothesis strategy for a fault on one node or role."""
    return lambda targets: st.fixed_dictionaries({"targets": targets.one, **more})


def _link_fault_strategy_factory(**more: AnyStrategy) -> Draw:
    """Return a function that builds a Hypothesis strategy for a network fault.

    The fault affects either all links or the links of one node.
    """
    ends = {"dst": st.just((ALL,)), **more}
    return lambda targets: st.fixed_dictionaries({"src": st.just((ALL,)) | targets.node, **ends})


def _mid_step_crash_strategy(targets: _TargetStrategies) -> AnyStrategy:
    return _node_fault_strategy_factory(escape=st.integers(0, len(targets.nodes) - 1))(targets)


def _hold_messages_strategy(targets: _TargetStrategies) -> AnyStrategy:
    return st.fixed_dictionaries({"src": targets.one, "dst": st.just((ALL,))})


def _partition_strategy(targets: _TargetStrategies) -> AnyStrategy:
    """Generate partitions that separate one node or a group from all others."""
    isolated = targets.one.map(lambda one: {"shape": "isolate", "groups": (one,)})
    if len(targets.nodes) < 3:
        return isolated
    some = st.lists(st.sampled_from(targets.nodes), min_size=1, max_size=len(targets.nodes) - 1)
    return isolated | some.map(
        lambda part: {"shape": "groups", "groups": (targets.node_ids_to_targets(part),)}
    )


def _one_way_partition_strategy(targets: _TargetStrategies) -> AnyStrategy:
    ends = [
        (targets.node_ids_to_targets([a]), targets.node_ids_to_targets([b]))
        for a, b in permutations(targets.nodes, 2)
    ]
    return st.sampled_from(ends).map(lambda groups: {"shape": "one_way", "groups": groups})


def _twin_fault_strategy(targets: _TargetStrategies) -> AnyStrategy:
    """Generate Byzantine faults in which a second copy of a node (its twin) talks to one peer.

    In some of the faults, the remaining peers talk to both copies.
    """
    sides = []
    for node, peer in permutations(targets.nodes, 2):
        ends = {
            "targets": targets.node_ids_to_targets([node]),
            "talks_to": targets.node_ids_to_targets([peer]),
        }
        others = targets.node_ids_to_targets(
            [one for one in targets.nodes if one not in (node, peer)]
        )
        sides += [ends, {**ends, "both_talk_to": others}]
    return st.sampled_from(sides)


def _bridge_partition_strategy(targets: _TargetStrategies) -> AnyStrategy:
    return targets.node.map(lambda one: {"shape": "bridge", "groups": (one,)})


def _signed_magnitude_strategy(*sizes: int) -> AnyStrategy:
    return st.sampled_from([sign * size for size in sizes for sign in (1, -1)])


_SHARE = st.sampled_from([1.0, 0.5, 0.1])
_BEHIND = st.sampled_from([10 * MS, 100 * MS, 500 * MS])
_CLOCK = _node_fault_strategy_factory(
    by_us=_signed_magnitude_strategy(10 * MS, 100 * MS, 1000 * MS)
)

_FAULTS: Mapping[str, tuple[type[f.Fault], Draw]] = {
    "crash": (f.Crash, _node_fault_strategy_factory()),
    "crash:escape": (f.Crash, _mid_step_crash_strategy),
    "pause": (f.Pause, _node_fault_strategy_factory()),
    "partition": (f.Partition, _partition_strategy),
    "partition:one-way": (f.Partition, _one_way_partition_strategy),
    "partition:bridge": (f.Partition, _bridge_partition_strategy),
    "link:loss": (f.Link, _link_fault_strategy_factory(loss=st.sampled_from([1.0, 0.5, 0.2, 0.1]))),
    "link:delay": (
        f.Link,
        _link_fault_strategy_factory(delay_us=st.integers(1, 40).map(lambda n: n * 10 * MS)),
    ),
    "link:duplicate": (f.Link, _link_fault_strategy_factory(duplicate=_SHARE, reorder_us=_BEHIND)),
    "link:reorder": (f.Link, _link_fault_strategy_factory(reorder=_SHARE, reorder_us=_BEHIND)),
    "hold": (f.Hold, _hold_messages_strategy),
    "slow": (f.Slow, _node_fault_strategy_factory(factor=st.integers(2, 100))),
    "clock_offset": (f.ClockOffset, _CLOCK),
    "clock_drift": (
        f.ClockDrift,
        _node_fault_strategy_factory(ppm=_signed_magnitude_strategy(100, 1_000, 10_000)),
    ),
    "clock_step": (f.ClockStep, _CLOCK),
    "disk:lose-unsynced": (f.Disk, _node_fault_strategy_factory(kind=st.just("lose-unsynced"))),
    "disk:torn": (f.Disk, _node_fault_strategy_factory(kind=st.just("torn"))),
    "disk:slow": (
        f.Disk,
        _node_fault_strategy_factory(kind=st.just("slow"), delay_us=st.just(20 * MS)),
    ),
    "twin": (f.Twin, _twin_fault_strategy),
}
FAULT_WORDS = tuple(_FAULTS)
"""The fault kinds that `fault_plans` can generate, as ``keyword`` or ``keyword:variant``."""

_DEFAULT_KINDS = tuple(
    word for word in FAULT_WORDS if not word.startswith(("clock", "disk", "twin"))
)


def fault_plans(
    nodes: Sequence[NodeId],
    *,
    until: str | int,
    start: str | int = 0,
    kinds: Sequence[str] | None = None,
    roles: Sequence[str] = (),
    max_faults: int = 5,
    heal: bool = True,
) -> st.SearchStrategy[Plan]:
    """Return a strategy for plans of at most ``max_faults`` faults on ``nodes``.

    Args:
        nodes: The node ids that faults may target.
        until: End of the fault window, as a duration such as "10s" or in µs.
        start: Earliest start of a fault.
        kinds: Names from `FAULT_WORDS`; a name without a colon includes its variants, so ``"link"``
            includes ``"link:loss"``. The default excludes clock, disk and twin faults, which few
            protocols are designed to tolerate.
        roles: Roles that may be targeted in addition to nodes, such as ``("leader",)``.
        max_faults: Maximum number of faults in a plan.
        heal: Whether every fault ends by ``until``. If false, faults may be permanent.

    Raises:
        FieldError: If an argument is invalid.
    """
    chosen = _expand_fault_kinds(_DEFAULT_KINDS if kinds is None else kinds)
    first, last = (_to_us(moment) // GRAIN_US for moment in (start, until))
    if isinstance(nodes, str) or not nodes or len(dict.fromkeys(nodes)) < len(nodes):
        raise FieldError(nodes, 'a list of nodes, such as ["n1", "n2"]', path=("nodes",))
    if last <= first:
        raise FieldError(until, f"a time at least 50ms after start ({start})", path=("until",))
    if max_faults < 0:
        raise FieldError(max_faults, "a whole number, at least 0", path=("max_faults",))
    needed = [
        word
        for word in chosen
        if len(nodes) >= (2 if word.startswith(("partition", "twin")) else 1)
    ]
    if not needed:
        raise FieldError(nodes, "at least two nodes for partition or twin faults", path=("nodes",))
    targets = _TargetStrategies(nodes, roles)
    faults = st.one_of([_fault_strategy(word, targets, first, last, heal) for word in needed])
    plans = st.lists(faults, max_size=max_faults)
    return tag_strategy_with_max_time(
        plans.map(_sorted_plan), last * GRAIN_US if heal else first * GRAIN_US
    )


def _sorted_plan(faults: Sequence[f.Fault]) -> Plan:
    return Plan(tuple(faults)).sorted()


def tag_strategy_with_max_time(
    strategy: st.SearchStrategy[T], last_us: int
) -> st.SearchStrategy[T]:
    """Tag ``strategy`` with the latest time that it can generate (``last_us``), and return it."""
    _ENDS[strategy] = last_us
    return strategy


def max_time_of_strategy(strategy: st.SearchStrategy[Any] | None) -> int:
    """Return the latest time in µs that a strategy can generate, or 0 if unknown."""
    return 0 if strategy is None else _ENDS.get(strategy, 0)


_ENDS: WeakKeyDictionary[st.SearchStrategy[Any], int] = WeakKeyDictionary()


def _to_us(moment: str | int) -> int:
    return moment if isinstance(moment, int) else parse_duration(moment)


def _expand_fault_kinds(kinds: Sequence[str]) -> list[str]:
    """Expand names such as ``partition`` to all fault kinds that they cover.

    Raises FieldError for an unknown name.
    """
    words: list[str] = []
    for kind in kinds:
        fitting = [w for w in FAULT_WORDS if w == kind or w.startswith(f"{kind}:")]
        if not fitting:
            raise unknown_name_error(kind, FAULT_WORDS, "a kind of fault")
        words += [word for word in fitting if word not in words]
    if not words:
        raise FieldError(list(kinds), "at least one kind of fault")
    return words


def _fault_strategy(
    word: str, targets: _TargetStrategies, first: int, last: int, heal: bool
) -> st.SearchStrategy[f.Fault]:
    cls, draw = _FAULTS[word]

    def make_fault_without_end(at: int, parts: Parts) -> f.Fault:
        return cls(at_us=at * GRAIN_US, **parts)

    def make_fault_with_duration(at: int, length: int, parts: Parts, endless: bool) -> f.Fault:
        until_us = None if endless else min(at + length, last) * GRAIN_US
        return cls(at_us=at * GRAIN_US, until_us=until_us, **parts)

    at, parts = st.integers(first, last - 1), draw(targets)
    if cls is f.ClockStep:
        return st.builds(make_fault_without_end, at, parts)
    endless = st.just(False) if heal else st.booleans()
    return st.builds(make_fault_with_duration, at, st.integers(1, last - first), parts, endless)
