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


class _Type(NamedTuple):
    """A class, with the types of its items or parts, and its value if that is constant."""

    cls: type
    parts: tuple[Types, ...] = ()
    value: object = UNKNOWN


Types = list[_Type]
"""The alternatives of a union."""
_ANY = [_Type(object)]


class _State:
    """Stands for the predicate's argument."""


def _from_hint(hint: Any) -> Types:
    origin, arguments = get_origin(hint), [one for one in get_args(hint) if one is not ...]
    if origin in (Union, UnionType):
        return [one for argument in arguments for one in _from_hint(argument)]
    if origin is Literal:
        return [one for value in arguments for one in _of_value(value)]
    cls = origin or hint
    is_concrete = cls in _CONCRETE or isinstance(cls, EnumType) or is_dataclass(cls)
    return [_Type(cls, tuple(map(_from_hint, arguments)))] if is_concrete else _ANY


def _of_value(value: object) -> Types:
    if type(value) in (tuple, frozenset):
        items: Any = value
        return [_Type(type(value), ([one for item in items for one in _of_value(item)],))]
    is_constant = isinstance(value, str | bytes | int | float | Enum | EnumType | None)
    return [_Type(type(value), value=value)] if is_constant else _ANY


def _collection(cls: type, items: Types) -> Types:
    return [_Type(cls, (items,))]


def _items(types: Types, position: int | None = None) -> Types:
    """Return what iteration yields, or with ``position``, what unpacking a tuple puts there."""
    found: Types = []
    for cls, parts, _ in types:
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
        self._processes = [_Type(cls) for cls in dict.fromkeys(classes)]
        self._outer = dict(function.__globals__)
        with suppress(ValueError):  # a variable of the enclosing function is not assigned yet
            self._outer |= getclosurevars(function).nonlocals
        self._resolving: set[str] = set()

    def uses_only_constants(self) -> bool:
        """Return whether each global or enclosing variable that the predicate reads is constant."""
        names = (node.id for node in self._names.parents if isinstance(node, ast.Name))
        values = (self._outer[n] for n in names if n in self._outer and not self._names.bindings(n))
        return all(_of_value(value) != _ANY for value in values)

    def rule_out(self, comparison: ast.Compare) -> bool:
        """Return whether the operands of ``==``, ``is`` or ``in`` can never be equal."""
        left, right = self._of(comparison.left), self._of(comparison.comparators[0])
        if isinstance(comparison.ops[0], ast.In | ast.NotIn):
            right = _items(right)
        pairs = [((a.cls, a.value), (b.cls, b.value)) for a in left for b in right]
        return bool(pairs) and all(cannot_equal(*pair) for pair in pairs)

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
                return [_Type(tuple, tuple(map(self._of, parts)))]
            case ast.List(items) | ast.Set(items):
                types = [one for item in items for one in self._of(item)]
                return _collection(_CONSTRUCTORS[type(node)], types)
            case ast.Dict([]):
                return [_Type(dict)]
            case ast.ListComp(item) | ast.SetComp(item):
                return _collection(_CONSTRUCTORS[type(node)], self._of(item))
            case ast.Call(ast.Attribute(owner, method), arguments):
                return [r for one in self._of(owner) for r in self._result(one, method, arguments)]
            case ast.Call(ast.Name(name), [argument]) if self._is_built_in(name):
                if name in _CONSTRUCTORS:
                    return _collection(_CONSTRUCTORS[name], _items(self._of(argument)))
                return [_Type(int if name == "len" else str)]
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
            return [_Type(one.cls) if one.cls in (list, set, dict) else one for one in types]
        return types

    def _of_target(self, target: ast.AST) -> Types:
        if target in self._state_parameter:
            return [_Type(_State)]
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
                found += _from_hint(hints[name])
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

    def _entry(self, owner: _Type, index: ast.expr) -> Types:
        if owner.cls is _State:
            return [*self._processes, _Type(NoneType)]
        if owner.cls in (dict, Map):
            return owner.parts[1] if len(owner.parts) == 2 else _ANY
        position = index.value if isinstance(index, ast.Constant) else None
        return _items([owner], position if isinstance(position, int) else None)

    def _result(self, owner: _Type, method: str, arguments: Sequence[ast.expr]) -> Types:
        if owner.cls is _State:
            keys, values = _from_hint(str), self._processes
        elif owner.cls in (dict, Map) and len(owner.parts) == 2:
            keys, values = owner.parts
        else:
            return _ANY
        if method == "get":
            return [*values, *(self._of(arguments[1]) if arguments[1:] else _of_value(None))]
        pairs = [_Type(tuple, (keys, values))]
        items = {"keys": keys, "values": values, "of_kind": values, "items": pairs}
        return _collection(list, items[method]) if method in items else _ANY


def _hints(cls: type) -> dict[str, Any]:
    try:
        return get_type_hints(cls)
    except Exception:  # annotations are the user's code, and may refer to undefined names
        return {}
