"""Loading and validating a scenario from a name, a file or a dict."""

from __future__ import annotations

import sys
from collections.abc import Mapping
from contextlib import nullcontext, suppress
from pathlib import Path
from typing import Any

from splitbrain._api.errors import ArgumentError
from splitbrain._api.importable_names import drop_stale_code, reference, remember, with_references
from splitbrain.scenarios.loader import (
    FOLDERS,
    ScenarioError,
    ScenarioLike,
    find,
    is_class_name,
    is_search,
    scenario_of,
)
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.process.code_trust import may_import_from
from splitbrain.scenarios.reading.errors import Problem
from splitbrain.scenarios.reading.overrides import format_assignment
from splitbrain.scenarios.searches.class_scenarios import (
    EXPECTED,
    alternative_for,
    fuzzing_scenario_of,
    is_from_scratch,
    scenario_of_class,
    search_of,
)
from splitbrain.scenarios.searches.named_kinds import format_kinds
from splitbrain.sim.programs.command.keys import remembering_trust
from splitbrain.sim.validation import FieldError

_IN_A_DICT = (
    'put the protocol class in a dict: {"protocol": MyProcess, "nodes": 3, "duration": "10s"}'
)


def load(scenario: str | Path | Mapping[str, Any] | Scenario | type, /, **changes: Any) -> Scenario:
    """Load and validate a scenario. Every function that takes a scenario accepts these forms.

    A process class, or its ``module:Class``, stands for its fuzzing scenario: for a subclass of the
    bundled Raft, ``sb.load(MyRaft)`` is ``sb.load("fuzz-raft", protocol=MyRaft)``. A class written
    from scratch gets the scenario for a store, a failure detector, gossip or atomic commit, or else
    ``fuzz-any``. So does a dict with only a class for each kind of node, such as
    ``{"client": Client, "server": Server}``.

    A dict has the keys of a scenario file. Where a file says ``module:name``, a dict may hold the
    module-level class or function itself.
    Modules are imported from ``sys.path``, the current folder and the scenario file's folder.
    A dict may also hold a ``timedelta`` for a duration, a set for a sorted list, and bytes. An enum
    member stands for its name, and becomes a member again where the field's annotation says so.

    An invariant is a function of the global state: ``state.processes`` lists the live processes,
    and ``state["n1"]`` is n1's process, or None while n1 is down. The invariant returns True or
    None if it holds, and False or an error message if it is violated.

    The check ``"linearizable"`` needs no model of your own if the operations are named ``Read`` and
    ``Write``, or ``Get`` and ``Put``. An operation that never completes violates no safety check,
    so add the check ``"progress"`` to detect one.

    Args:
        scenario: The name of a bundled scenario, the path of a YAML file, a dict, a `Scenario`,
            a process class, or a dict of those by kind of node.
        **changes: Scenario keys to override. Write ``__`` for each dot of a nested key:
            ``link__loss="5%"`` sets ``link.loss``. ``mistake="votes-twice"`` selects a seeded bug.

    Returns:
        The validated scenario.

    Raises:
        ScenarioError: If the scenario is missing or invalid. It lists every validation error.
        ArgumentError: If a class or function cannot be imported by name, such as a lambda, or if
            no fuzzing scenario fits a class that is given as the scenario.

    Example:
        ::

            def one_holder(state):
                return sum(process.holding for process in state.processes) <= 1

            scenario = sb.load({
                "protocol": Lock,
                "nodes": 3,
                "link": {"latency": "1ms..20ms", "loss": "5%"},
                "checks": [{"always": {"that": one_holder}}],
                "duration": "10s",
            })
    """
    return load_with(scenario, dotted(changes))


def dotted(changes: Mapping[str, Any]) -> dict[str, Any]:
    """Convert keyword overrides (``link__loss``) to plain data keyed by path (``link.loss``)."""
    if "num_seeds" in changes:
        raise ArgumentError(
            "num_seeds is a command-line option; in Python, a count of seeds is "
            f"seeds={changes['num_seeds']!r}, an argument of campaign() and sweep()"
        )
    return {name.replace("__", "."): with_references(value) for name, value in changes.items()}


