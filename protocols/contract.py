"""Declarations for the checks: a class's properties, and the roles that its fields play."""

from __future__ import annotations

import inspect
import reprlib
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from functools import cache
from operator import attrgetter
from typing import Any, Literal, NamedTuple, Protocol, TypeVar, get_args

from splitbrain.protocols.hints import own_annotations, signature_of
from splitbrain.protocols.spec import spec_of

C = TypeVar("C", bound=type)
Membership = Literal["fixed", "changing"]
MayBlock = Literal["any-crash", "coordinator-down", "all-uncertain", "total-failure", "never"]
"""When a node that is up may stay in doubt because another stays down.

* ``any-crash``: nothing is promised, so the verdict on AC5 is Unknown if a node does.
* ``coordinator-down``: the transaction's coordinator is down (two-phase commit).
* ``all-uncertain``: and every surviving participant is in doubt (cooperative termination).
* ``total-failure``: a node of the transaction is down, and all the others have crashed and
  recovered undecided (three-phase commit).
* ``never``: every survivor must decide (Paxos Commit with a majority of acceptors).
"""
MAY_BLOCK: tuple[MayBlock, ...] = get_args(MayBlock)
"""The blocking conditions, from the weakest promise to the strongest."""
BlockingPromise = MayBlock | Callable[[Any, frozenset[str]], MayBlock]
Property = Callable[..., object] | str
"""A function of the cluster's state or of a step, or the name of a bundled check."""


class ModelProperty(Protocol):
    """A property of the model checker, such as ``sb.on_step`` returns."""

    @property
    def contract_entry(self) -> Property | None:
        """What it stands for in a contract, or None if only the model checker can check it."""


When = Literal["always", "eventually"]

OBSERVATION_ROLES: Mapping[str, tuple[str, ...]] = {
    "BecameLeader": ("term",),
    "SteppedDown": ("term",),
    "Proposed": ("value",),
    "Chosen": ("value", "round"),
    "Decided": ("value", "round", "tx", "commit"),
    "Began": ("tx", "participants"),
    "Voted": ("tx", "yes"),
    "Counted": ("tx", "participant"),
    "InDoubt": ("tx",),
    "Forced": ("record",),
    "Wrote": ("record",),
    "Suspect": ("detector", "peer"),
    "Trust": ("detector", "peer"),
    "SuspicionLevel": ("detector", "peer", "milli"),
    "Learned": ("rumor",),
    "Sent": ("number", "content"),
    "Delivered": ("sender", "number", "content"),
    "Stamped": ("event", "heard", "lamport", "vector", "hybrid", "physical_us"),
    "Recorded": ("snapshot", "balance", "arrived"),
    "Entered": (),
    "Left": (),
    "Contributed": ("collective", "ranks", "values"),
    "Reduced": ("collective", "values"),
    "JobPhase": ("phase", "ranks", "schedule_us"),
    "Checkpointed": ("save_us",),
    "SiblingsRead": (),
}
"""The observations of docs/contracts.md, and the fields of each."""
STATE_ROLES = (
    *("role", "current_term", "term", "ballot", "view", "leader"),
    *("voted_for", "log", "commit_index", "last_applied", "match_index", "machine", "snapshot"),
    *("promised", "accepted", "is_decided", "chosen", "sessions"),
    *("detector", "detectors", "monitors", "peers", "neighbours", "members", "nodes"),
    *("data", "balance", "inside"),
    # Fields of the values in a state: log entries, snapshots, proposals, tombstones, hybrid clocks.
    *("command", "last_index", "last_term", "value", "death", "l", "c"),
)


class DeclaredProperty(NamedTuple):
    """An ``entry`` of a class's list ``always`` or ``eventually``, and the module of that class."""

    when: When
    entry: Property
    module: str


