"""Copies states of a cluster, without running any constructor or ``__setattr__`` of the user's."""

from __future__ import annotations

import sys
from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from copy import copy
from dataclasses import dataclass
from enum import Enum
from functools import lru_cache
from types import FrameType, FunctionType, MethodType, ModuleType, SimpleNamespace
from typing import TYPE_CHECKING, Any

from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.values import Log, Map, NodeId, Sentinel
from splitbrain.sim.check.step_watchers import add_after_step_callback
from splitbrain.sim.check.vocabulary import Vocabulary
from splitbrain.sim.programs.host.inspection.app_snapshots import Variables
from splitbrain.sim.programs.lifecycle import ProgramNode

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster, OperationRecord
    from splitbrain.sim.cluster.node import Node

SCALARS = (int, float, str, bytes)
_MAX_SNAPSHOTS = 128
_MAX_DEPTH = 6  # of the objects that are copied from a program, which may refer to each other
# The C functions that read the real clock or disk, by module and by qualified name.
_HOST_MODULES = ("time", "posix", "io", "_io")
_HOST_METHODS = ("datetime.now", "datetime.utcnow")


@dataclass(slots=True)
class NodeSnapshot:
    """What a `ClusterState` reads of a node. ``synced`` is the process as its disk has it."""

    id: NodeId
    up: bool
    process: Any
    synced: Any
    clock_us: int

    def local_time(self) -> int:
        """Return the time on the node's clock."""
        return self.clock_us


@dataclass(slots=True)
class Snapshot:
    """A state of the cluster."""

    nodes: list[NodeSnapshot]
    operations: Sequence[OperationRecord]
    kinds: Mapping[str, Sequence[NodeId]]


def take_snapshot(cluster: Cluster, nodes: Iterable[Node], vocabulary: Vocabulary) -> Snapshot:
    """Copy the present state. Of a program, copy only the attributes that are in the vocabulary."""
    copies = []
    for node in nodes:
        process = _copy_process(node.process, vocabulary)
        copies.append(
            NodeSnapshot(node.id, node.up, process, synced=process, clock_us=node.local_time())
        )
    # Only a pending operation still changes.
    operations = [copy(record) if record.outcome is None else record for record in cluster.history]
    return Snapshot(copies, operations, cluster.kinds)


class SnapshotRecorder:
    """Keeps snapshots from evenly spaced steps of a run, however long it turns out to be."""

    def __init__(self, cluster: Cluster, nodes: Iterable[Node], vocabulary: Vocabulary) -> None:
        self.snapshots: list[Snapshot] = []
        self._cluster, self._vocabulary = cluster, vocabulary
        self._nodes = list(nodes)
        self._steps, self._interval = 0, 1
        for node in self._nodes:
            add_after_step_callback(node, self._after_step)

    def _after_step(self, _: Node) -> None:
        self._steps += 1
        is_booting = self._steps < len(self._nodes)
        if is_booting or self._steps % self._interval:
            return
        self.snapshots.append(take_snapshot(self._cluster, self._nodes, self._vocabulary))
        if len(self.snapshots) == _MAX_SNAPSHOTS:
            del self.snapshots[::2]
            self._interval *= 2


class _ProgramView(SimpleNamespace):
    """Stands for a program's process, or for a script's ``app`` or module."""

    def __getitem__(self, name: str) -> Any:
        return getattr(self, name)

    def read(self, function: Callable[[Any], Any]) -> Any:
        if self.app is None:
            return None
        sys.setprofile(_refuse_host_calls)
        try:
            return function(self.app)
        finally:
            sys.setprofile(None)


class _HostNotCopied(BaseException):
    """Raised if an invariant reads a program's clock or files, which a snapshot does not have."""


def _refuse_host_calls(frame: FrameType, event: str, called: Any) -> None:
    """Keep an invariant from answering by the real clock or disk, instead of the node's."""
    if event != "c_call":
        return
    if called.__module__ in _HOST_MODULES or called.__qualname__ in _HOST_METHODS:
        raise _HostNotCopied


def state_attributes(value: object) -> list[str]:
    """Return the attributes that hold an object's state. A process's parameters do not."""
    with suppress(TypeError):  # it is no process
        spec = spec_of(type(value))
        return [*spec.fields, *spec.inner]
    if isinstance(value, type | Enum | ModuleType | FunctionType | MethodType):
        return []
    return _stored_attributes(value)


def _stored_attributes(value: object) -> list[str]:
    cls: type = type(value)
    assigned_slots = [name for name in _slots_of(cls) if hasattr(value, name)]
    return [*getattr(value, "__dict__", ()), *assigned_slots]


@lru_cache(maxsize=256)
def _slots_of(cls: type) -> list[str]:
    slots = [name for base in cls.__mro__ for name in vars(base).get("__slots__", ())]
    return [name for name in slots if not name.startswith("__")]


def replaced(value: Any, changes: Mapping[str, object]) -> Any:
    """Return a shallow copy of an object, with some attributes changed.

    Raises:
        TypeError: If the object's class is implemented in C, like that of a lock.
    """
    new = _ProgramView() if type(value) is _ProgramView else object.__new__(type(value))
    attributes = {name: getattr(value, name) for name in _stored_attributes(value)}
    for name, part in {**attributes, **changes}.items():
        object.__setattr__(new, name, part)
    return new


def _copy_process(process: Any, vocabulary: Vocabulary) -> Any:
    spec = spec_of(type(process))
    if isinstance(process, ProgramNode):
        fields = {name: getattr(process, name) for name in (*spec.params, *spec.fields)}
        app = _copy_mutable(getattr(process, "app", None), vocabulary, _MAX_DEPTH)
        return _ProgramView(**fields, app=app)
    # The fields of a process are immutable, so the copy can share them.
    inner = {name: _copy_process(getattr(process, name), vocabulary) for name in spec.inner}
    return replaced(process, inner)


def _copy_mutable(value: Any, vocabulary: Vocabulary, depth: int) -> Any:
    """Copy what the invariant may read of a program's objects."""
    if not depth or value is None or isinstance(value, (*SCALARS, frozenset, Map, Log, Sentinel)):
        return value

    def copy_part(part: object) -> Any:
        return _copy_mutable(part, vocabulary, depth - 1)

    if isinstance(value, dict):
        new = copy(value)
        for key, item in value.items():
            new[key] = copy_part(item)
        return new
    if type(value) in (tuple, list, deque, set):
        return type(value)(map(copy_part, value))
    if isinstance(value, Variables | ModuleType):
        variables = _named_variables(value, list(vocabulary.names))
        return _ProgramView(**{name: copy_part(part) for name, part in variables.items()})
    vocabulary.follow_members(type(value))
    names = [name for name in state_attributes(value) if name in vocabulary.names]
    if names:
        with suppress(TypeError):  # such an object stays shared with the program
            return replaced(value, {name: copy_part(getattr(value, name)) for name in names})
    return value


def _named_variables(app: Any, names: Sequence[str]) -> dict[str, object]:
    """Look up each name both as ``app.name`` and as ``app[name]``."""
    variables = {}
    for name in names:
        with suppress(Exception):
            variables[name] = getattr(app, name) if hasattr(app, name) else app[name]
    return variables