def load_with(
    wanted: ScenarioLike | type, overrides: Mapping[str, Any], *, prefers_portable: bool = False
) -> Scenario:
    """Load a scenario like `load`, with overrides keyed by dotted path; see `scenario_of`."""
    drop_stale_code()
    source, overrides = without_class(wanted, overrides)
    is_written_in_python = isinstance(source, Mapping) and _holds_code(source.get("protocol"))
    if isinstance(source, Mapping):
        source = with_references(source)
    elif not (isinstance(source, Scenario) or is_search(source)):
        folder = find(source).parent
        is_own = folder not in FOLDERS.values() and may_import_from(folder)
        if is_own and str(folder.resolve()) not in sys.path:
            sys.path.append(str(folder.resolve()))
    try:
        with remembering_trust() if is_written_in_python else nullcontext():
            scenario = scenario_of(
                source, with_references(overrides), prefers_portable=prefers_portable
            )
    except ScenarioError as error:
        if isinstance(wanted, Mapping) and not {"nodes", "duration"} & {*wanted, *overrides}:
            _suggest_search(wanted, error)
        raise
    remember(scenario.raw)
    return scenario


def _suggest_search(wanted: Mapping[str, Any], error: ScenarioError) -> None:
    """Raise an error that shows how to search a protocol, if a dict holds only its classes."""
    if list(wanted) != ["protocol"]:
        return
    protocol = wanted["protocol"]
    classes = list(protocol.values()) if isinstance(protocol, Mapping) else [protocol]
    if not classes or not all(isinstance(cls, type) for cls in classes):
        return
    if isinstance(protocol, Mapping):
        kinds = ", ".join(f'"{kind}": {cls.__name__}' for kind, cls in protocol.items())
        arguments = f"{{{kinds}}}"
    else:
        arguments = protocol.__name__
    allowed = "a whole scenario, with the keys protocol, nodes and duration"
    hint = f"to let each seed draw the nodes, calls and faults, write:\n  sb.campaign({arguments})"
    problem = Problem(error.problems[0].file, 0, 0, "", list(wanted), allowed, hint)
    raise ScenarioError([*error.problems, problem]) from None


def with_kinds_named[T](source: T) -> T | str:
    """Replace a dict that has only a class for each kind of node by its name."""
    if not isinstance(source, Mapping) or not source or "protocol" in source:
        return source
    if not all(isinstance(cls, type) for cls in source.values()):
        return source
    if invalid := [kind for kind in source if not (isinstance(kind, str) and kind.isidentifier())]:
        raise ArgumentError(f'expected a kind of node, such as "server", got {invalid[0]!r}')
    return format_kinds(with_references(source))


def without_class(
    source: ScenarioLike | type, overrides: Mapping[str, Any]
) -> tuple[ScenarioLike, Mapping[str, Any]]:
    """Replace a class, or its name, by the scenario and the override that it stands for."""
    source = with_kinds_named(source)
    if isinstance(source, str):
        if not is_class_name(source):
            return source, overrides
        scenario, classes = search_of(source, with_references(overrides))
        return scenario, {**classes, **overrides}
    if not callable(source):
        return source, overrides
    search = fuzzing_scenario_of(source)
    if is_from_scratch(source):
        try:
            search = scenario_of_class(reference(source), with_references(overrides))
        except ScenarioError as error:
            raise ArgumentError(f"{error}\nIn Python, {_IN_A_DICT}") from None
    if search is None:
        raise ArgumentError(f"expected {EXPECTED}, got {source!r}; {_advice_for(source)}")
    scenario, path = search
    return scenario, {path: reference(source), **overrides}


def _advice_for(code: object) -> str:
    """Say how to test a class or function that stands for no scenario."""
    with suppress(ArgumentError, FieldError):  # the advised call will report these
        instead = alternative_for(reference(code))
        if instead.changes:
            changes = instead.changes.items()
            keywords = (f"{path.replace('.', '__')}={value!r}" for path, value in changes)
            arguments = ", ".join([repr(instead.scenario), *keywords])
            return f"{instead.reason}:\n  sb.campaign({arguments})"
    return _IN_A_DICT


def _holds_code(protocol: object) -> bool:
    """Return whether a ``protocol`` holds a class or function, which no stored data can."""
    return any(map(callable, protocol.values() if isinstance(protocol, Mapping) else [protocol]))


def assignments(overrides: Mapping[str, Any]) -> tuple[str, ...]:
    """Format overrides as the ``PATH=VALUE`` arguments of ``--set``."""
    return tuple(format_assignment(path, value) for path, value in overrides.items())