class Declaration(NamedTuple):
    """What `contract` declared about a class. A subclass inherits it."""

    kind: str = ""
    membership: Membership | None = None
    fields: Mapping[str, str | None] = {}
    emits: frozenset[str] = frozenset()
    may_block: BlockingPromise | None = None
    properties: tuple[DeclaredProperty, ...] = ()  # without the inherited; see `properties_of`
    guessed: tuple[str, ...] = ()  # those of `fields` that a search chose, and not the user
    callers: tuple[Callable[..., Any], ...] = ()
    may_refuse: tuple[type, ...] = ()


_UNDECLARED = Declaration()


def contract(
    kind: str = "",
    /,
    *,
    always: Sequence[Property | ModelProperty] | Property | ModelProperty = (),
    eventually: Sequence[Property] | Property = (),
    callers: Sequence[Callable[..., Any]] | Callable[..., Any] | None = None,
    may_refuse: Sequence[type] | type = (),
    membership: Membership | None = None,
    emits: Iterable[str] = (),
    may_block: BlockingPromise | None = None,
    **fields: str | None,
) -> Callable[[C], C]:
    """State the properties of a process class, or tell the built-in checks about your names.

    Fuzzing the class or a subclass checks its properties, and so do ``checks: auto``,
    ``explore`` and ``scenarios(cls)``. A scenario that lists its checks has only those.

    Checks find observations and fields by the names that docs/contracts.md documents, such as
    ``Suspect`` or ``current_term``. Use this decorator if yours are named differently. Put it above
    ``@process`` or ``@observation``.

    Args:
        kind: For an observation class, the documented observation that it stands for, such as
            ``"Suspect"``.
        always: For a process class, the properties that hold after every step. Each is a function
            of the cluster's state at the top level of a module, ``sb.on_step`` with such a function
            of ``(before, after, step)``, or the name of a bundled check.
        eventually: Likewise, the properties of states that come to hold, and keep holding, once the
            faults and the calls are over.
        callers: For a process class, the generator functions that call its operations when it is
            fuzzed, and the operations that may be called at any time. By default, all may. A
            subclass inherits this list, unless it gives another. See docs/callers.md.
        may_refuse: For a process class, the operations of which every call may fail. A campaign is
            inconclusive if the class has refused any other, and never served it.
        membership: For a process class, whether the set of voting servers is ``"fixed"`` or
            ``"changing"``.
        emits: For a process class, the documented observations that it always emits when their
            event happens. If a run has no such observation, a check can then conclude that the
            event did not happen, rather than that it went unreported.
        may_block: For a commit protocol, when a node may stay in doubt because another stays down,
            such as ``"coordinator-down"``. It is the default for the check ``atomic-commit``. It
            can also be a function of the process and of the set of nodes that stay down.
        **fields: Maps a documented field name to your own, as in ``current_term="term"``. Pass
            None, as in ``members=None``, if your class uses a documented name for something else.

    Raises:
        TypeError: If an observation or field name is not a documented one, your field does not
            exist, the class already has another field with the documented name, a property
            is neither a function nor a name, or a caller is no generator function.

    Example:
        ::

            @sb.contract(always=[one_owner], eventually=[nobody_waits])
            @sb.process
            class Lock: ...

            @sb.contract(current_term="term", machine="store", membership="fixed")
            @sb.process
            class MyRaft: ...

            @sb.contract("Suspect", peer="node")
            @sb.observation
            class Down:
                node: sb.NodeId
    """
    if not isinstance(kind, str):
        raise TypeError("contract needs arguments, such as @sb.contract(membership='fixed')")
    if membership not in (None, "fixed", "changing"):
        raise TypeError(f"contract: expected membership 'fixed' or 'changing', got {membership!r}")
    if may_block is not None and not callable(may_block):
        _require_documented(may_block, MAY_BLOCK, "a blocking condition")
    emitted = (emits,) if isinstance(emits, str) else tuple(emits)
    for name in (kind, *emitted) if kind else emitted:
        _require_documented(name, OBSERVATION_ROLES, "an observation")

    def declare(cls: C) -> C:
        inherited = declaration_of(cls)
        stands_for = kind or inherited.kind or cls.__name__
        is_process = hasattr(cls, "__splitbrain__")
        if is_process and kind:
            raise TypeError(f"contract: {cls.__name__} is a process; did you mean emits={kind!r}?")
        is_observation = not is_process and stands_for in OBSERVATION_ROLES
        properties = (
            *vars(cls).get("__contract__", _UNDECLARED).properties,  # the decorator may be repeated
            *_parse_properties("always", always, cls),
            *_parse_properties("eventually", eventually, cls),
        )
        if is_observation and (membership or emitted or may_block or properties or callers):
            raise TypeError(f"contract: {cls.__name__} is an observation; expected only its fields")
        roles = OBSERVATION_ROLES[stands_for] if is_observation else STATE_ROLES
        own = {name for base in cls.__mro__ for name in own_annotations(base)}
        for role, name in fields.items():
            _require_documented(role, roles, f"a role for a field of {cls.__name__}")
            if name is None:
                continue
            if name.partition(".")[0] not in {*own, *dir(cls)}:
                raise TypeError(f"contract: {cls.__name__} has no field {name!r} for {role}")
            if name == role:
                continue
            if role in own or (hasattr(cls, role) and role not in inherited.fields):
                raise TypeError(
                    f"contract: {cls.__name__} already has `{role}`, so `{name}` cannot take that "
                    f"role; rename `{role}`"
                )
            setattr(cls, role, property(attrgetter(name)))
        refusable = tuple(may_refuse) if isinstance(may_refuse, list | tuple) else (may_refuse,)
        for entry in refusable:
            if not (is_process and isinstance(entry, type) and entry in spec_of(cls).operations):
                expected = f"may_refuse of {cls.__name__} to list its operations"
                raise TypeError(f"contract: expected {expected}, got {reprlib.repr(entry)}")
        declared = Declaration(
            kind or inherited.kind,
            membership or inherited.membership,
            {**inherited.fields, **fields},
            inherited.emits.union(emitted),
            may_block or inherited.may_block,
            properties,
            callers=inherited.callers if callers is None else _parse_callers(callers, cls),
            may_refuse=(*inherited.may_refuse, *refusable),
        )
        setattr(cls, "__contract__", declared)  # noqa: B010
        _KINDS.clear()
        return cls

    return declare


