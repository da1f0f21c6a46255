"""Watches the objects in global variables that cannot be copied, and that all hosts thus share.

Real processes would each have their own. If such an object changes during a run, state may have
leaked between nodes or survived a crash, so the run is inconclusive.

The comparison misses a change that is undone before the run ends, or one that a C extension does
not expose. Enums, context variables and instances of the user's subclasses of ``str`` or ``int``
are shared too. They are normally constant, so they cause a warning only if their contents change.
"""

from __future__ import annotations

import gc
from contextlib import suppress
from enum import EnumType
from operator import length_hint
from typing import Any

from splitbrain.sim.cluster import Cluster
from splitbrain.sim.programs.host.members import instance_dict, slots_of_python_class
from splitbrain.sim.programs.python.globals.stateful_values import StatefulValues

_REMEDY = "create it in the node's function, or list it in the parameter `share`"
# Ways to read the state of an object that is written in C. Each applies only to some types.
_PROBES = (
    repr,
    length_hint,
    lambda value: memoryview(value).tobytes(),
    lambda file: file.tell(),
    lambda generator: generator.gi_frame.f_lasti,
    lambda hasher: hasher.digest(),
)
_changed: dict[int, object] = {}
"""The objects that earlier runs have changed, by id.

They count as changed in later runs too. Such a run may assign the same values again, which its own
snapshots would not show.
"""


class _Snapshot:
    """The visible state of an object and of its parts, as a flat list that can be compared.

    ``state`` has the text of each scalar, the id of each other part, and the results of `_PROBES`.
    """

    def __init__(self, root: Any, values: StatefulValues) -> None:
        self.state: list[object] = []
        self._parts: dict[int, object] = {}  # kept alive, so that their ids are not reused
        pending = [root]
        while pending:
            value = pending.pop()
            if type(value) in (str, int, float, bytes):
                self.state.append(repr(value))
                continue
            self.state.append(id(value))
            if id(value) in self._parts:
                continue
            self._parts[id(value)] = value
            if (held := values.held_state(value)) is not None:
                pending += held
            elif value is root or values.needs_copy(value):
                self._look_at(value, pending)

    def _look_at(self, value: Any, pending: list[object]) -> None:
        """Record what the probes show of a value, and add the objects in it to ``pending``."""
        cls: Any = type(value)
        if cls is dict:
            if "__builtins__" not in value:  # skip a module's namespace
                pending += (*value, *value.values())
            return
        # Python creates __dict__ lazily, and get_referents then returns it instead of the values
        # of the attributes. Create it now, so that this difference is not taken for a change.
        with suppress(AttributeError):
            instance_dict(value)
        if cls not in (list, tuple) and slots_of_python_class(cls) is None:
            for probe in _PROBES:
                with suppress(Exception):  # it does not apply to this type
                    self.state.append(probe(value))
        pending += gc.get_referents(value)


class UncopiedValues:
    """The uncopyable objects of one run."""

    def __init__(self) -> None:
        self._watched: dict[int, tuple[str, object, StatefulValues, _Snapshot]] = {}
        self._opaque: set[int] = set()  # the ids of those that may change without showing it

    def add(self, name: str, value: object, values: StatefulValues, *, warn: bool = True) -> None:
        """Start to watch an object that was found in the variable ``name``.

        With ``warn``, it is reported even if it seems unchanged, as it may hide its state.
        """
        if warn:
            self._opaque.add(id(value))
        if id(value) not in self._watched:
            self._watched[id(value)] = name, value, values, _Snapshot(value, values)

    def report(self, cluster: Cluster, unmodelled: dict[str, None]) -> None:
        """Warn of each variable, and make the run inconclusive if one is seen to have changed."""
        for key, (name, value, values, before) in self._watched.items():
            has_changed = key in _changed or _Snapshot(value, values).state != before.state
            if has_changed or key in self._opaque:
                unmodelled[f"a copy of {name} for each node ({_REMEDY})"] = None
            if has_changed:
                kind = (
                    "an enum" if isinstance(value, EnumType) else f"a {type(value).__name__} object"
                )
                _changed[key] = value
                why = (
                    f"the program changed {name}, which all nodes and incarnations share because "
                    f"{kind} cannot be copied; {_REMEDY}"
                )
                cluster.inconclusive.setdefault("isolated-module-state", why)
        self._watched.clear()
        self._opaque.clear()


def uncopied_values_of(cluster: Cluster) -> UncopiedValues:
    """Return the objects that the hosts of a run share."""
    return cluster.get_or_create_shared_state(_new_uncopied_values)


def _new_uncopied_values(cluster: Cluster) -> UncopiedValues:
    return UncopiedValues()
