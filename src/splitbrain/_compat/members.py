"""Keeps the former names of methods working, in calls and in overrides.

A former and a current name stand for one method. Every class that defines one of the two gets an
alias under the other, so ``self.step_down``, ``self.lay_down`` and ``super().lay_down`` all walk
the same chain of overrides. The aliases are added when a class is defined. Calls that use only
current names never touch them, and cost nothing extra.
"""

from __future__ import annotations

import inspect
import sys
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from splitbrain._compat.inspection import (
    annotated_names,
    attributes_of_self,
    function_of,
    signature_of,
)
from splitbrain._compat.keywords import translate_keywords
from splitbrain._compat.name_clashes import (
    accepts_calls_of,
    declared_names,
    is_own_handler,
    is_own_helper,
    is_own_member,
    own_members,
)
from splitbrain._compat.raft_bases import methods_that_left, restore_raft_extensions

_TABLE = "__former_names__"  # on a base class: the renames that it introduces
_LINKED = "__linked_names__"  # on each subclass: the (former, current) pairs that apply to it
_CLASHES = "__clashing_names__"  # on each subclass: the pairs whose current name the user reuses


class FormerOverride(NamedTuple):
    """A member of the user's class ``owner`` that overrides ``current``, once called ``former``."""

    owner: type
    former: str
    current: str


def register(cls: type, names: Mapping[str, str], keywords: Mapping[str, dict[str, str]]) -> None:
    """Bind the former member names of ``cls``, in it and in its present and future subclasses.

    Args:
        cls: The base class that defines the members.
        names: The current name for each former name.
        keywords: By a method's current name, the current name for each former parameter name.
    """
    methods = {}
    for old, new in names.items():
        member = inspect.getattr_static(cls, new, None)
        is_method = inspect.isfunction(member) or isinstance(member, classmethod | staticmethod)
        if is_method or (isinstance(member, property) and member.fset is None):
            methods[old] = new
        else:
            setattr(cls, old, _AttributeAlias(new))
    methods |= {name: name for name in keywords if name not in methods.values()}
    if not methods:
        return
    table = tuple((old, new, tuple(keywords.get(new, {}).items())) for old, new in methods.items())
    setattr(cls, _TABLE, table)
    for one in _with_subclasses(cls):
        link(one)
    if "__splitbrain__" not in vars(cls):  # a process class links its subclasses itself
        _link_future_subclasses(cls)


def link(cls: type) -> None:
    """Add the aliases that ``cls`` and its mixins need. Call this once the class is complete."""
    if not hasattr(cls, _TABLE):
        return
    restore_raft_extensions(cls)
    renames = _find_renames(cls)
    clashes = _find_clashes(cls, renames)
    setattr(cls, _LINKED, renames)
    setattr(cls, _CLASHES, clashes)
    _add_aliases(cls)
    for old, new in sorted(clashes):
        _separate(cls, old, new)
    for part, name, server in methods_that_left(cls):
        setattr(part, name, _MovedMethod(part, name, server))


class PatchWatcher:
    """Links the methods that were assigned to a class after its definition, as by mock.patch."""

    def __init__(self, cls: type) -> None:
        self.cls = cls
        self.namespaces = [vars(base) for base in cls.__mro__[:-1]] if hasattr(cls, _TABLE) else []
        self.copies: list[dict[str, object]] = []

    def __reduce__(self) -> tuple[type, tuple[type]]:  # Dask sends a script's classes by value
        return type(self), (self.cls,)

    def link_patches(self) -> None:
        """Add the aliases again if a member of the class or of its bases has been replaced."""
        if self.namespaces != self.copies:
            _add_aliases(self.cls)
            self.copies = [dict(one) for one in self.namespaces]


def handler_name(cls: type, base: type, name: str) -> str:
    """Return the name under which ``cls`` has the handler that ``base`` defines as ``name``."""
    former = (old for old, new in getattr(cls, _CLASHES, ()) if new == name and _is_bundled(base))
    return min(former, default=name)


def names_of_member(cls: type, name: str) -> set[str]:
    """Return ``name``, and the former or current name under which ``cls`` has the same member."""
    return {name, *(alias for alias, member in vars(cls).items() if _is_alias_of(member, name))}


def overrides_by_former_name(cls: type) -> Iterator[FormerOverride]:
    """Yield the user's members of ``cls`` that replace a bundled one by having its former name."""
    renames = sorted(getattr(cls, _LINKED, ()))
    for base in _user_classes(cls):
        members = own_members(base)
        for old, new in renames:
            is_linked = _is_alias_of(vars(base).get(new), old)
            if old in members and (is_linked or (old, new) in getattr(cls, _CLASHES)):
                yield FormerOverride(base, old, new)


def _user_classes(cls: type) -> list[type]:
    return [base for base in cls.__mro__[:-1] if not _is_bundled(base)]