def is_name_free(cls: type, role: str) -> bool:
    """Return whether a process class neither uses nor declares a documented name."""
    return role not in {*_attribute_names(cls), *declaration_of(cls).fields}


@cache
def with_guessed_names(cls: type, guesses: tuple[tuple[str, str], ...]) -> type:
    """Return a subclass that declares these pairs of a documented name and a field.

    The class itself stays as it is, because other scenarios use it. A stored guess may be older
    than the class, so one whose field is gone, or whose name is taken by now, is left out.
    """
    own = _attribute_names(cls)
    fields = {role: name for role, name in guesses if name in own and is_name_free(cls, role)}
    if not fields:
        return cls
    declared = declaration_of(cls)
    namespace: dict[str, Any] = {role: property(attrgetter(name)) for role, name in fields.items()}
    namespace["__contract__"] = declared._replace(
        fields={**declared.fields, **fields}, properties=(), guessed=tuple(fields)
    )
    namespace |= {name: getattr(cls, name) for name in ("__module__", "__qualname__", "__doc__")}
    # Its name stands for the user's class, so a pickle must say how to derive it.
    namespace["__reduce__"] = lambda self: (_new_process, (cls, guesses), self.__getstate__())
    return type(cls.__name__, (cls,), namespace)


def _new_process(cls: type, guesses: tuple[tuple[str, str], ...]) -> object:
    return object.__new__(with_guessed_names(cls, guesses))


def _attribute_names(cls: type) -> set[str]:
    annotated = {name for base in cls.__mro__ for name in own_annotations(base)}
    return annotated.union(dir(cls))


def is_step_predicate(function: Callable[..., object]) -> bool:
    """Return whether a function needs the arguments ``(before, after, step)``, and not a state."""
    return _accepts_arguments(function, 3) and not _accepts_arguments(function, 1)


