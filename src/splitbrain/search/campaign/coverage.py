"""Coverage of a run: handlers called, roles reached, effective faults and abstract states.

Collection is cheap enough for every seed of a campaign. Each entry of a class's handler table is
replaced by a hook that records the first call and then removes itself.

An abstract state is a projection of the cluster state, coarse enough to recur across runs. For each
node it keeps whether the node is up or paused, and reduces its fields as follows:

    an Enum, a bool            the value
    a durable int (a term)     its rank among all nodes: highest, second highest, or lower
    another int (a counter)    whether it is 0

Node identities are ignored. A process class can define its own projection with a method
``abstract_state(self)`` that returns a tuple of str, int, bool, None and Enum.
"""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum
from functools import cache, lru_cache
from typing import TYPE_CHECKING, Any

from splitbrain.protocols.clients.session_client import SessionClient
from splitbrain.protocols.spec import Spec, spec_of
from splitbrain.sim.faults import faults as f
from splitbrain.sim.programs.lifecycle import ProgramNode
from splitbrain.sim.programs.output import FILE_OPERATION_NAMES, UnsyncedSend

if TYPE_CHECKING:
    from splitbrain.protocols.values import NodeId
    from splitbrain.sim.cluster import Cluster
    from splitbrain.sim.cluster.node import Node
    from splitbrain.sim.faults.inject import Usage


MANY_NODES = 16
"""Above this cluster size, only one state change in ``nodes / MANY_NODES`` is sampled."""
_RELAYS = ("splitbrain.sim.programs.", "splitbrain.scenarios.process.asyncio_program")
_TABLES = ("handlers", "timers", "operations", "observations")
_EFFECTS = ("loss", "delay_us", "jitter_us", "duplicate", "corrupt", "reorder")
_LEVELS = 2
_RECENT_STATES = 1024


