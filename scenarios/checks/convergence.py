"""The ``converged`` check, which requires all live nodes to hold equal data when a run ends."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Any

from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.step import Recording, Start, dispatch
from splitbrain.protocols.values import NodeId
from splitbrain.scenarios.checks.checker_inputs import stable_from
from splitbrain.sim.check.result import Ok, Result, Unknown, build_violation

if TYPE_CHECKING:
    from splitbrain.scenarios.model import Scenario
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.cluster import OperationRecord


def converged(run: RunResult, p: Mapping[str, Any]) -> Result:
    """Check that all live nodes hold equal values in field ``p["field"]`` at the end of the run.

    Node kinds that lack the field are skipped. Tombstones in a map (entries whose ``death`` is not
    None) are ignored, because nodes discard them at different times. For the bundled CRDTs and
    anti-entropy, the common value must also match the updates that were acknowledged to clients.
    """
    field, nodes, kinds = str(p["field"]), run.cluster.nodes, run.scenario.kinds
    with_field = [k for k in kinds if all(hasattr(nodes[name].process, field) for name in k.nodes)]
    if not with_field:
        classes = " and ".join(cls.__name__ for cls in kinds.classes)
        available = ", ".join(
            dict.fromkeys(f for cls in kinds.classes for f in spec_of(cls).fields)
        )
        return Unknown(
            f"nothing to compare: {classes} has no field {field!r}; available fields: {available}"
        )
    correct = run.cluster.non_byzantine_nodes  # includes clients
    up = [n for kind in with_field for n in kind.nodes if n in correct and correct[n].up]
    if len(up) < 2:
        live_nodes = f"only {up[0]} is up" if up else "no node is up"
        return Unknown(
            f"nothing to compare: {live_nodes} at the end; comparing {field} needs two nodes "
            "that are running"
        )
    values = {name: getattr(run.cluster.nodes[name].process, field) for name in up}
    found = difference(values, field)
    problems = None if found else _value_problems(run, up, field)
    if problems is not None and (problem := next(problems, None)):
        return build_violation(f"all live nodes agree, but {problem}", tuple(up), run.end_us)
    if not any(value or isinstance(value, int) for value in values.values()):  # 0 is a value
        return Unknown(
            f"nothing to compare: the field {field} is empty on all live nodes ({', '.join(up)})"
        )
    if not any(map(_succeeded, run.history)) and values == initial_values(run.scenario, up, field):
        return Unknown(
            f"nothing to compare: no operation changed the field {field} on any live node "
            f"({', '.join(up)})"
        )
    if found is not None:
        if run.end_us <= stable_from(run):
            return Unknown(
                "the run ended before the last fault did, so convergence cannot be "
                "checked; increase the scenario's duration"
            )
        return build_violation(found[1], found[0], run.end_us)
    if run.end_us < stable_from(run):
        return Unknown("the run ended while a fault was in force, so convergence cannot be checked")
    verified = "" if problems is None else ", which matches the acknowledged updates"
    return Ok(f"{len(values)} nodes hold the same {field}{verified}")


def _value_problems(run: RunResult, up: list[NodeId], field: str) -> Iterator[str] | None:
    from splitbrain.scenarios.checks.final_values import value_problems  # imports the protocols

    if len(run.cluster.non_byzantine_nodes) < len(run.cluster.nodes):
        return None  # a Byzantine replica can forge updates
    return value_problems(run.cluster.nodes[up[0]].process, field, run.history, up)


def initial_values(scenario: Scenario, nodes: Iterable[NodeId], field: str) -> dict[NodeId, object]:
    """Return each node's value of ``field`` just after its first boot."""
    make = scenario.maker()
    booted = {name: make(name) for name in nodes}
    for name, process in booted.items():
        dispatch(process, Start(), Recording(me=name))
    return {name: getattr(process, field) for name, process in booted.items()}


def _succeeded(call: OperationRecord) -> bool:
    return call.outcome is not None and call.outcome.kind == "ok"


def difference(
    values: Mapping[NodeId, object], field: str
) -> tuple[tuple[NodeId, NodeId], str] | None:
    """Return the first two nodes whose values differ and a description, or None if all agree."""
    (first, value), *others = values.items()
    reference = _without_tombstones(value)
    for node, other in others:
        held = _without_tombstones(other)
        if held != reference:
            where = _first_difference(first, reference, node, held)
            return (first, node), f"{first} and {node} hold different {field} at the end{where}"
    return None


def _without_tombstones(value: object) -> object:
    """Return a map without its tombstones, or any other value unchanged."""
    if not isinstance(value, Mapping):
        return value
    return {key: one for key, one in value.items() if getattr(one, "death", None) is None}


def _first_difference(a: str, one: object, b: str, other: object) -> str:
    if isinstance(one, Mapping) and isinstance(other, Mapping):
        for key in dict.fromkeys((*one, *other)):
            if one.get(key) != other.get(key):
                return f"; {key}: {one.get(key)!r} at {a}, {other.get(key)!r} at {b}"
    return ""
