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
from itertools import chain
from types import FunctionType, NoneType, UnionType
from typing import Any, Literal, NamedTuple, Union, get_args, get_origin

from splitbrain.protocols.hints import type_hints
from splitbrain.protocols.values import Log, Map
from splitbrain.sim.check.probes.equality import UNKNOWN, cannot_equal
from splitbrain.sim.check.probes.local_names import LocalNames
from splitbrain.sim.cluster import OperationRecord

_SEQUENCES = (tuple, list, set, frozenset, Log)
_CONCRETE = (*_SEQUENCES, dict, Map, str, bytes, bool, int, float, NoneType)
_CLASS_OF_SYNTAX: Mapping[type[ast.AST], type] = {
    ast.List: list,
    ast.ListComp: list,
    ast.Set: set,
    ast.SetComp: set,
}
_CLASS_OF_BUILT_IN: Mapping[str, type] = {
    "list": list,
    "sorted": list,
    "set": set,
    "frozenset": frozenset,
    "tuple": tuple,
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
        if not self.left or not self.right:
            return False
        return all(
            cannot_equal((left.cls, left.value), (right.cls, right.value))
            for left in self.left
            for right in self.right
        )


def _union(alternatives: Iterable[Types]) -> Types:
    return list(chain.from_iterable(alternatives))


def _from_hint(hint: Any, origin: Origin = ()) -> Types:
    generic = get_origin(hint)
    arguments = [argument for argument in get_args(hint) if argument is not ...]
    if generic is Literal:
        constants = _union(_of_value(value) for value in arguments)
        return [constant._replace(origin=origin) for constant in constants]
    parts = tuple(
        _from_hint(argument, (*origin, index) if origin else ())
        for index, argument in enumerate(arguments)
    )
    if generic in (Union, UnionType):
        return _union(parts)
    cls = generic or hint
    is_concrete = cls in _CONCRETE or isinstance(cls, EnumType) or is_dataclass(cls)
    return [Type(cls, parts, origin=origin)] if is_concrete else _ANY


def _of_value(value: object) -> Types:
    if type(value) in (tuple, frozenset):
        items: Any = value
        return _collection(type(value), _union(_of_value(item) for item in items))
    is_constant = isinstance(value, str | bytes | int | float | Enum | EnumType | None)
    return [Type(type(value), value=value)] if is_constant else _ANY


def _collection(cls: type, items: Types) -> Types:
    return [Type(cls, (items,))]


def _items(types: Types, position: int | None = None) -> Types:
    """Return what iteration yields, or with ``position``, what unpacking a tuple puts there."""
    items: Types = []
    for container in types:
        cls, parts = container.cls, container.parts
        if cls is tuple and position is not None and len(parts) > 1:
            is_in_range = -len(parts) <= position < len(parts)
            items += parts[position] if is_in_range else _ANY
        elif cls is tuple and parts:
            items += _union(parts)
        elif cls in (*_SEQUENCES, dict, Map) and parts:
            items += parts[0]  # for a mapping, these are the keys
        elif cls is not NoneType:
            items += _ANY
    return items


class DeclaredTypes:
    """The types in a predicate whose first parameter is the state of the given processes."""

    def __init__(
        self, function: FunctionType, tree: ast.FunctionDef | ast.Lambda, classes: Iterable[type]
    ) -> None:
        self._names = LocalNames(tree)
        self._state_parameter = tree.args.args[0] if tree.args.args else None
        self._processes = [Type(cls) for cls in dict.fromkeys(classes)]
        self._outer_variables = dict(function.__globals__)
        with suppress(ValueError):  # a variable of the enclosing function is not assigned yet
            self._outer_variables |= getclosurevars(function).nonlocals
        self._resolving: set[str] = set()  # to stop at a name that is defined in terms of itself
        self._fields_read: dict[Field, Types] = {}  # by the current call of `operands`

    def uses_only_constants(self) -> bool:
        """Return whether each global or enclosing variable that the predicate reads is constant."""
        names = [node.id for node in self._names.parents if isinstance(node, ast.Name)]
        for name in names:
            is_outer = name in self._outer_variables and not self._names.bindings(name)
            if is_outer and _of_value(self._outer_variables[name]) == _ANY:
                return False
        return True

    def operands(self, comparison: ast.Compare) -> Operands:
        """Return the types that ``==`` or ``is`` compares. For ``in``, the right are the items."""
        self._fields_read = {}
        left = self._infer(comparison.left)
        right = self._infer(comparison.comparators[0])
        if isinstance(comparison.ops[0], ast.In | ast.NotIn):
            right = _items(right)
        return Operands(left, right, self._fields_read)

    def _infer(self, node: ast.AST) -> Types:
        match node:
            case ast.Constant(value):
                return _of_value(value)
            case ast.Name(name):
                return self._infer_name(name)
            case ast.Attribute(receiver, name):
                return _union(self._infer_attribute(owner, name) for owner in self._infer(receiver))
            case ast.Subscript(receiver, index) if not isinstance(index, ast.Slice):
                owners = self._infer(receiver)
                return _union(self._infer_subscript(owner, index) for owner in owners)
            case ast.Tuple(parts):
                return [Type(tuple, tuple(self._infer(part) for part in parts))]
            case ast.List(items) | ast.Set(items):
                item_types = _union(self._infer(item) for item in items)
                return _collection(_CLASS_OF_SYNTAX[type(node)], item_types)
            case ast.Dict([]):
                return [Type(dict)]
            case ast.ListComp(item) | ast.SetComp(item):
                return _collection(_CLASS_OF_SYNTAX[type(node)], self._infer(item))
            case ast.Call(ast.Attribute(receiver, method), arguments):
                owners = self._infer(receiver)
                return _union(self._infer_method_call(owner, method, arguments) for owner in owners)
            case ast.Call(ast.Name(name), [argument]) if self._is_known_built_in(name):
                if name in _CLASS_OF_BUILT_IN:
                    return _collection(_CLASS_OF_BUILT_IN[name], _items(self._infer(argument)))
                return [Type(int if name == "len" else str)]
        return _ANY

    def _is_known_built_in(self, name: str) -> bool:
        is_known = name in (*_CLASS_OF_BUILT_IN, "len", "str")
        return is_known and name not in self._outer_variables and not self._names.bindings(name)

    def _infer_name(self, name: str) -> Types:
        bindings = self._names.bindings(name)
        if not bindings:
            return _of_value(self._outer_variables.get(name, UNKNOWN))
        if name in self._resolving:
            return _ANY
        self._resolving.add(name)
        types = _union(self._infer_target(target) for target in bindings)
        self._resolving.remove(name)
        if self._names.may_be_changed(name):  # then it may get items of any type
            return [_without_item_types_if_mutable(alternative) for alternative in types]
        return types

    def _infer_target(self, target: ast.AST) -> Types:
        """Return the types that a parameter, or the target of an assignment or loop, receives."""
        if target is self._state_parameter:
            return [Type(_State)]
        match self._names.parents[target]:
            case ast.Assign([_], value) | ast.NamedExpr(_, value):
                return self._infer(value)
            case ast.For(_, iterable) | ast.comprehension(_, iterable):
                return _items(self._infer(iterable))
            case ast.Tuple(parts) as whole if ast.Starred not in map(type, parts):
                position = next(index for index, part in enumerate(parts) if part is target)
                return _items(self._infer_target(whole), position)
        return _ANY

    def _infer_attribute(self, owner: Type, name: str) -> Types:
        if owner.cls is _State:
            return self._infer_state_attribute(name)
        if isinstance(owner.value, EnumType):
            return _of_value(owner.value.__members__.get(name, UNKNOWN))
        if issubclass(owner.cls, Enum) and name == "value":
            return _union(_of_value(member.value) for member in owner.cls)
        hints = _hints(owner.cls)
        if name in hints:
            field = Field(owner.cls, name)
            self._fields_read[field] = _from_hint(hints[name], (field,))
            return self._fields_read[field]
        if owner in self._processes and hints and not hasattr(owner.cls, name):
            return []  # the field belongs to another kind of node
        return [] if owner.cls is NoneType else _ANY

    def _infer_state_attribute(self, name: str) -> Types:
        attributes = {
            "processes": _collection(list, self._processes),
            "all": _collection(list, self._processes),
            "nodes": _from_hint(tuple[str, ...]),
            "operations": _from_hint(list[OperationRecord]),
        }
        return attributes.get(name, _ANY)

    def _infer_subscript(self, owner: Type, index: ast.expr) -> Types:
        if owner.cls is _State:
            return [*self._processes, Type(NoneType)]
        if owner.cls in (dict, Map):
            return owner.parts[1] if len(owner.parts) == 2 else _ANY
        if isinstance(index, ast.Constant) and isinstance(index.value, int):
            return _items([owner], position=index.value)
        return _items([owner])

    def _infer_method_call(self, owner: Type, method: str, arguments: Sequence[ast.expr]) -> Types:
        """Return the result of a method of a mapping, or of the state, which maps node names."""
        if owner.cls is _State:
            keys = _from_hint(str)
            values = self._processes
        elif owner.cls in (dict, Map) and len(owner.parts) == 2:
            keys, values = owner.parts
        else:
            return _ANY
        if method == "get":
            default = self._infer(arguments[1]) if len(arguments) > 1 else _of_value(None)
            return values + default
        if method == "keys":
            return _collection(list, keys)
        if method in ("values", "of_kind"):
            return _collection(list, values)
        if method == "items":
            return _collection(list, [Type(tuple, (keys, values))])
        return _ANY


def _without_item_types_if_mutable(declared: Type) -> Type:
    return Type(declared.cls) if declared.cls in (list, set, dict) else declared


def _hints(cls: type) -> dict[str, Any]:
    try:
        return type_hints(cls)
    except Exception:  # annotations are the user's code, and may refer to undefined names
        return {}
