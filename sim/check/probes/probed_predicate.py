"""Finds the parts of a user's predicate that cannot detect a violation, by watching it run.

A *site* is a comparison, a test or a call in the predicate, and has a *probe*. A site is *open*
until its probe is *satisfied*: a comparison has seen values that could be equal, or a test or call
has been reached. Comparisons and tests that are still open after the run are reported.

An instrumented copy runs in place of the predicate until no site is open, so the predicate's code
runs exactly as often as it otherwise would. The functions that it calls by name are watched too.
Methods, partial functions and bundled predicates are not.
"""

from __future__ import annotations

import ast
import operator
import os
from collections.abc import Callable, Iterable
from functools import partial
from types import CellType, CodeType, FunctionType
from typing import Any

from splitbrain._runtime.error_attribution import is_user_code
from splitbrain._runtime.introspection.none_analysis import is_bundled
from splitbrain.protocols.values import Log, Map
from splitbrain.sim.check.probes.constant_folding import can_fail
from splitbrain.sim.check.probes.declared_types import DeclaredTypes
from splitbrain.sim.check.probes.equality import are_unrelated, cannot_equal, describe_types
from splitbrain.sim.check.probes.instrumentation import PROBES, Instrumented, instrument

_OPERATORS: dict[type, Callable[[Any, Any], Any]] = {
    ast.Eq: operator.eq,
    ast.NotEq: operator.ne,
    ast.Is: operator.is_,
    ast.IsNot: operator.is_not,
    ast.In: lambda item, container: item in container,
    ast.NotIn: lambda item, container: item not in container,
}
_VIEWS: tuple[type, ...] = (type({}.keys()), type({}.values()))
_CONTAINERS = (tuple, list, set, frozenset, dict, Map, Log, *_VIEWS)
_MAX_EXAMINED = 64  # examining a larger container would cost more than the user's test


class ProbedPredicate:
    """A predicate during one run. Call ``function``, and in the end read `findings`."""

    def __init__(self, predicate: Callable[..., Any]) -> None:
        self._original, self.open_sites = predicate, 0
        self._probes: dict[CodeType, _Probes | None] = {}
        self.function = self.probed(predicate)
        self._root = next(iter(self._probes.values()), None)

    def probed(self, function: Any) -> Any:
        """Return what to call in place of the predicate or of one of its helpers."""
        if type(function) is not FunctionType or is_bundled(function):
            return function
        if (code := function.__code__) not in self._probes:
            is_helper = bool(self._probes)  # the first function is the predicate itself
            is_library_helper = is_helper and not is_user_code(code.co_filename)
            copy = None if is_library_helper else instrument(function)
            self._probes[code] = _Probes(copy, self) if copy and copy.sites else None
        probes = self._probes[code]
        return function if probes is None else probes.copy_of(function)

    def count_closed_site(self) -> None:
        """Count a site as closed, and go back to the original predicate once none is open."""
        self.open_sites -= 1
        if not self.open_sites:
            self.function = self._original

    def findings(self, process_classes: Iterable[type]) -> dict[str, Any]:
        """Return what the probes saw, as plain data for a `PropertyCoverage`."""
        found: dict[str, Any] = {"satisfied": [], "unrelated": {}, "unreached": {}}
        for probes in filter(None, self._probes.values()):
            for site, (kind, _) in enumerate(probes.copy.sites):
                name, label = probes.name_of(site), probes.copy.labels[site]
                if not probes.is_open[site] and kind != "call":
                    found["satisfied"].append(name)
                elif site in probes.mismatches:
                    types = probes.mismatches[site]
                    found["unrelated"][name] = f"{label} only compared unrelated types, {types}"
                elif kind == "test":
                    found["unreached"][name] = label
        found["cannot_fail"] = self._fatal_sites(process_classes)
        return {key: value for key, value in found.items() if value}

    def _fatal_sites(self, process_classes: Iterable[type]) -> list[str]:
        """Return the comparisons that the declared types rule out, if nothing else can fail."""
        root, function = self._root, self._original
        if root is None or not root.mismatches or not isinstance(function, FunctionType):
            return []
        tree, sites = root.copy.tree, root.copy.sites
        declared = DeclaredTypes(function, tree, process_classes)
        if not declared.uses_only_constants():  # any other object might fail an assertion
            return []
        impossible = [site for site in root.mismatches if declared.rule_out(sites[site].node)]
        # They are to blame only if the predicate could fail as written, but not without them.
        ruled_out = {sites[site].node for site in impossible}
        if not can_fail(tree, set()) or can_fail(tree, ruled_out):
            return []
        return [root.name_of(site) for site in sorted(impossible)]