class Probe:
    """Collects coverage for one run. Call `watch` before the run, and always `release` after it.

    Roles and abstract states are collected only for the nodes in ``subjects``.

    Attributes:
        handled: The handlers that were called, as ``Class.Message``.
        roles: The Enum field values that any node had after a step, as ``Role.LEADER``.
    """

    def __init__(self, subjects: Sequence[NodeId]) -> None:
        self._subjects = subjects
        self.handled: dict[str, None] = {}
        self.roles: dict[str, None] = {}
        self._reached: dict[Any, None] = {}
        self._without_identities = lru_cache(maxsize=_RECENT_STATES)(_without_identities)
        self._hooks: list[_FirstCallHook] = []
        self._keys: dict[NodeId, tuple[Any, ...]] = {}
        self._unsampled: dict[NodeId, tuple[Any, ...]] = {}  # keys changed since the last sample
        self._named_keys: dict[NodeId, tuple[Any, ...]] = {}  # the keys, with Enums by name
        self._nodes: list[Node] = []
        self._lifecycle_length, self._changes = 0, 0
        self._every = max(1, -(-len(subjects) // MANY_NODES))

    def watch(self, cluster: Cluster) -> None:
        """Install coverage hooks on the cluster's current nodes."""
        self._hooks = [hook for spec in _specs(cluster) for hook in _hooks_of(spec)]
        for hook in self._hooks:
            hook.put(self.handled)
        self._nodes = [cluster.nodes[name] for name in self._subjects]
        for node in self._nodes:
            node.watch = self._watcher(cluster, node)

    def release(self) -> None:
        """Remove the coverage hooks."""
        for hook in self._hooks:
            hook.remove()
        for node in self._nodes:
            node.watch = None

    @property
    def states(self) -> list[str]:
        """The sorted hashes (16 hex digits) of the coarse cluster states that the run covered."""
        return sorted(map(_digest, self._reached))

    # -- states -----------------------------------------------------------------------------

    def _watcher(self, cluster: Cluster, node: Node) -> Callable[[Node], None]:
        before, read = node.watch, _state_reader(node.spec)
        keys, lifecycle, name = self._keys, cluster.lifecycle, node.id

        def look(node: Node) -> None:
            if before is not None:
                before(node)
            key = read(node.process)
            if keys.get(name) != key or len(lifecycle) != self._lifecycle_length:
                keys[name] = self._unsampled[name] = key
                self._lifecycle_length = len(lifecycle)
                self._changed()

        return look

    def _changed(self) -> None:
        self._changes += 1
        if self._changes % self._every == 0:
            self._reached[self._abstract()] = None

    def _abstract(self) -> tuple[Any, ...]:
        """Summarize the cluster's state coarsely, to count distinct states for coverage.

        The summary does not depend on which node is in which state.
        """
        keys = self._named_keys
        for name, (kind, plain, ranked) in self._unsampled.items():
            keys[name] = (kind, tuple(map(self._plain, plain)), ranked)
        self._unsampled.clear()
        nodes = [(n.up, bool(n.paused), keys[n.id]) for n in self._nodes if n.id in keys]
        return self._without_identities(tuple(nodes))

    def _plain(self, value: object) -> object:
        if not isinstance(value, Enum):
            return value
        name = _enum_name(value)
        self.roles[name] = None
        return name


def _without_identities(nodes: tuple[Any, ...]) -> tuple[Any, ...]:
    """Replace the nodes' durable integers by their ranks, and sort the nodes."""
    ranks = _ranks(tuple([(kind, ranked) for _, _, (kind, _, ranked) in nodes]))
    found = [
        (kind, up, paused, values, own)
        for (up, paused, (kind, values, _)), own in zip(nodes, ranks, strict=True)
    ]
    return tuple(sorted(found, key=repr))


@lru_cache(maxsize=_RECENT_STATES)
def _ranks(nodes: tuple[tuple[str, tuple[int, ...]], ...]) -> list[tuple[int, ...]]:
    """Given each node's class name and integers, rank the integers within the class."""
    tops: dict[tuple[str, int], list[int]] = {}
    for kind, ranked in nodes:
        for index, value in enumerate(ranked):
            tops.setdefault((kind, index), []).append(value)
    levels = {at: sorted(dict.fromkeys(values))[-_LEVELS:] for at, values in tops.items()}
    return [
        tuple(_rank(value, levels[kind, index]) for index, value in enumerate(ranked))
        for kind, ranked in nodes
    ]


def _rank(value: int, levels: Sequence[int]) -> int:
    """Rank one node's value of an integer field among the values at all nodes.

    Return 0 for the highest value, 1 for the second highest and 2 for anything lower.
    """
    return len(levels) - 1 - levels.index(value) if value in levels else _LEVELS


def _enum_name(value: Enum) -> str:
    return f"{type(value).__name__}.{value.name}"


@lru_cache(maxsize=100_000)
def _digest(state: Any) -> str:
    return hashlib.blake2b(repr(state).encode(), digest_size=8).hexdigest()


@cache
def _state_reader(spec: Spec) -> Callable[[Any], tuple[Any, ...]]:
    """Build a function that extracts the parts of a process's state that count for coverage.

    The function returns the class name, the values to use directly, and the integers to replace by
    their rank among all nodes.
    """
    name = spec.cls.__name__
    if hasattr(spec.cls, "abstract_state"):
        return lambda process: (name, tuple(process.abstract_state()), ())
    plain = [text for field in spec.fields if (text := _expression(spec, field))]
    ranked = [
        f"(-1 if p.{field} is None else p.{field})"
        for field in spec.durable
        if type(spec.defaults[field]) is int
    ]
    source = f"lambda p: ({name!r}, ({_tuple_items(plain)}), ({_tuple_items(ranked)}))"
    # Compiled once per class: looping over the fields is 5 times slower.
    read: Callable[[Any], tuple[Any, ...]] = eval(source)
    return read


def _tuple_items(expressions: Sequence[str]) -> str:
    return "".join(f"{one}, " for one in expressions)


def _expression(spec: Spec, field: str) -> str:
    """Return a Python expression that reduces a field of process ``p`` to a coarse coverage value.

    Return "" if the field is ignored. Fields that are ranked across nodes are handled separately.
    """
    default = spec.defaults[field]
    if isinstance(default, (Enum, bool)):
        return f"p.{field}"
    if type(default) is int and field not in spec.durable:
        return f"p.{field} == 0"
    return ""


# -- handlers -----------------------------------------------------------------------------------


class _FirstCallHook:
    """A temporary handler wrapper that records the first call and then restores the handler."""

    __slots__ = ("_handler", "_name", "_seen", "_table", "_value")

    def __init__(self, cls: type, table: dict[type, Any], value: type) -> None:
        self._name = _handler(cls, value)
        self._table, self._value, self._handler = table, value, table[value]
        self._seen: dict[str, None] = {}

    def put(self, seen: dict[str, None]) -> None:
        self._seen = seen
        self._table[self._value] = self

    def remove(self) -> None:
        self._table[self._value] = self._handler

    def __call__(self, *arguments: Any) -> None:
        self.remove()
        self._seen[self._name] = None
        self._handler(*arguments)


@cache
def _hooks_of(spec: Spec) -> tuple[_FirstCallHook, ...]:
    """Create a coverage hook for each handler of a process class."""
    tables: list[dict[type, Any]] = [getattr(spec, name) for name in _TABLES]
    return tuple(_FirstCallHook(spec.cls, table, value) for table in tables for value in table)


def _specs(cluster: Cluster) -> dict[Spec, None]:
    """Collect the class specs of all processes in the cluster, including nested processes."""
    found: dict[Spec, None] = {}
    waiting = [node.process for node in cluster.nodes.values()]
    while waiting:
        process = waiting.pop()
        spec = spec_of(type(process))
        # These handlers only relay for a program, so their coverage says nothing about it.
        if not (isinstance(process, ProgramNode) or spec.cls.__module__.startswith(_RELAYS)):
            found[spec] = None
        waiting += [getattr(process, part) for part in spec.inner]
    return found


def declared_coverage(cluster: Cluster, subjects: Sequence[NodeId]) -> dict[str, list[str]]:
    """List all event handlers and node roles that a run could cover, for the coverage report."""
    outer = dict.fromkeys(node.spec for node in cluster.nodes.values())
    handlers = [
        _handler(spec.cls, value)
        for spec in _specs(cluster)
        if not issubclass(spec.cls, SessionClient)  # the simulator's clients are not under test
        for table in _TABLES
        if table != "operations" or spec in outer  # only outer processes receive operations
        for value in getattr(spec, table)
    ]
    ours = dict.fromkeys(cluster.nodes[name].spec for name in subjects)
    roles = [
        _enum_name(member)
        for spec in ours
        if not hasattr(spec.cls, "abstract_state")
        for default in spec.defaults.values()
        if isinstance(default, Enum)
        for member in type(default)
    ]
    return {"handled": sorted(dict.fromkeys(handlers)), "roles": sorted(dict.fromkeys(roles))}


def _handler(cls: type, value: type) -> str:
    return f"{cls.__name__}.{value.__name__}"


# -- faults -------------------------------------------------------------------------------------


@dataclass(slots=True)
class _Count:
    planned: int = 0
    bit: int = 0
    touched: int = 0


def faults_of(usages: Iterable[Usage]) -> dict[str, list[int]]:
    """Map each fault kind to [faults planned, faults that took effect, total effects].

    An effect is, for example, one dropped message or one crashed node.
    """
    found: dict[str, _Count] = {}
    for usage in usages:
        count = found.setdefault(fault_kind(usage.fault), _Count())
        count.planned += 1
        count.bit += usage.touched > 0
        count.touched += usage.touched
    return {kind: [c.planned, c.bit, c.touched] for kind, c in sorted(found.items())}


def fault_kind(fault: f.Fault) -> str:
    """Return a fault's kind as the nemesis names it, such as ``crash`` or ``partition:minority``.

    The name of a link fault includes all its effects, as in ``link:loss+delay``. The name of a
    fault that is triggered by an event includes that event.
    """
    word = f.NAMES[type(fault)]
    if fault.after is not None:
        # Few programs use every file operation, so one that never occurs is no gap in coverage.
        is_aimed_at_files = fault.after.type in (*FILE_OPERATION_NAMES, UnsyncedSend.__name__)
        if word == "crash" and fault.optional and is_aimed_at_files:
            return "crash:in-write"
        return fault.after.coverage_label(word)
    if isinstance(fault, f.Partition):
        return f"{word}:{fault.shape}"
    if isinstance(fault, f.Disk):
        return f"{word}:{fault.kind}"
    if isinstance(fault, f.Crash) and fault.escape is not None:
        return f"{word}:escape"
    return f"{word}:{_link_effects(fault)}" if isinstance(fault, f.Link) else word


def _link_effects(fault: f.Link) -> str:
    names: Mapping[str, str] = {"delay_us": "delay", "jitter_us": "delay"}
    found = [names.get(effect, effect) for effect in _EFFECTS if getattr(fault, effect)]
    if fault.corrupt and fault.corrupt_mode == "deliver":
        found[found.index("corrupt")] = "corrupt-deliver"
    return "+".join(dict.fromkeys(found)) or "nothing"
