"""The ``app`` of a command: its global variables, its modules and the instances of its classes.

An unmodified script does not assign ``node.app``, so we gather its state for the invariants and for
the driver, which is the user's test code that runs beside the command.
"""

from __future__ import annotations

import weakref
from collections.abc import Iterator
from contextlib import suppress
from functools import partial, wraps
from types import FunctionType, ModuleType
from typing import Any

from splitbrain.sim.cluster import Cluster
from splitbrain.sim.programs.host.inspection.app_snapshots import Variables
from splitbrain.sim.programs.lifecycle import AppUsage, NotDefinedYet
from splitbrain.sim.programs.python.scripts.overlay import Overlay
from splitbrain.sim.validation import did_you_mean


class Lookups:
    """The names that a run's driver has looked up in any node's ``app``.

    A name that no node ever had is probably misspelled, so it makes the run inconclusive.
    """

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self.found: set[str] = set()
        self.missing: dict[str, list[str]] = {}  # with the names that existed at the last attempt
        cluster.cleanup.callback(self._report_missing)
        cluster.get_or_create_shared_state(AppUsage).readers.append(self._report_missing)

    def _report_missing(self) -> str:
        for name, known in self.missing.items():
            if name not in self.found:
                why = f"a check reads {name}, which no node ever had"
                hint = did_you_mean(name, known) or f"there are {', '.join(known[:12]) or 'none'}"
                return self._cluster.inconclusive.setdefault("undefined-name", f"{why}; {hint}")
        return ""


class Instances:
    """The live instances of one incarnation's classes, by class name and in order of creation."""

    def __init__(self) -> None:
        self.live: dict[str, dict[int, weakref.ref[Any]]] = {}  # by class name, and then by id
        self.created: dict[str, int] = {}  # by class name, how many instances there have been

    def track(self, cls: Any) -> None:
        """Wrap the class's ``__init__``, so that it records each instance.

        It does so before the original runs, because a server's ``__init__`` may never return.
        """
        name = cls.__name__
        own_init = vars(cls).get("__init__")
        has_no_constructor = cls.__init__ is object.__init__ and cls.__new__ is object.__new__
        if not cls.__weakrefoffset__ or getattr(cls, "_is_protocol", False):
            return
        if not has_no_constructor and type(cls.__init__) is not FunctionType:
            return  # it is constructed by __new__, or in C
        live, created = self.live.setdefault(name, {}), self.created

        def init(self: Any, /, *args: Any, **kwargs: Any) -> None:
            if id(self) not in live and type(self).__weakrefoffset__:
                live[id(self)] = weakref.ref(self, partial(live.pop, id(self)))
                created[name] = created.get(name, 0) + 1
            if own_init is not None:
                return own_init(self, *args, **kwargs)  # type: ignore[no-any-return]
            inherited = super(cls, self).__init__
            # A subclass may take its arguments in __new__. object.__init__ would normally ignore
            # them, but rejects them now that we have overridden it, so skip it in that case.
            is_of_object = getattr(inherited, "__objclass__", None) is object
            new: object = type(self).__new__
            if not is_of_object or new is object.__new__:
                inherited(*args, **kwargs)
            return None

        cls.__init__ = init if has_no_constructor else wraps(cls.__init__)(init)

    def newest(self, name: str) -> Any:
        """Return the newest live instance of a class or of its subclasses, or None."""
        live = self.live.get(name)
        return next(reversed(live.values()))() if live else None


class App(Variables):
    """``app.term`` is a global, ``app["raft.log"]`` a module, and ``app["Node"]`` an object."""

    __slots__ = ("__instances", "__lookups", "__overlay")

    def __init__(self, overlay: Overlay, instances: Instances, lookups: Lookups) -> None:
        # Our attributes have mangled names, so that they hide none of the program's globals. They
        # are assigned past `__setattr__`, which would write to those globals.
        assign = partial(object.__setattr__, self)
        assign("_App__overlay", overlay)
        assign("_App__instances", instances)
        assign("_App__lookups", lookups)

    def __getattr__(self, name: str) -> Any:
        if name.startswith("__") and name.endswith("__"):
            raise AttributeError(name)
        return self.__namespace_with(name)[name]

    def __setattr__(self, name: str, value: object) -> None:
        self.__namespace_with(name)[name] = value

    def __getitem__(self, name: str) -> Any:
        found = self.__instances.newest(name)
        if found is None:
            found = self.__overlay.current_modules().get(name)
        label = f"app[{name!r}]"
        if found is None:
            live = (name for name, instances in self.__instances.live.items() if instances)
            known = [f"app[{one!r}]" for one in (*live, *self.__overlay.current_modules())]
            raise self.__missing(label, known)
        self.__lookups.found.add(label)
        return found

    __iter__ = None  # otherwise, Python would iterate by calling __getitem__ with 0, 1, ...

    def __namespace_with(self, name: str) -> dict[str, Any]:
        for namespace in self.__namespaces():
            if name in namespace:
                self.__lookups.found.add(f"app.{name}")
                return namespace
        known = [f"app.{key}" for key, _ in self.__globals()]
        raise self.__missing(f"app.{name}", known)

    def __missing(self, label: str, known: list[str]) -> NotDefinedYet:
        self.__lookups.missing[label] = known
        return NotDefinedYet(f"the program has no {label}", obj=self)

    def __namespaces(self) -> Iterator[dict[str, Any]]:
        modules = self.__overlay.current_modules().values()
        return (vars(module) for module in modules if type(module) is ModuleType)

    def __globals(self) -> Iterator[tuple[str, Any]]:
        """Yield the global variables that hold data."""
        for namespace in self.__namespaces():
            for name, value in list(namespace.items()):
                is_code = callable(value) or issubclass(type(value), ModuleType)
                if not (is_code or name.startswith("__")):
                    yield name, value

    def _variables(self) -> dict[str, Any]:
        """Return what a snapshot shows: the attributes of the main objects, and then the globals.

        The main objects are those that the driver has looked up, and the only instance of any class
        with methods. If several have an attribute of the same name, the former take precedence.
        """
        variables: dict[str, Any] = {}
        holders: list[object] = []
        for name in self.__instances.live:
            holder = self.__instances.newest(name)
            is_read = f"app[{name!r}]" in self.__lookups.found
            if holder is not None and (is_read or self.__is_only_actor(name, type(holder))):
                holders.insert(0 if is_read else len(holders), holder)
        for holder in holders:
            with suppress(AttributeError):  # it has slots
                for name, value in object.__getattribute__(holder, "__dict__").items():
                    variables.setdefault(name, value)
        for name, value in self.__globals():
            variables.setdefault(name, value)
        flattened = set(map(id, holders))  # their attributes are included already
        return {name: value for name, value in variables.items() if id(value) not in flattened}

    def __is_only_actor(self, name: str, cls: type) -> bool:
        """Return whether a class has methods, unlike a log entry, and was instantiated once."""
        methods = (key for key, value in vars(cls).items() if type(value) is FunctionType)
        return self.__instances.created[name] == 1 and any(key[:2] != "__" for key in methods)