def _find_renames(cls: type) -> frozenset[tuple[str, str]]:
    """Return the renames of ``cls``, except those whose former name the user has reused."""
    users = _user_classes(cls)
    bundled = [base for base in cls.__mro__ if _is_bundled(base)]
    return frozenset(
        (old, new)
        for old, new, _ in _rows(cls)
        if old != new
        and not is_own_handler(old, new, users, bundled)
        and not is_own_helper(old, new, users, bundled)
    )


def _rows(cls: type) -> list[tuple[str, str, tuple[tuple[str, str], ...]]]:
    return [row for base in cls.__mro__ for row in vars(base).get(_TABLE, ())]


def _add_aliases(cls: type) -> None:
    namespaces = [(base, vars(base)) for base in cls.__mro__[:-1]]
    renames = getattr(cls, _LINKED, ())
    for old, new, keywords in _rows(cls):
        if old != new and (old, new) not in renames:
            continue
        for base, members in namespaces:
            if old == new:  # only its parameters were renamed
                _accept_both_keywords(base, new, dict(keywords))
            elif old not in members:  # a definition under the current name needs the former one
                if new in members and not isinstance(members[new], _MethodAlias):
                    setattr(base, old, _MethodAlias(base, (old, new), new, dict(keywords)))
            elif _is_alias_of(members[old], new) and _is_alias_of(members.get(new), old):
                # Undoing a patch has left two aliases of each other, so restore the method.
                setattr(base, new, members[old].original)
            elif _overrides_by_former_name(base, old, new, cls):
                reverse = {current: former for former, current in keywords}
                setattr(base, new, _MethodAlias(base, (old, new), old, reverse))


def _is_alias_of(member: object, name: str) -> bool:
    return isinstance(member, _MethodAlias) and member.target == name


def _is_bundled(cls: type) -> bool:
    return cls.__module__.startswith("splitbrain.")


def _overrides_by_former_name(base: type, old: str, new: str, cls: type) -> bool:
    """Return whether ``old`` in ``base``, a class in the MRO of ``cls``, overrides ``new``."""
    members = vars(base)
    if isinstance(members[old], _MethodAlias):
        return False
    if new in members:  # a bundled class has both only if the former name has been patched
        return _is_bundled(base) and not isinstance(members[new], _MethodAlias)
    # New code may reuse a former name for a parameter or a helper. Assume so only if the class
    # itself annotates or reads the name, and the member cannot take the bundled method's arguments.
    # Any other mismatch counts as an override, so that it raises instead of being ignored.
    bundled = next((getattr(one, new) for one in cls.__mro__[::-1] if new in vars(one)), None)
    is_used = old in annotated_names(base) or any(
        old in attributes_of_self(member) for member in members.values()
    )
    return not is_used or accepts_calls_of(members[old], bundled)


def _with_subclasses(cls: type) -> Iterator[type]:
    yield cls
    subclasses: list[type] = type.__subclasses__(cls)
    for subclass in subclasses:
        yield from _with_subclasses(subclass)


def _link_future_subclasses(cls: Any) -> None:
    own_hook = vars(cls).get("__init_subclass__")

    def hook(subclass: Any, /, **kwargs: object) -> None:
        if own_hook is None:
            super(cls, subclass).__init_subclass__(**kwargs)
        else:
            own_hook.__get__(None, subclass)(**kwargs)
        link(subclass)

    cls.__init_subclass__ = classmethod(hook)


def _accept_both_keywords(cls: type, name: str, keywords: dict[str, str]) -> None:
    """Wrap a method that kept its name, so that it takes either name of its parameters."""
    method = vars(cls).get(name)
    function = getattr(method, "__func__", method)
    if original := function_of(method):
        has = signature_of(original).parameters
        names = {old: new for old, new in keywords.items() if new in has and old not in has}
        names |= {new: old for old, new in keywords.items() if old in has and new not in has}
        if names and not names.keys() <= getattr(function, "__translates__", frozenset()):
            wrapper = translate_keywords(method, names)
            vars(getattr(wrapper, "__func__", wrapper))["__translates__"] = frozenset(names)
            setattr(cls, name, wrapper)


def _find_clashes(cls: type, renames: frozenset[tuple[str, str]]) -> frozenset[tuple[str, str]]:
    """Return the renames whose current name a user's class gives to an unrelated member."""
    users = _user_classes(cls)
    if not users:
        return frozenset()
    bundled = [base for base in cls.__mro__ if _is_bundled(base)]
    taken = {new for base in users for _, new in vars(base).get(_CLASHES, ())}
    declared = {name for base in users for name in declared_names(base)}
    for name in sorted({new for _, new in renames} & declared - taken):
        if is_own_member(name, renames, users, bundled):
            taken.add(name)
    return frozenset((old, new) for old, new in renames if new in taken)