class _Probes:
    """The probes of one function. Its copy reads ``is_open`` and ``compare``, by site."""

    def __init__(self, copy: Instrumented, predicate: ProbedPredicate) -> None:
        self.copy, self._predicate = copy, predicate
        self.is_open = [True] * len(copy.sites)
        self.compare: dict[int, Callable[[Any, Any], Any]] = {
            site: partial(self._compare, site, type(node.ops[0]))
            for site, (kind, node) in enumerate(copy.sites)
            if kind == "comparison"
        }
        self.mismatches: dict[int, str] = {}
        self._latest: tuple[FunctionType, FunctionType] | None = None
        predicate.open_sites += len(copy.sites)

    def name_of(self, site: int) -> str:
        """Identify a site in the same way in every run, and on every machine."""
        code = self.copy.code
        return f"{os.path.basename(code.co_filename)}:{code.co_firstlineno}:{site}"

    def copy_of(self, function: FunctionType) -> FunctionType:
        """Return the instrumented code as a function, with the variables of the original."""
        if self._latest is None or self._latest[0] is not function:
            code, names = self.copy.code, function.__code__.co_freevars
            cells = dict(zip(names, function.__closure__ or (), strict=True))
            cells[PROBES] = CellType(self)
            closure = tuple(cells[name] for name in code.co_freevars)
            copy = FunctionType(code, function.__globals__, None, function.__defaults__, closure)
            copy.__kwdefaults__ = function.__kwdefaults__
            self._latest = function, copy
        return self._latest[1]

    def close(self, site: int) -> bool:
        """Record that a site is satisfied. Return False, so that the probed test goes on."""
        if self.is_open[site]:
            self.is_open[site] = False
            self._predicate.count_closed_site()
        return False

    def helper(self, site: int, function: Any) -> Any:
        """Return the function to call at a site."""
        probed = self._predicate.probed(function)  # first, because it may add open sites
        self.close(site)
        return probed

    def _compare(self, site: int, kind: type, left: Any, right: Any) -> Any:
        """Evaluate a comparison, and close its site if the operands could have been equal."""
        __tracebackhide__ = True
        result = _OPERATORS[kind](left, right)
        others: Any = (right,)
        if kind in (ast.In, ast.NotIn):
            was_found = result if kind is ast.In else not result
            # Only known containers are examined: iterating over a generator would consume it.
            if was_found or type(right) not in _CONTAINERS:
                self._accept(site, kind)
                return result
            others = right if len(right) <= _MAX_EXAMINED else ()
        # None usually stands for "not yet", so it neither satisfies a site nor counts against it.
        others = [other for other in others if other is not None and left is not None]
        if kind in (ast.Is, ast.IsNot):
            classes: list[type] = [type(left), type(right)]
            is_mismatch = not others or are_unrelated(*classes)
        else:
            is_mismatch = all(cannot_equal((type(left), left), (type(one), one)) for one in others)
        if not is_mismatch:
            self._accept(site, kind)
        elif others and site not in self.mismatches:  # min(), because a set's order varies
            self.mismatches[site] = min(describe_types(type(left), type(one)) for one in others)
        return result

    def _accept(self, site: int, kind: type) -> None:
        self.compare[site] = _OPERATORS[kind]
        self.mismatches.pop(site, None)
        self.close(site)
