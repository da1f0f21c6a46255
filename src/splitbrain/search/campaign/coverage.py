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
from collections.abc import Callable, Iterable, Sequence
from enum import Enum
from functools import cache, lru_cache
from math import ceil
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain._runtime.introspection.none_analysis import is_bundled
from splitbrain.protocols.clients.session_client import SessionClient
from splitbrain.protocols.spec import Spec, spec_of
from splitbrain.sim.faults import faults as f
from splitbrain.sim.programs.lifecycle import ProgramNode
from splitbrain.sim.programs.output import FILE_TRIGGER_NAMES

if TYPE_CHECKING:
    from splitbrain.protocols.values import NodeId
    from splitbrain.sim.cluster import Cluster
    from splitbrain.sim.cluster.node import Node
    from splitbrain.sim.faults.inject import Usage
    from splitbrain.sim.faults.records import FaultRecord


MANY_NODES = 16
"""Above this cluster size, only one state change in ``nodes / MANY_NODES`` is sampled."""
_RELAY_MODULES = ("splitbrain.sim.programs.", "splitbrain.scenarios.process.asyncio_program")
_HANDLER_TABLES = ("handlers", "timers", "operations", "observations")
_CACHED_STATES = 1024

_Projection = tuple[str, tuple[Any, ...], tuple[int, ...]]
"""A process's class name, its values that count as they are, and its integers that count by rank.

These are plain tuples, because one is built after every step.
"""
_AbstractState = tuple[tuple[str, bool, bool, tuple[Any, ...], tuple[int, ...]], ...]
"""Each node as (class name, up, paused, values, ranks). Campaigns store a hash of its ``repr``."""


class Probe:
    """Collects coverage for one run. Call `watch` before the run, and always `release` after it.

    Roles and abstract states are collected only for the nodes in ``subjects``.

    Attributes:
        handled: The handlers that were called, as ``Class.Message``.
        roles: The Enum field values that any node had after a step, as ``Role.LEADER``.
    """

    def __init__(self, subjects: Sequence[NodeId]) -> None:
        self.handled: dict[str, None] = {}
        self.roles: dict[str, None] = {}
        self._subjects = subjects
        self._nodes: list[Node] = []
        self._hooks: list[_FirstCallHook] = []
        self._states: dict[_AbstractState, None] = {}
        self._sampled: dict[NodeId, _Projection] = {}  # as of the last sample, with Enums by name
        self._changed_since_sample: dict[NodeId, _Projection] = {}
        self._change_count = 0
        self._changes_per_sample = max(1, ceil(len(subjects) / MANY_NODES))
        self._lifecycle_events_seen = 0
        self._abstract_state = lru_cache(maxsize=_CACHED_STATES)(_abstract_state)

    def watch(self, cluster: Cluster) -> None:
        """Install coverage hooks on the cluster's current nodes."""
        self._hooks = [hook for spec in _specs(cluster) for hook in _hooks_of(spec)]
        for hook in self._hooks:
            hook.install(self.handled)
        self._nodes = [cluster.nodes[name] for name in self._subjects]
        for node in self._nodes:
            node.watch = self._after_step_callback(cluster, node)

    def release(self) -> None:
        """Remove the coverage hooks."""
        for hook in self._hooks:
            hook.remove()
        for node in self._nodes:
            node.watch = None

    @property
    def states(self) -> list[str]:
        """The sorted hashes (16 hex digits) of the abstract states that the run reached."""
        return sorted(map(_digest, self._states))

    def _after_step_callback(self, cluster: Cluster, node: Node) -> Callable[[Node], None]:
        """Extend a node's callback, so that it also notices when the abstract state may change."""
        run_checks, project = node.watch, _projector(node.spec)
        previous: _Projection | None = None

        def after_step(node: Node) -> None:
            nonlocal previous
            if run_checks is not None:
                run_checks(node)
            projection = project(node.process)
            lifecycle_events = len(cluster.lifecycle)  # all nodes' crashes, restarts and pauses
            if projection != previous or lifecycle_events != self._lifecycle_events_seen:
                previous = self._changed_since_sample[node.id] = projection
                self._lifecycle_events_seen = lifecycle_events
                self._change_count += 1
                if self._change_count % self._changes_per_sample == 0:
                    self._sample()

        return after_step

    def _sample(self) -> None:
        """Record the current abstract state, without the nodes that have not taken a step yet."""
        sampled = self._sampled
        for node, (class_name, values, integers) in self._changed_since_sample.items():
            sampled[node] = (class_name, tuple(map(self._name_and_record_role, values)), integers)
        self._changed_since_sample.clear()
        nodes = [(n.up, bool(n.paused), sampled[n.id]) for n in self._nodes if n.id in sampled]
        self._states[self._abstract_state(tuple(nodes))] = None

    def _name_and_record_role(self, value: object) -> object:
        """Replace an Enum by its name, and add that to `roles`. Other values are unchanged."""
        if not isinstance(value, Enum):
            return value
        name = _enum_name(value)
        self.roles[name] = None
        return name


