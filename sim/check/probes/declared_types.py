"""Infers the types of a predicate's expressions from the annotations of the processes.

A run of a correct protocol shows only good values, but a property may test for bad ones.
The declared types cover both. Whatever cannot be inferred is ``object``, which rules nothing out.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import is_dataclass
from enum import Enum, EnumType
from inspect import getclosurevars
from types import FunctionType, NoneType, UnionType
from typing import Any, Literal, NamedTuple, Union, get_args, get_origin, get_type_hints

from splitbrain.protocols.values import Log, Map
from splitbrain.sim.check.probes.equality import UNKNOWN, cannot_equal
from splitbrain.sim.check.probes.local_names import LocalNames
from splitbrain.sim.cluster import OperationRecord

_SEQUENCES = (tuple, list, set, frozenset, Log)
_CONCRETE = (*_SEQUENCES, dict, Map, str, bytes, bool, int, float, NoneType)
_CONSTRUCTORS: Mapping[Any, type] = {
    **{ast.List: list, ast.Set: set, ast.ListComp: list, ast.SetComp: set},
    **{"list": list, "sorted": list, "set": set, "frozenset": frozenset, "tuple": tuple},
}


class Field(NamedTuple):
    """An annotated attribute of a process or a dataclass."""

    owner: type
    name: str


Origin = tuple[Field | int, ...]
"""A part of an annotation: its field, and then the index of an argument at each level."""


class Type(NamedTuple):
    """A class, with the types of its items or parts, and its value if that is constant.

    ``origin`` is empty unless the type comes from the annotation of a field.
    """

    cls: type
    parts: tuple[Types, ...] = ()
    value: object = UNKNOWN
    origin: Origin = ()


Types = list[Type]
"""The alternatives of a union."""
_ANY = [Type(object)]


class _State:
    """Stands for the predicate's argument."""


class Operands(NamedTuple):
    """The types that a comparison compares, and the annotations from which they follow."""

    left: Types
    right: Types
    fields: dict[Field, Types]

    def cannot_be_equal(self) -> bool:
        """Return whether no value on the left can equal one on the right."""
        pairs = [((a.cls, a.value), (b.cls, b.value)) for a in self.left for b in self.right]
        return bool(pairs) and all(cannot_equal(*pair) for pair in pairs)


def _from_hint(hint: Any, origin: Origin = ()) -> Types:
    generic, arguments = get_origin(hint), [one for one in get_args(hint) if one is not ...]
    if generic is Literal:
        return [one._replace(origin=origin) for value in arguments for one in _of_value(value)]
    parts = tuple(
        _from_hint(argument, (*origin, index) if origin else ())
        for index, argument in enumerate(arguments)
    )
    if generic in (Union, UnionType):
        return [one for part in parts for one in part]
    cls = generic or hint
    is_concrete = cls in _CONCRETE or isinstance(cls, EnumType) or is_dataclass(cls)
    return [Type(cls, parts, origin=origin)] if is_concrete else _ANY


def _of_value(value: object) -> Types:
    if type(value) in (tuple, frozenset):
        items: Any = value
        return [Type(type(value), ([one for item in items for one in _of_value(item)],))]
    is_constant = isinstance(value, str | bytes | int | float | Enum | EnumType | None)
    return [Type(type(value), value=value)] if is_constant else _ANY


def _collection(cls: type, items: Types) -> Types:
    return [Type(cls, (items,))]


def _items(types: Types, position: int | None = None) -> Types:
    """Return what iteration yields, or with ``position``, what unpacking a tuple puts there."""
    found: Types = []
    for cls, parts, *_ in types:
        if cls is tuple and position is not None and len(parts) > 1:
            found += parts[position] if -len(parts) <= position < len(parts) else _ANY
        elif parts and cls in (*_SEQUENCES, dict, Map):
            found += [one for part in parts[: None if cls is tuple else 1] for one in part]
        elif cls is not NoneType:
            found += _ANY
    return found


