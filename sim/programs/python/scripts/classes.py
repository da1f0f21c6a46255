"""Lets a driver compare the objects of different incarnations, which each define their own classes.

Classes with the same file and qualified name are *counterparts*; the driver's own import of a
module defines one more. Enums are compared with ``is``, which cannot be intercepted, so their
counterparts are merged into one class object, which has the methods of whichever incarnation is
running. The counterparts of other classes stay distinct, but comparisons and the driver's
``isinstance`` treat them as one. (A driver is the user's test code that runs beside a command.)

Some comparisons remain imperfect:

* An enum is shared only if the driver imports it at the top of its module, and if its members hold
  only numbers, strings and tuples. Otherwise compare the members' names.
* ``type(x) is Entry`` and ``case Entry()`` do not recognize a counterpart.
* Entries that hold a class, as in ``Entry(kind=Noop)``, compare with ``==``, but cannot be hashed
  or ordered across nodes. Neither can plain lists of classes be compared; use their ``__name__``.
* Frozen msgspec structs and attrs classes hash their class or its module's name, so equal objects
  of different nodes may differ in sets and dict keys. A warning says so.
"""

from __future__ import annotations

import os
import sys
import warnings
from collections.abc import Callable, Iterator
from contextlib import suppress
from enum import EnumType
from functools import cache, wraps
from types import FunctionType, MemberDescriptorType, ModuleType, UnionType, WrapperDescriptorType
from typing import Any, get_args
from weakref import WeakKeyDictionary, WeakValueDictionary

from splitbrain._runtime.error_attribution import is_user_code
from splitbrain._runtime.introspection.code_names import names_in_code
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.programs.host.host import running
from splitbrain.sim.programs.host.running import outside_simulation
from splitbrain.sim.programs.python.environment import ENVIRONMENT
from splitbrain.sim.programs.python.scripts.overlay import Overlay

Key = tuple[str, str]  # a file and a qualified name
Family = WeakValueDictionary[Key, type]  # the classes of one incarnation, or of the driver
_COMPARISONS = ("__eq__", "__ne__", "__lt__", "__le__", "__gt__", "__ge__")
_PLAIN = (str, int, float, bool, bytes, type(None))
_IMPORTLIB: Any = sys.modules["importlib._bootstrap"]
_origins: WeakKeyDictionary[type, tuple[Key, Family]] = WeakKeyDictionary()  # by registered class
_set_class = vars(object)["__class__"].__set__  # it bypasses the __setattr__ of a frozen class