def _accepts_arguments(function: Callable[..., object], count: int) -> bool:
    try:
        signature_of(function).bind(*[None] * count)
    except TypeError, ValueError:  # a C function may have no signature
        return False
    return True


def _parse_properties(when: When, given: object, cls: type) -> list[DeclaredProperty]:
    """Parse a list of properties, or a single one in its place. The loader checks their names."""
    entries: Sequence[Any] = given if isinstance(given, list | tuple) else [given]
    # A property of the model checker, such as `sb.linearizable`, may stand for an entry.
    entries = [getattr(entry, "contract_entry", None) or entry for entry in entries]
    for entry in entries:
        if isinstance(entry, type) or not (callable(entry) or isinstance(entry, str)):
            raise TypeError(
                f"contract: expected {when} of {cls.__name__} to list functions of the state or "
                f"names of checks, as in {when}=[my_property], got {reprlib.repr(entry)}"
            )
        if when == "eventually" and callable(entry) and is_step_predicate(entry):
            raise TypeError(
                f"contract: expected eventually of {cls.__name__} to list functions of the state, "
                f"got a property of steps, {reprlib.repr(entry)}; list it under always"
            )
    return [DeclaredProperty(when, entry, cls.__module__) for entry in entries]


def _parse_callers(given: object, cls: type) -> tuple[Callable[..., Any], ...]:
    """Parse a list of callers and operations, or a single one in its place."""
    entries = tuple(given) if isinstance(given, list | tuple) else (given,)
    expected = f"contract: expected callers of {cls.__name__} to"
    for entry in entries:
        if isinstance(entry, type) and entry in spec_of(cls).operations:
            continue
        if not (inspect.isfunction(entry) and inspect.isgeneratorfunction(entry)):
            given = getattr(entry, "__name__", None) or reprlib.repr(entry)
            raise TypeError(f"{expected} be its operations, or functions that yield, got {given}")
        if {"think", "think_us"} & signature_of(entry).parameters.keys():
            raise TypeError(f"{expected} have no parameter `think`; rename it in {entry.__name__}")
    names = [entry.__name__ for entry in entries]
    if len(set(names)) < len(names):  # a workload finds them by name
        raise TypeError(f"{expected} have different names, got {', '.join(names)}")
    return entries


def _require_documented(name: str, documented: Collection[str], what: str) -> None:
    if name not in documented:
        from difflib import get_close_matches

        close = get_close_matches(str(name), documented, n=1)
        hint = (
            f"did you mean {close[0]!r}?"
            if close
            else f"choices: {', '.join(documented) or 'none'}"
        )
        raise TypeError(f"contract: expected {what} (docs/contracts.md), got {name!r}; {hint}")


def declaration_of(cls: type) -> Declaration:
    """Return what was declared about a process or observation class."""
    return getattr(cls, "__contract__", _UNDECLARED)


def properties_of(cls: type) -> tuple[DeclaredProperty, ...]:
    """Return the properties that a class and all of its bases declare, those of the bases first."""
    declarations = (vars(base).get("__contract__", _UNDECLARED) for base in reversed(cls.__mro__))
    return tuple(one for declaration in declarations for one in declaration.properties)


def has_role(instance: Any, role: str) -> bool:
    """Return whether a process or observation has a field that plays a documented role."""
    disowned = declaration_of(type(instance)).fields.get(role, role) is None
    return not disowned and hasattr(instance, role)


def field_of(instance: Any, role: str, default: Any = None) -> Any:
    """Return the value of the field that plays an optional role, or ``default`` if none does."""
    declared: Declaration = getattr(instance, "__contract__", _UNDECLARED)
    if declared is not _UNDECLARED and declared.fields.get(role, role) is None:
        return default
    return getattr(instance, role, default)


class _Kinds(dict[type, str]):
    def __missing__(self, cls: type) -> str:
        kind = self[cls] = declaration_of(cls).kind or cls.__name__
        return kind


_KINDS = _Kinds()


def kind_of(observation: object) -> str:
    """Return the documented observation that a value stands for: by default, its class name."""
    return _KINDS[type(observation)]