# -- abstract states ----------------------------------------------------------------------------


def _abstract_state(nodes: tuple[tuple[bool, bool, _Projection], ...]) -> _AbstractState:
    """Replace the nodes' integers by ranks, and sort the nodes so that identities do not count."""
    ranks = _ranks(tuple([(class_name, integers) for _, _, (class_name, _, integers) in nodes]))
    unsorted = [
        (class_name, up, paused, values, node_ranks)
        for (up, paused, (class_name, values, _)), node_ranks in zip(nodes, ranks, strict=True)
    ]
    return tuple(sorted(unsorted, key=repr))


@lru_cache(maxsize=_CACHED_STATES)
def _ranks(nodes: tuple[tuple[str, tuple[int, ...]], ...]) -> list[tuple[int, ...]]:
    """Rank each node's integers among the values that the same field has at nodes of its class.

    The highest value has rank 0, the second highest 1, and any lower one 2. For example, the terms
    7, 7, 5, 4 and 1 become 0, 0, 1, 2 and 2.
    """
    values_of: dict[tuple[str, int], set[int]] = {}  # by class name and position of the field
    for class_name, integers in nodes:
        for position, value in enumerate(integers):
            values_of.setdefault((class_name, position), set()).add(value)
    top_two = {field: sorted(values, reverse=True)[:2] for field, values in values_of.items()}

    def rank(class_name: str, position: int, value: int) -> int:
        top = top_two[class_name, position]
        return top.index(value) if value in top else 2

    return [
        tuple(rank(class_name, position, value) for position, value in enumerate(integers))
        for class_name, integers in nodes
    ]


def _enum_name(value: Enum) -> str:
    return f"{type(value).__name__}.{value.name}"


@lru_cache(maxsize=100_000)
def _digest(state: _AbstractState) -> str:
    return hashlib.blake2b(repr(state).encode(), digest_size=8).hexdigest()


@cache
def _projector(spec: Spec) -> Callable[[Any], _Projection]:
    """Build the function that reduces a process of this class, as the module's docstring says."""
    name = spec.cls.__name__
    if hasattr(spec.cls, "abstract_state"):
        return lambda process: (name, tuple(process.abstract_state()), ())
    # It runs after every step, so it is compiled: a loop over the fields is 5 times slower. An
    # example is `lambda p: ("Server", (p.role, p.retries == 0,), (-1 if p.term is None else …,))`.
    values = integers = ""
    for field in spec.fields:
        default = spec.defaults[field]
        if isinstance(default, (Enum, bool)):
            values += f"p.{field}, "
        elif type(default) is int and field not in spec.durable:
            values += f"p.{field} == 0, "
    for field in spec.durable:
        if type(spec.defaults[field]) is int:
            integers += f"-1 if p.{field} is None else p.{field}, "
    project: Callable[[Any], _Projection] = eval(f"lambda p: ({name!r}, ({values}), ({integers}))")
    return project


# -- handlers -----------------------------------------------------------------------------------


class _FirstCallHook:
    """A temporary handler wrapper that records the first call and then restores the handler."""

    __slots__ = ("_event_type", "_handled", "_handler", "_name", "_table")

    def __init__(self, cls: type, table: dict[type, Any], event_type: type) -> None:
        self._name = _handler_name(cls, event_type)
        self._table, self._event_type, self._handler = table, event_type, table[event_type]
        self._handled: dict[str, None] = {}

    def install(self, handled: dict[str, None]) -> None:
        self._handled = handled
        self._table[self._event_type] = self

    def remove(self) -> None:
        self._table[self._event_type] = self._handler

    def __call__(self, *arguments: Any) -> None:
        self.remove()
        self._handled[self._name] = None
        self._handler(*arguments)


@cache
def _hooks_of(spec: Spec) -> tuple[_FirstCallHook, ...]:
    """Create a coverage hook for each handler of a process class."""
    tables: list[dict[type, Any]] = [getattr(spec, name) for name in _HANDLER_TABLES]
    return tuple(_FirstCallHook(spec.cls, table, event) for table in tables for event in table)


def _specs(cluster: Cluster) -> dict[Spec, None]:
    """Collect the class specs of all processes in the cluster, including nested processes."""
    found: dict[Spec, None] = {}
    waiting = [node.process for node in cluster.nodes.values()]
    while waiting:
        process = waiting.pop()
        spec = spec_of(type(process))
        # These handlers only relay for a program, so their coverage says nothing about it.
        if not (isinstance(process, ProgramNode) or spec.cls.__module__.startswith(_RELAY_MODULES)):
            found[spec] = None
        waiting += [getattr(process, part) for part in spec.inner]
    return found