class DeclaredTypes:
    """The types in a predicate whose first parameter is the state of the given processes."""

    def __init__(
        self, function: FunctionType, tree: ast.FunctionDef | ast.Lambda, classes: Iterable[type]
    ) -> None:
        self._names, self._state_parameter = LocalNames(tree), tree.args.args[:1]
        self._processes = [Type(cls) for cls in dict.fromkeys(classes)]
        self._outer = dict(function.__globals__)
        with suppress(ValueError):  # a variable of the enclosing function is not assigned yet
            self._outer |= getclosurevars(function).nonlocals
        self._resolving: set[str] = set()
        self._fields_read: dict[Field, Types] = {}

    def uses_only_constants(self) -> bool:
        """Return whether each global or enclosing variable that the predicate reads is constant."""
        names = (node.id for node in self._names.parents if isinstance(node, ast.Name))
        values = (self._outer[n] for n in names if n in self._outer and not self._names.bindings(n))
        return all(_of_value(value) != _ANY for value in values)

    def operands(self, comparison: ast.Compare) -> Operands:
        """Return the types that ``==`` or ``is`` compares. For ``in``, the right are the items."""
        self._fields_read = {}
        left, right = self._of(comparison.left), self._of(comparison.comparators[0])
        if isinstance(comparison.ops[0], ast.In | ast.NotIn):
            right = _items(right)
        return Operands(left, right, self._fields_read)

    def _of(self, node: ast.AST) -> Types:
        match node:
            case ast.Constant(value):
                return _of_value(value)
            case ast.Name(name):
                return self._of_name(name)
            case ast.Attribute(owner, name):
                return self._field(self._of(owner), name)
            case ast.Subscript(owner, index) if not isinstance(index, ast.Slice):
                return [found for one in self._of(owner) for found in self._entry(one, index)]
            case ast.Tuple(parts):
                return [Type(tuple, tuple(map(self._of, parts)))]
            case ast.List(items) | ast.Set(items):
                types = [one for item in items for one in self._of(item)]
                return _collection(_CONSTRUCTORS[type(node)], types)
            case ast.Dict([]):
                return [Type(dict)]
            case ast.ListComp(item) | ast.SetComp(item):
                return _collection(_CONSTRUCTORS[type(node)], self._of(item))
            case ast.Call(ast.Attribute(owner, method), arguments):
                return [r for one in self._of(owner) for r in self._result(one, method, arguments)]
            case ast.Call(ast.Name(name), [argument]) if self._is_built_in(name):
                if name in _CONSTRUCTORS:
                    return _collection(_CONSTRUCTORS[name], _items(self._of(argument)))
                return [Type(int if name == "len" else str)]
        return _ANY

    def _is_built_in(self, name: str) -> bool:
        is_known = name in (*_CONSTRUCTORS, "len", "str")
        return is_known and name not in self._outer and not self._names.bindings(name)

    def _of_name(self, name: str) -> Types:
        if not (bindings := self._names.bindings(name)):
            return _of_value(self._outer.get(name, UNKNOWN))
        if name in self._resolving:
            return _ANY
        self._resolving.add(name)
        types = [one for target in bindings for one in self._of_target(target)]
        self._resolving.remove(name)
        if self._names.may_be_changed(name):  # then it may get items of any type
            return [Type(one.cls) if one.cls in (list, set, dict) else one for one in types]
        return types

    def _of_target(self, target: ast.AST) -> Types:
        if target in self._state_parameter:
            return [Type(_State)]
        match self._names.parents[target]:
            case ast.Assign([_], value) | ast.NamedExpr(_, value):
                return self._of(value)
            case ast.For(_, iterable) | ast.comprehension(_, iterable):
                return _items(self._of(iterable))
            case ast.Tuple(parts) as whole if ast.Starred not in map(type, parts):
                return _items(self._of_target(whole), [*parts].index(target))  # type: ignore[arg-type]
        return _ANY

    def _field(self, owners: Types, name: str) -> Types:
        found: Types = []
        for owner in owners:
            if owner.cls is _State:
                found += self._state_field(name)
            elif isinstance(owner.value, EnumType):
                found += _of_value(owner.value.__members__.get(name, UNKNOWN))
            elif issubclass(owner.cls, Enum) and name == "value":
                found += [one for member in owner.cls for one in _of_value(member.value)]
            elif name in (hints := _hints(owner.cls)):
                field = Field(owner.cls, name)
                self._fields_read[field] = _from_hint(hints[name], (field,))
                found += self._fields_read[field]
            elif owner in self._processes and hints and not hasattr(owner.cls, name):
                continue  # the field belongs to another kind of node
            elif owner.cls is not NoneType:
                found += _ANY
        return found

    def _state_field(self, name: str) -> Types:
        fields = {
            "processes": _collection(list, self._processes),
            "nodes": _from_hint(tuple[str, ...]),
            "operations": _from_hint(list[OperationRecord]),
        }
        return fields.get(name, _ANY)

    def _entry(self, owner: Type, index: ast.expr) -> Types:
        if owner.cls is _State:
            return [*self._processes, Type(NoneType)]
        if owner.cls in (dict, Map):
            return owner.parts[1] if len(owner.parts) == 2 else _ANY
        position = index.value if isinstance(index, ast.Constant) else None
        return _items([owner], position if isinstance(position, int) else None)

    def _result(self, owner: Type, method: str, arguments: Sequence[ast.expr]) -> Types:
        if owner.cls is _State:
            keys, values = _from_hint(str), self._processes
        elif owner.cls in (dict, Map) and len(owner.parts) == 2:
            keys, values = owner.parts
        else:
            return _ANY
        if method == "get":
            return [*values, *(self._of(arguments[1]) if arguments[1:] else _of_value(None))]
        pairs = [Type(tuple, (keys, values))]
        items = {"keys": keys, "values": values, "of_kind": values, "items": pairs}
        return _collection(list, items[method]) if method in items else _ANY


def _hints(cls: type) -> dict[str, Any]:
    try:
        return get_type_hints(cls)
    except Exception:  # annotations are the user's code, and may refer to undefined names
        return {}
