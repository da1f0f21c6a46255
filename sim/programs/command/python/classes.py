"""Lets a driver compare the objects of different incarnations, which each define their own classes.

Classes with the same file and qualified name are *counterparts*; the driver's own import of a
module defines one more. Enums are compared with ``is``, which cannot be intercepted, so their
counterparts are one class object whose methods are swapped. The counterparts of other classes stay
distinct, but comparisons and the driver's ``isinstance`` treat them as one.
"""

from __future__ import annotations

import os
import sys
import warnings
from collections.abc import Callable
from contextlib import suppress
from enum import EnumType
from functools import wraps
from types import FunctionType, ModuleType, UnionType
from typing import Any, get_args
from weakref import WeakKeyDictionary, WeakValueDictionary

from splitbrain._runtime.error_attribution import is_user_code
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.programs.aio.code_names import names_in_code
from splitbrain.sim.programs.aio.environment import ENVIRONMENT
from splitbrain.sim.programs.aio.running import outside_simulation
from splitbrain.sim.programs.command.python.overlay import Overlay

Key = tuple[str, str]  # a file and a qualified name
Family = WeakValueDictionary[Key, type]  # the classes of one incarnation, or of the driver
_COMPARISONS = ("__eq__", "__ne__", "__lt__", "__le__", "__gt__", "__ge__")
_PLAIN = (str, int, float, bool, bytes, type(None))
_origins: WeakKeyDictionary[type, tuple[Key, Family]] = WeakKeyDictionary()
_set_class = vars(object)["__class__"].__set__


class Counterparts:
    """The classes that a run's incarnations and its driver have in common.

    Attributes:
        names_in_enums: The names that the methods of shared enums use. A driver may call such a
            method after the incarnation that defined it has ended.
    """

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self.names_in_enums: set[str] = set()
        self._enums: dict[tuple[Key, str], type] = {}
        self._driver: Family = WeakValueDictionary()
        with outside_simulation():
            self._modules = _imported_user_modules()
        for module in self._modules.values():
            if "isinstance" not in vars(module):
                ENVIRONMENT.patcher.override_attribute(module, "isinstance", _is_instance)
        cluster.cleanup.callback(self._report_late_imports)

    def adopt(self, cls: type, file: str, family: Family, overlay: Overlay) -> type:
        """Register an incarnation's new class, and return the class that it must use."""
        key = file, cls.__qualname__
        drivers = _class_in(self._modules.get(file), cls.__qualname__)
        if isinstance(cls, EnumType):
            return self._shared_enum(cls, key, drivers, overlay)
        if drivers is not None and key not in self._driver:
            _register(drivers, key, self._driver, ENVIRONMENT.patcher.override_attribute)
        _register(cls, key, family, type.__setattr__)
        return cls

    def is_shared_enum(self, cls: object) -> bool:
        """Return whether a class is an enum that all incarnations use."""
        return any(cls is shared for shared in self._enums.values())

    def _shared_enum(self, cls: Any, key: Key, drivers: Any, overlay: Overlay) -> type:
        members = _describe_members(cls)
        if members is None:
            text = f"each node has its own enum {key[1]}, whose members hold objects"
            warnings.warn(f"{text}; in a driver, compare their `name`", stacklevel=1)
            return cls  # type: ignore[no-any-return]
        same = isinstance(drivers, EnumType) and _describe_members(drivers) == members
        shared = self._enums.setdefault((key, members), drivers if same else cls)
        for name, value in list(vars(cls).items()):
            function = getattr(value, "__func__", None) or getattr(value, "fget", value)
            is_method = type(function) is FunctionType and function.__module__ == cls.__module__
            if (is_method or name == "__module__") and name not in cls.__members__:
                overlay.set(shared, name, value)
            if is_method:
                self.names_in_enums.update(names_in_code(function.__code__).used)
            for cell in (is_method and function.__closure__) or ():
                with suppress(ValueError):  # an empty cell
                    if cell.cell_contents is cls:  # super() reads this
                        cell.cell_contents = shared
        return shared

    def _report_late_imports(self) -> None:
        modules = _imported_user_modules()
        for ((file, name), _), shared in self._enums.items():
            if file not in self._modules and _class_in(modules.get(file), name):
                self._cluster.inconclusive["late-import"] = why = (
                    f"{os.path.basename(file)} was imported during the run, so its enum "
                    f"{shared.__name__} differs from the nodes'; import it at the top of the driver"
                )
                warnings.warn(why, stacklevel=1)  # it also explains a false violation


def _imported_user_modules() -> dict[str, ModuleType]:
    modules = (one for one in list(sys.modules.values()) if issubclass(type(one), ModuleType))
    files = ((object.__getattribute__(one, "__dict__").get("__file__"), one) for one in modules)
    return {
        os.path.realpath(file): module
        for file, module in files
        if type(file) is str
        and "-packages" not in file
        and not module.__name__.startswith("splitbrain.")
        and is_user_code(file)
    }


def _class_in(module: object, qualified_name: str) -> type | None:
    found = module
    for name in qualified_name.split("."):
        found = getattr(found, "__dict__", {}).get(name)
    return found if isinstance(found, type) else None


def _describe_members(cls: Any) -> str | None:
    """Return a text that is equal for interchangeable enums; None if members hold other objects."""

    def is_plain(value: object) -> bool:
        return all(map(is_plain, value)) if type(value) is tuple else type(value) in _PLAIN

    members = [
        (
            name,
            [one for one in vars(member).items() if one[0] not in ("__objclass__", "_inverted_")],
        )
        for name, member in cls.__members__.items()
    ]
    plain = all(is_plain(value) for _, attributes in members for _, value in attributes)
    return repr(members) if plain else None


def _register(cls: type, key: Key, family: Family, assign: Callable[..., None]) -> None:
    family[key], _origins[cls] = cls, (key, family)
    for name in _COMPARISONS:
        method = getattr(cls, name)
        if type(method) is FunctionType and not hasattr(method, "accepts_counterparts"):
            assign(cls, name, _accepting_counterparts(method))


def _accepting_counterparts(compare: Callable[[Any, Any], Any]) -> Callable[[Any, Any], Any]:
    @wraps(compare)
    def compare_as_own(self: object, other: object) -> Any:
        mine, theirs = type(self), type(other)
        if mine is theirs or theirs not in _origins or mine not in _origins:
            return compare(self, other)
        counterpart = _origins[mine][1].get(_origins[theirs][0], theirs)
        if counterpart is theirs:
            return compare(self, other)
        # The method may test the type in any way, so the object really changes its class.
        _set_class(other, counterpart)
        try:
            return compare(self, other)
        finally:
            _set_class(other, theirs)

    vars(compare_as_own)["accepts_counterparts"] = True
    return compare_as_own


def _is_instance(value: object, classes: Any, /) -> bool:
    """Act like ``isinstance``, but also accept the instances of counterparts."""
    if isinstance(value, classes):
        return True
    if type(value) not in _origins:
        return False
    if isinstance(classes, tuple | UnionType) or not isinstance(classes, type):
        options = classes if isinstance(classes, tuple) else get_args(classes)
        return any(_is_instance(value, one) for one in options)
    keys = [_origins[base][0] for base in type(value).__mro__ if base in _origins]
    return classes in _origins and _origins[classes][0] in keys