class Counterparts:
    """The classes that a run's incarnations and its driver have in common.

    Attributes:
        names_in_enums: The names that the methods of shared enums use. A driver may call such a
            method after the incarnation that defined it has ended.
    """

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self.names_in_enums: set[str] = set()
        self._enums: dict[tuple[Key, str], type] = {}  # by key and `_describe_members`
        self._driver: Family = WeakValueDictionary()
        self._keys: dict[Key, None] = {}  # of the nodes' classes, apart from enums
        self._modules: dict[str, ModuleType] = {}  # the driver's own imports, by file
        with outside_simulation():
            self._add_driver_modules(list(sys.modules.values()))
        self._watch_imports()
        cluster.cleanup.callback(self._report_late_imports)

    def adopt(self, cls: type, file: str, family: Family, overlay: Overlay) -> type:
        """Register an incarnation's new class, and return the class that it must use."""
        key = file, cls.__qualname__
        if isinstance(cls, EnumType):
            return self._shared_enum(cls, key, _class_in(self._modules.get(file), key[1]), overlay)
        _register(cls, key, family, type.__setattr__)
        if key not in self._keys:
            self._keys[key] = None
            self._register_drivers_class(key)
        if _hash_depends_on_class(cls, self._driver.get(key)):
            text = f"the hash of {key[1]} depends on its class, of which there are several copies"
            warnings.warn(f"{text}; in a driver, compare lists of it and not sets", stacklevel=1)
        return cls

    def is_shared_enum(self, cls: object) -> bool:
        """Return whether a class is an enum that all incarnations use."""
        return any(cls is shared for shared in self._enums.values())

    def _register_drivers_class(self, key: Key) -> None:
        if (cls := _class_in(self._modules.get(key[0]), key[1])) is not None:
            _register(cls, key, self._driver, ENVIRONMENT.patcher.override_attribute)

    def _add_driver_modules(self, modules: list[Any]) -> None:
        """Give the driver's modules our ``isinstance``, and register their counterparts."""
        for file, module in _user_modules(modules).items():
            self._modules[file] = module
            if "isinstance" not in vars(module):
                ENVIRONMENT.patcher.override_attribute(module, "isinstance", _is_instance)
            for key in self._keys:
                if key[0] == file:
                    self._register_drivers_class(key)

    def _watch_imports(self) -> None:
        """Notice the modules that the driver imports during the run, such as in an invariant."""
        load = _IMPORTLIB._load_unlocked

        def load_and_add(spec: Any) -> Any:
            module = load(spec)
            if running.host is None:
                self._add_driver_modules([module])
            return module

        ENVIRONMENT.patcher.override_attribute(_IMPORTLIB, "_load_unlocked", load_and_add)

    def _shared_enum(self, cls: Any, key: Key, drivers: Any, overlay: Overlay) -> type:
        """Return the one class that stands for all counterparts of the new enum ``cls``.

        That is ``drivers``, the driver's counterpart, if it has the same members, and otherwise the
        first one defined. The overlay gives it the methods of ``cls`` while this incarnation runs.
        """
        members = _describe_members(cls)
        if members is None:
            text = f"each node has its own enum {key[1]}, whose members hold objects"
            warnings.warn(f"{text}; in a driver, compare their `name`", stacklevel=1)
            return cls  # type: ignore[no-any-return]
        same = isinstance(drivers, EnumType) and _describe_members(drivers) == members
        shared = self._enums.setdefault((key, members), drivers if same else cls)
        for name, value in list(vars(cls).items()):
            # Unwrap a class method, a static method or a property.
            function = getattr(value, "__func__", None) or getattr(value, "fget", value)
            is_method = type(function) is FunctionType and function.__module__ == cls.__module__
            if (is_method or name == "__module__") and name not in cls.__members__:
                overlay.set(shared, name, value)
            if is_method:
                self.names_in_enums.update(names_in_code(function.__code__).used)
                for cell in function.__closure__ or ():
                    with suppress(ValueError):  # an empty cell
                        if cell.cell_contents is cls:  # super() finds the class in this cell
                            cell.cell_contents = shared
        return shared

    def _report_late_imports(self) -> None:
        """Withhold the verdict if the driver has a class that is not the nodes' counterpart."""
        if not (self._keys or self._enums):
            return
        modules = _user_modules(list(sys.modules.values()))
        late = [
            (file, name)
            for file, name in self._keys
            if (cls := _class_in(modules.get(file), name)) is not None and cls not in _origins
        ]
        for ((file, name), members), shared in self._enums.items():
            cls = _class_in(modules.get(file), name)
            is_other = isinstance(cls, EnumType) and cls is not shared
            if is_other and _describe_members(cls) == members:
                late.append((file, name))
        for file, name in late:
            self._cluster.inconclusive["late-import"] = why = (
                f"{os.path.basename(file)} was imported during the run, so its class "
                f"{name} differs from the nodes'; import it at the top of the driver"
            )
            warnings.warn(why, stacklevel=1)  # it also explains a false violation


def file_of(cls: type) -> str:
    """Return the file that defines an adopted class."""
    (file, _name), _family = _origins[cls]
    return file


def _user_modules(candidates: list[Any]) -> dict[str, ModuleType]:
    """Select the modules that are the user's own code, and index them by their real path."""
    modules = (one for one in candidates if issubclass(type(one), ModuleType))
    files = ((object.__getattribute__(one, "__dict__").get("__file__"), one) for one in modules)
    return {
        path: module
        for file, module in files
        if type(file) is str
        and "-packages" not in file
        and not module.__name__.startswith("splitbrain.")
        and (path := _user_path(os.path.abspath(file)))
    }


@cache  # a test suite has thousands of modules, and each run of a command asks for all of them
def _user_path(file: str) -> str:
    return os.path.realpath(file) if is_user_code(file) else ""


def _class_in(module: object, qualified_name: str) -> type | None:
    found = module
    for name in qualified_name.split("."):
        found = getattr(found, "__dict__", {}).get(name)
    if isinstance(found, type):
        return found
    # A class that comes from a call such as Enum("Role", ...) may be stored under any name, so
    # search for it.
    named = (one for one in _nested_classes(module, 2) if one.__qualname__ == qualified_name)
    home = getattr(module, "__name__", None)
    return next((one for one in named if one.__module__ == home), None)


def _nested_classes(owner: object, depth: int) -> Iterator[type]:
    for value in list(getattr(owner, "__dict__", {}).values()) if depth else ():
        if issubclass(type(value), type):
            yield value
            yield from _nested_classes(value, depth - 1)