def declared_coverage(cluster: Cluster, subjects: Sequence[NodeId]) -> dict[str, list[str]]:
    """List all event handlers and node roles that a run could cover, for the coverage report."""
    handlers = {_handler_name(one.cls, one.event_type) for one in _declared_handlers(cluster)}
    subject_specs = dict.fromkeys(cluster.nodes[name].spec for name in subjects)
    roles = {
        _enum_name(member)
        for spec in subject_specs
        if not hasattr(spec.cls, "abstract_state")
        for default in spec.defaults.values()
        if isinstance(default, Enum)
        for member in type(default)
    }
    return {"handled": sorted(handlers), "roles": sorted(roles)}


def own_handlers(cluster: Cluster) -> list[str]:
    """List the handlers of `declared_coverage` whose method or event the user has defined."""
    names = {
        _handler_name(one.cls, one.event_type)
        for one in _declared_handlers(cluster)
        if not (is_bundled(one.method) and is_bundled(one.event_type))
    }
    return sorted(names)


class _Handler(NamedTuple):
    cls: type
    event_type: type
    method: object


def _declared_handlers(cluster: Cluster) -> list[_Handler]:
    outer_specs = dict.fromkeys(node.spec for node in cluster.nodes.values())
    return [
        _Handler(spec.cls, event_type, method)
        for spec in _specs(cluster)
        if not issubclass(spec.cls, SessionClient)  # the simulator's clients are not under test
        for table in _HANDLER_TABLES
        if table != "operations" or spec in outer_specs  # nested processes receive no operations
        for event_type, method in getattr(spec, table).items()
    ]


def _handler_name(cls: type, event_type: type) -> str:
    return f"{cls.__name__}.{event_type.__name__}"


# -- faults -------------------------------------------------------------------------------------


def faults_of(usages: Iterable[Usage], records: Iterable[FaultRecord]) -> dict[str, list[int]]:
    """Map each fault kind to [faults planned, faults that took effect, total effects].

    An effect is, for example, one dropped message or one crashed node.
    """
    effects_by_kind: dict[str, list[int]] = {}  # the number of effects of each planned fault
    effects_by_index = {record.index: record.effects for record in records}
    for usage in usages:
        n_effects = effects_by_index.get(usage.index, 0)
        effects_by_kind.setdefault(fault_kind(usage.fault), []).append(n_effects)
    counts = {}
    for kind, effects in sorted(effects_by_kind.items()):
        effective = [count for count in effects if count > 0]
        counts[kind] = [len(effects), len(effective), sum(effects)]
    return counts


def fault_kind(fault: f.Fault) -> str:
    """Return a fault's kind as the nemesis names it, such as ``crash`` or ``partition:minority``.

    The name of a link fault includes all its effects, as in ``link:loss+delay``. The name of a
    fault that is triggered by an event includes that event.
    """
    name = f.NAMES[type(fault)]
    if fault.after is not None:
        # Few programs use every file operation, so one that never occurs is no gap in coverage.
        is_aimed_at_files = fault.after.type in FILE_TRIGGER_NAMES
        if name == "crash" and fault.optional and is_aimed_at_files:
            return "crash:in-write"
        return fault.after.coverage_label(name)
    if isinstance(fault, f.Partition):
        return f"{name}:{fault.shape}"
    if isinstance(fault, f.Disk):
        return f"{name}:{fault.kind}"
    if isinstance(fault, f.Crash) and fault.escape is not None:
        return f"{name}:escape"
    if isinstance(fault, f.Link):
        return f"{name}:{_link_effects(fault)}"
    return name


def single_effects(kinds: Iterable[str]) -> list[str]:
    """Split each kind such as ``link:loss+delay`` into ``link:loss`` and ``link:delay``."""
    found: list[str] = []
    for kind in kinds:
        family, _, effects = kind.partition(":")
        if family == f.NAMES[f.Link] and effects:
            found += (f"{family}:{effect}" for effect in effects.split("+"))
        else:
            found.append(kind)
    return [*dict.fromkeys(found)]


def _link_effects(fault: f.Link) -> str:
    settings = {
        "loss": fault.loss,
        "delay": fault.delay_us or fault.jitter_us,
        "bandwidth": fault.bandwidth_bps,
        "duplicate": fault.duplicate,
        "corrupt-deliver" if fault.corrupt_mode == "deliver" else "corrupt": fault.corrupt,
        "reorder": fault.reorder,
    }
    return "+".join(effect for effect, setting in settings.items() if setting) or "nothing"
