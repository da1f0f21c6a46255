"""Clusters of one and two nodes, in which a single voter decides or every node is needed."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Any

from splitbrain._runtime.text import pluralize
from splitbrain.scenarios.auto.fault_model import fault_model
from splitbrain.scenarios.checks.failed_operations import has_succeeded
from splitbrain.scenarios.checks.service_limits import is_raft
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.reading.draw_syntax import parse_draw
from splitbrain.scenarios.reading.drawn_configurations import read_with_draw
from splitbrain.scenarios.reading.environments import Environment, fixed_paths
from splitbrain.scenarios.reading.setting_paths import Raw, values_at
from splitbrain.scenarios.reading.switched_off import is_off
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.verdict.simulator import silence
from splitbrain.sim.faults.plan import Plan
from splitbrain.sim.validation import FieldError

_SIZES = (1, 2)
_BY_NODE = ("clocks", "node_parameters")


def working_sizes(scenario: Scenario) -> frozenset[int]:
    """Return the small sizes at which a search's protocol must work. This may run a pilot."""
    fixed = fixed_paths(scenario)
    if fixed is None or not Environment(fixed=fixed).may_change("nodes") or scenario.kinds.named:
        return frozenset()
    if fault_model(scenario).assumptions.max_failures:  # it was chosen for a larger cluster
        return frozenset()
    if is_raft(scenario):  # a subclass that fails at this size without faults has a bug
        return frozenset(_SIZES)
    return frozenset(size for size in _SIZES if _works_without_faults(scenario, size, fixed))


def _works_without_faults(scenario: Scenario, size: int, fixed: tuple[str, ...]) -> bool:
    small = resized(scenario, Environment(nodes=size, fixed=fixed))
    if small is None:
        return False
    calm = replace(small, nemesis=None, faults=Plan(), metrics=(), sometimes={})
    with silence():
        run = run_scenario(calm, 0, trace=False, raises=False, probing="never")
    # A failure detector is inconclusive here, and after a crash would have no peer left to trust.
    return run.error is None and run.passed and any(map(has_succeeded, run.history))


def resized(scenario: Scenario, environment: Environment) -> Scenario | None:
    """Return a scenario with only its first nodes, or None if it cannot do without the others."""
    assert environment.nodes is not None
    absent = scenario.nodes[environment.nodes :]
    raw: Raw = {**scenario.raw, "draw": None, "nodes": environment.nodes}
    for key in _BY_NODE:
        if raw.get(key):
            raw[key] = {node: one for node, one in raw[key].items() if node not in absent}
    if raw.get("faults"):
        raw["faults"] = [
            fault for fault in raw["faults"] if _fits(fault, absent, environment.nodes)
        ]
    changed = [
        key for key in raw if key not in ("draw", "faults") and raw[key] != scenario.raw.get(key)
    ]
    if raw.get("faults") != scenario.raw.get("faults") and not environment.may_add_faults:
        return None
    workload = raw.get("workload") or []
    if removed := [index for index, entry in enumerate(workload) if _names(entry, absent)]:
        raw["workload"] = [entry for index, entry in enumerate(workload) if index not in removed]
        raw["drawn"] = _record_without_workload(raw)
        changed += [f"workload.{i}" for i in removed if not is_off(scenario.workload[i])]
    parameters = [raw.get("parameters"), raw.get("node_parameters")]
    if not environment.may_change(*changed) or _names(parameters, absent):
        return None
    with suppress(FieldError):
        return read_with_draw(raw, scenario.source)
    return None


def describe_size(nodes: int) -> str:
    """Name the environment of a very small cluster."""
    return f"a cluster of {pluralize(nodes, 'node')}"


def _record_without_workload(raw: Raw) -> Raw | None:
    """Return the key ``drawn``, without what refers to the workload's entries by position."""
    record = raw.get("drawn") or {}
    kept = {}
    for name, dimension in parse_draw(record).items():
        paths = [path for path in dimension.paths if not path.startswith("workload.")]
        if len(paths) == len(dimension.paths):
            kept[name] = record[name]
        elif paths:
            kept[name] = {"one_of": [values_at(raw, paths)]}
    return kept or None


def _fits(fault: Raw, absent: Collection[str], size: int) -> bool:
    counts = (target.get("random", 0) for target in fault.values() if isinstance(target, Mapping))
    return not _names(fault, absent) and all(count <= size for count in counts)


def _names(value: Any, nodes: Collection[str]) -> bool:
    """Return whether a part of a scenario's data names one of ``nodes``."""
    if isinstance(value, Mapping):
        return any(_names(one, nodes) for one in (*value, *value.values()))
    if isinstance(value, list | tuple):
        return any(_names(one, nodes) for one in value)
    return value in nodes