def _hash_depends_on_class(cls: type, drivers: type | None) -> bool:
    """Recognize msgspec, which hashes the class's address, and attrs, which hashes its module."""
    if getattr(getattr(cls, "__struct_config__", None), "frozen", False):
        return type(cls.__hash__) is not FunctionType
    is_hashed_by_attrs = "__attrs_attrs__" in vars(cls) and vars(cls).get("__hash__") is not None
    return is_hashed_by_attrs and drivers is not None and drivers.__module__ != cls.__module__


def _describe_members(cls: Any) -> str | None:
    """Return a text that is equal for interchangeable enums; None if members hold other objects."""

    def is_plain(value: object) -> bool:
        return all(map(is_plain, value)) if type(value) is tuple else type(value) in _PLAIN

    # Two attributes differ between equal enums: the member's class, and a flag's cache of ~member.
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
    """Add a class to a family, and wrap its comparisons. ``assign`` acts like ``setattr``."""
    family[key] = cls
    _origins[cls] = key, family
    for name in _COMPARISONS:
        method = getattr(cls, name)
        # The comparisons of built-in types, such as tuple, accept any subclass.
        is_builtin = getattr(method, "__objclass__", cls).__module__ == "builtins"
        is_method = type(method) in (FunctionType, WrapperDescriptorType)
        if is_method and not is_builtin and not hasattr(method, "accepts_counterparts"):
            assign(cls, name, _accepting_counterparts(method, name))


def _accepting_counterparts(compare: Any, name: str) -> Callable[[Any, Any], Any]:
    """Wrap a comparison method, so that it sees the other operand as one of its own family."""

    @wraps(compare)
    def compare_as_own(self: object, other: object) -> Any:
        mine, theirs = type(self), type(other)
        if mine is theirs or theirs not in _origins or mine not in _origins:
            return compare(self, other)
        _, family = _origins[mine]
        their_key, _ = _origins[theirs]
        counterpart = family.get(their_key, theirs)
        if counterpart is theirs:
            return compare(self, other)
        result = _compare_as(counterpart, compare, self, other)
        # A field may hold a class, as in Entry(kind=Noop), and then differs between families. So
        # after a mismatch, try again with the other's fields translated to our family.
        mismatch = name == "__ne__"  # True for !=, and False for the other operators
        if result is mismatch:
            fields = _fields_of(other)
            translated = {key: _translate(value, family) for key, value in fields.items()}
            if any(translated[key] is not value for key, value in fields.items()):
                _set_fields(other, translated)
                try:
                    return _compare_as(counterpart, compare, self, other)
                finally:
                    _set_fields(other, fields)
        return result

    vars(compare_as_own)["accepts_counterparts"] = True
    return compare_as_own


def _compare_as(counterpart: type, compare: Any, own: object, other: object) -> Any:
    """Compare while ``other`` has the class ``counterpart``, so that it passes any type test."""
    theirs = type(other)
    try:
        _set_class(other, counterpart)
    except TypeError:  # Python refuses this if each class has a base of its own with slots
        copy: object = object.__new__(counterpart)
        _set_fields(copy, _fields_of(other))
        return compare(own, copy)
    try:
        return compare(own, other)
    finally:
        _set_class(other, theirs)


def _slots_of(cls: type) -> dict[str, Any]:
    members = (one for base in reversed(cls.__mro__) for one in vars(base).items())
    return {name: slot for name, slot in members if type(slot) is MemberDescriptorType}


def _fields_of(instance: object) -> dict[str, Any]:
    fields = dict(vars(instance)) if type(instance).__dictoffset__ else {}
    for name, slot in _slots_of(type(instance)).items():
        with suppress(AttributeError):  # it is unset
            fields[name] = slot.__get__(instance)
    return fields


def _set_fields(instance: object, fields: dict[str, Any]) -> None:
    slots = _slots_of(type(instance))
    for name, value in fields.items():
        if name in slots:
            slots[name].__set__(instance, value)
        else:
            vars(instance)[name] = value


def _translate(value: Any, family: Family, depth: int = 4) -> Any:
    """Replace the classes in a value by a family's. Return the value itself if there are none."""
    kind = type(value)
    if issubclass(kind, type):
        return family.get(_origins[value][0], value) if value in _origins else value
    if not depth or kind not in (tuple, list, set, frozenset, dict):
        return value
    old = list(value.items() if kind is dict else value)
    new = [_translate(one, family, depth - 1) for one in old]
    return value if all(a is b for a, b in zip(old, new, strict=True)) else kind(new)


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
