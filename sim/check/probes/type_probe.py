"""Checks during a run that the annotations which rule out a comparison are true.

Python does not enforce annotations, and an outdated one must not make a sound predicate look
broken. So a comparison is reported only if its operands' fields had values, and each value had its
declared type. Most predicates have no such comparison, and then nothing is checked.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from functools import lru_cache
from types import FunctionType, NoneType
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain._runtime.introspection.none_analysis import is_bundled
from splitbrain.protocols.contract import is_step_predicate
from splitbrain.protocols.values import Log, Map
from splitbrain.sim.check.probes.constant_folding import can_fail
from splitbrain.sim.check.probes.declared_types import (
    DeclaredTypes,
    Field,
    Operands,
    Origin,
    Type,
    Types,
)
from splitbrain.sim.check.probes.equality import UNKNOWN, describe_types
from splitbrain.sim.check.probes.sites import FunctionSource

if TYPE_CHECKING:
    from splitbrain.sim.cluster import OperationRecord


class _Comparison(NamedTuple):
    """A comparison that the declared types rule out."""

    key: str
    quote: str
    operands: Operands


class _Analysis(NamedTuple):
    """A predicate's impossible comparisons. They are fatal if it has no other way to fail."""

    comparisons: tuple[_Comparison, ...] = ()
    are_fatal: bool = False


def _analyze(function: FunctionType, classes: tuple[type, ...]) -> _Analysis:
    source = FunctionSource.of(function)
    if source is None:
        return _Analysis()
    declared = DeclaredTypes(function, source.tree, classes)
    operands = {node: declared.operands(node) for node in source.comparisons()}
    impossible = [node for node in operands if operands[node].cannot_be_equal()]
    if not impossible:
        return _Analysis()
    # They are to blame only if the predicate could fail as written, but not without them.
    are_fatal = (
        declared.uses_only_constants()  # any other object might fail an assertion
        and can_fail(source.tree, ())
        and not can_fail(source.tree, impossible)
    )
    comparisons = tuple(
        _Comparison(source.key_of(node), source.quote(node), operands[node]) for node in impossible
    )
    return _Analysis(comparisons, are_fatal)


_cached_analysis = lru_cache(maxsize=256)(_analyze)


class TypeProbe:
    """The impossible comparisons of one predicate, and what a run shows about their operands."""

    def __init__(self, predicate: Callable[..., Any], process_classes: Iterable[type]) -> None:
        self._predicate: Any = predicate
        self._classes = tuple(dict.fromkeys(process_classes))
        self._analysis = _Analysis()
        is_of_state = type(predicate) is FunctionType and not is_step_predicate(predicate)
        if is_of_state and not is_bundled(self._predicate):
            self._analysis = _cached_analysis(self._predicate, self._classes)
        self._declared: dict[Field, Types] = {}
        for comparison in self._analysis.comparisons:
            self._declared |= comparison.operands.fields
        self.has_fields = bool(self._declared)
        self._mistyped: set[Field] = set()
        self._seen: set[Origin] = set()

    def inspect(self, owners: Iterable[object]) -> None:
        """Compare the fields of processes or records with their annotations."""
        for owner in owners:
            for field, types in self._declared.items():
                if isinstance(owner, field.owner):
                    value = getattr(owner, field.name, UNKNOWN)
                    if not self._has_any_type(value, types):
                        self._mistyped.add(field)

    def findings(self, history: Sequence[OperationRecord]) -> dict[str, Any]:
        """Return what the run showed, as plain data for a `PropertyCoverage`."""
        if not self._analysis.comparisons:
            return {}
        if self._analysis != _analyze(self._predicate, self._classes):
            return {}  # a global variable that the predicate reads has been assigned since
        self.inspect(history)
        satisfied: list[str] = []  # the comparisons that may be true, since an annotation is wrong
        unrelated: dict[str, str] = {}  # a message for each that the run shows to be impossible
        for key, quote, operands in self._analysis.comparisons:
            left = self._seen_class(operands.left)
            right = self._seen_class(operands.right)
            if not self._mistyped.isdisjoint(operands.fields):
                satisfied.append(key)
            elif left is not None and right is not None:
                types = describe_types(left, right)
                unrelated[key] = f"{quote} only compared unrelated types, {types}"
        findings: dict[str, Any] = {"satisfied": satisfied, "unrelated": unrelated}
        if self._analysis.are_fatal and unrelated and not satisfied:
            # The first is reported. The others are listed because any run may still clear one.
            keys = [comparison.key for comparison in self._analysis.comparisons]
            unseen = [key for key in keys if key not in unrelated]
            findings["cannot_fail"] = [*unrelated, *unseen]
        return {name: value for name, value in findings.items() if value}

    def _seen_class(self, types: Types) -> type | None:
        """Return the class of an operand, unless the run had no value for it but None."""
        for declared in types:
            has_had_value = not declared.origin or declared.origin in self._seen
            if has_had_value and declared.cls is not NoneType:
                return declared.cls
        return None

    def _has_any_type(self, value: object, types: Types) -> bool:
        return any(self._has_type(value, declared) for declared in types)

    def _has_type(self, value: Any, declared: Type) -> bool:
        if declared.cls is object:
            return True
        if not _is_instance(value, declared.cls):
            return False
        if declared.value is not UNKNOWN and value != declared.value:
            return False
        self._seen.add(declared.origin)
        if not declared.parts:
            self.inspect((value,))
            return True
        if isinstance(value, dict | Map) and len(declared.parts) == 2:
            keys, values = declared.parts
            return self._all_have(value.keys(), keys) and self._all_have(value.values(), values)
        if isinstance(value, tuple) and len(declared.parts) > 1:
            has_length = len(value) == len(declared.parts)
            return has_length and all(map(self._has_any_type, value, declared.parts, strict=False))
        if isinstance(value, tuple | list | set | frozenset | Log):
            return self._all_have(value, declared.parts[0])
        self.inspect((value,))  # a generic dataclass
        return True

    def _all_have(self, values: Iterable[object], types: Types) -> bool:
        return all(self._has_any_type(value, types) for value in values)


def _is_instance(value: object, cls: type) -> bool:
    """Like ``isinstance``, but an int is a float, and a subclass must not redefine ``==``."""
    if cls is float and type(value) is int:
        return True
    declared_equality: object = cls.__eq__
    return isinstance(value, cls) and type(value).__eq__ is declared_equality