def _separate(cls: type, old: str, new: str) -> None:
    """Give the name ``new`` one meaning in the user's code, and another in bundled code."""
    members = (vars(base).get(new) for base in cls.__mro__ if not _is_bundled(base))
    own = next((m for m in members if m is not None and not isinstance(m, _MethodAlias)), None)
    if isinstance(own, _SharedName):
        own = own.member
    if inspect.isfunction(own):  # stays visible to code that scans the methods of a class
        setattr(cls, f"_own_{new}", own)
    setattr(cls, new, _SharedName(cls, old, new, own))


def _bind(member: Any, instance: object, owner: type) -> object:
    return member.__get__(instance, owner) if hasattr(member, "__get__") else member


class _MethodAlias:
    """The other name of one class's definition of a method.

    It binds that very definition, as a second ``def`` would. Forwarding to ``self`` instead would
    send an override's ``super()`` call back to the override.
    """

    def __init__(
        self, cls: type, rename: tuple[str, str], target: str, keywords: dict[str, str]
    ) -> None:
        self.cls, self.rename, self.target, self.keywords = cls, rename, target, keywords
        self.name = rename[1] if target == rename[0] else rename[0]
        self.original = vars(cls)[target]

    def __get__(self, instance: object, owner: type) -> object:
        # A mixin may also serve classes to which the rename does not apply.
        applies = self.rename in getattr(owner, _LINKED, ())
        clashes = self.rename in getattr(owner, _CLASHES, ()) and not _is_bundled(self.cls)
        member = vars(self.cls).get(self.target, self)
        if not applies or clashes or member is self:
            return getattr(super(self.cls, owner if instance is None else instance), self.name)
        if isinstance(member, _MethodAlias):  # a patch of the former name has been undone
            member = self.original if self.name == self.rename[0] else member.original
        if instance is not None and not hasattr(member, "__get__"):
            return getattr(instance, self.target)  # a parameter that overrides a property
        return _bind(translate_keywords(member, self.keywords), instance, owner)


class _MovedMethod(_MethodAlias):
    """Forwards ``Part.name``, which the base class ``Part`` no longer has, to the complete class.

    Lookups on instances and subclasses pass over it, so the order of overrides stays the same.
    """

    def __init__(self, cls: type, name: str, complete: type) -> None:
        self.cls, self.name, self.target, self.complete = cls, name, "", complete

    def __get__(self, instance: object, owner: type) -> object:
        if instance is None and owner is self.cls:
            return getattr(self.complete, self.name)
        return getattr(super(self.cls, owner if instance is None else instance), self.name)


class _SharedName:
    """A name that means the user's own member, except in the methods of bundled base classes.

    Suppose that a subclass had its own ``become_leader`` when the bundled method was still called
    ``lead``. Since the rename, both classes call ``self.become_leader``, and each means its own
    method. The two lookups differ only in who makes them, so this descriptor inspects its caller.
    """

    def __init__(self, cls: type, old: str, name: str, member: object) -> None:
        self.cls, self.old, self.name, self.member = cls, old, name, member

    def __get__(self, instance: object, owner: type) -> object:
        if instance is None:
            return _bind(self.member, None, owner)
        calling_module = sys._getframe(1).f_globals.get("__name__")
        bundled_modules = [base.__module__ for base in owner.__mro__ if _is_bundled(base)]
        if calling_module in bundled_modules:
            return self._bundled_meaning(instance, owner)
        if self.name in vars(instance):
            return vars(instance)[self.name]
        return _bind(self.member, instance, owner)

    def __set__(self, instance: object, value: object) -> None:
        vars(instance)[self.name] = value

    def _bundled_meaning(self, instance: object, owner: type) -> object:
        """Continue the lookup under the former name, for a caller that uses current keywords."""
        later = owner.__mro__[owner.__mro__.index(self.cls) :]
        member = next(vars(base)[self.old] for base in later if self.old in vars(base))
        method = _bind(member, instance, owner)
        rows = (pairs for _, name, pairs in _rows(owner) if name == self.name)
        keywords = {new: old for pairs in rows for old, new in pairs}
        if keywords and inspect.ismethod(method):
            return _bind(translate_keywords(method.__func__, keywords), instance, owner)
        return method


class _AttributeAlias:
    """A descriptor that forwards to another attribute of the same instance or class."""

    def __init__(self, name: str) -> None:
        self.name = name

    def __get__(self, instance: object, owner: type) -> object:
        if instance is None:
            return getattr(owner, self.name, self)
        return getattr(instance, self.name)

    def __set__(self, instance: object, value: object) -> None:
        setattr(instance, self.name, value)

    def __delete__(self, instance: object) -> None:
        delattr(instance, self.name)
