"""Translate a scenario's checks into properties for the model checker.

Observations are not validated against their contracts, as they are in a simulation. Two checks
evaluate fewer rules:

* ``replicated-log``, for Raft, covers election safety, state machine safety, leader completeness,
  log matching, index bounds and equal state machines. If a client writes, some entry must commit.
  Its other invariants, such as monotone terms and commit by a majority, are only simulated. For
  Multi-Paxos it covers one value per slot and equal state machines, but not equal sessions.
* ``agreement`` covers agreement and validity, but not monotone promises or acceptance by a
  majority.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from functools import cache, partial
from typing import TYPE_CHECKING, Any

from splitbrain.protocols.commit.transactions import Transact
from splitbrain.protocols.contract import declaration_of, has_role, is_step_predicate
from splitbrain.protocols.values import NodeId
from splitbrain.scenarios.checks.declared_checks import is_declared_function
from splitbrain.scenarios.checks.inputs.checker_inputs import is_bundled
from splitbrain.scenarios.checks.registry import CHECKS
from splitbrain.scenarios.checks.stores.convergence import difference, initial_values
from splitbrain.scenarios.checks.stores.histories import model_of
from splitbrain.scenarios.checks.transactions.commit import TRANSACTIONS
from splitbrain.scenarios.process.class_loading import import_object, invariant_of
from splitbrain.scenarios.runs.failed_admin_operations import is_administrative_class
from splitbrain.sim.check.linearizable import ModelError
from splitbrain.sim.check.mutual_exclusion import (
    any_in_critical_section,
    at_most_one_in_critical_section,
)
from splitbrain.sim.check.snapshots import NEEDS_BALANCE, expected_total
from splitbrain.sim.explore.history_properties import (
    agreement_property,
    atomic_commit_property,
    consistent,
    contention_property,
    linearizable,
    snapshot_property,
)
from splitbrain.sim.explore.history_variables import Entry, step_entries
from splitbrain.sim.explore.log_invariants import with_log_invariants
from splitbrain.sim.explore.model import Model, OmittedCheck
from splitbrain.sim.explore.properties import Property, always, at_end, on_step, witness
from splitbrain.sim.explore.state import State
from splitbrain.sim.explore.steps import Step
from splitbrain.sim.history.from_simulation import call_to_op_key_value
from splitbrain.sim.validation import FieldError

if TYPE_CHECKING:
    from splitbrain.scenarios.model import CheckSpec, Scenario

_DEPENDS_ON_TIME = "it depends on time, which the model abstracts away"
_HISTORY_CHECKS = ("linearizable", "sequential", "causal", "atomic-transactions")
_CHECKS_NEEDING_CALLS = (*_HISTORY_CHECKS, "atomic-commit", "agreement")


def with_checks(model: Model, scenario: Scenario) -> tuple[Model, list[str]]:
    """Add the scenario's checks to a model, and return (model, notes).

    The notes tell the user which checks were omitted from model checking.
    """
    omitted, notes = [], []
    for spec in scenario.checks:
        has_liveness = spec.parameters.get("bound_us") or spec.has_unknown_bound
        if spec.id == "replicated-log":
            model = with_log_invariants(model)
            if has_liveness:
                notes.append(f"the liveness of the check {spec.id}: {_DEPENDS_ON_TIME}")
            continue
        found = _translate(spec, model, scenario)
        if is_declared_function(spec, scenario.right):
            found = _as_declared(found, spec)
        if isinstance(found, OmittedCheck):
            omitted.append(found)
            notes.append(found.text)
            continue
        if spec.id == "atomic-commit" and has_liveness:
            notes.append(f"the liveness of the check {spec.id}: {_DEPENDS_ON_TIME}")
        model = model.but(properties=(*model.properties, *found))
    return model.but(omitted=(*model.omitted, *omitted)), notes


def _as_declared(
    found: tuple[Property, ...] | OmittedCheck, spec: CheckSpec
) -> tuple[Property, ...] | OmittedCheck:
    """Let the search name a class's property and go on, since it was not written for a model."""
    if isinstance(found, OmittedCheck):
        return found._replace(name=spec.parameters["that"])
    return tuple(replace(prop, is_optional=True) for prop in found)


def _translate(
    spec: CheckSpec, model: Model, scenario: Scenario
) -> tuple[Property, ...] | OmittedCheck:
    if spec.id not in CHECKS:
        return OmittedCheck(spec.id, "it reads a finished run, not a state")
    if spec.id in _CHECKS_NEEDING_CALLS and not any(model.operations.values()):
        # With `--clients 0`, the user chose to leave the scenario's operations out.
        idle = spec.id in _HISTORY_CHECKS and scenario.traffic is None and not scenario.workload
        return OmittedCheck(spec.id, "the model has no client operations", required=idle)
    try:
        properties = tuple(_properties(spec, model, scenario))
    except ModelError as error:
        return OmittedCheck(spec.id, str(error), required=True)
    if properties or spec.id == "converged":  # an earlier check may cover the same field
        return properties
    timed = any(name.endswith("_us") for name in spec.parameters)
    why = _DEPENDS_ON_TIME if timed else "the model checker does not support it"
    return OmittedCheck(spec.id, why)


def _properties(spec: CheckSpec, model: Model, scenario: Scenario) -> Iterator[Property]:
    emits = {kind for cls in scenario.kinds.classes for kind in declaration_of(cls).emits}
    if spec.id == "always" and not spec.parameters.get("from_us"):
        yield replace(invariant(spec.parameters["that"]), hidden=clients_of(model, scenario))
    elif spec.id == "finally":
        yield at_end(spec.parameters["that"], invariant_of(spec.parameters["that"]))
    elif spec.id == "converged":
        yield from _convergence(model, scenario, spec.parameters.get("field", "data"))
    elif spec.id == "agreement":
        # Every server of a bundled protocol reports what it learns, so its acceptors are not read.
        if is_bundled(scenario):
            yield agreement_property()
        else:
            yield agreement_property(emits=emits, model=model, servers=scenario.nodes)
    elif spec.id == "mutual-exclusion":
        if not any(has_role(process, "inside") for process in model.nodes.values()):
            raise ModelError("no node has a bool field `inside`")
        yield always(spec.id, at_most_one_in_critical_section)
        yield witness("somebody is inside", any_in_critical_section)
        yield contention_property()
    elif spec.id == "snapshots":
        if (total := expected_total(model.nodes[node] for node in scenario.nodes)) is None:
            raise ModelError(f"no node has {NEEDS_BALANCE}")
        yield snapshot_property(scenario.nodes, total)
    elif spec.id == "atomic-commit":
        failure_free = not (model.crashes or model.drops or model.partitions)
        yield atomic_commit_property(
            failure_free=failure_free, bundled=is_bundled(scenario), emits=emits
        )
    elif spec.id == "atomic-transactions":
        yield linearizable(TRANSACTIONS, name=spec.id, read=_calls_of(Transact))
    elif spec.id in ("linearizable", "sequential", "causal"):
        calls = [
            call
            for calls in model.operations.values()
            for call in calls
            if _is_data_operation(call)
        ]
        names = tuple(dict.fromkeys(call_to_op_key_value(call)[0] for call in calls))
        sequential_spec = model_of(scenario.traffic, str(spec.parameters.get("model", "")), names)
        if spec.id == "linearizable":
            yield linearizable(sequential_spec, read=_read)
        else:
            yield consistent(sequential_spec, spec.id, len(calls), read=_read)


def clients_of(model: Model, scenario: Scenario) -> tuple[NodeId, ...]:
    """Return the nodes that a model has for its traffic. A simulation's invariants see none."""
    return tuple(node for node in model.nodes if node not in (*scenario.nodes, *model.twins))


def _convergence(model: Model, scenario: Scenario, field: str) -> Iterator[Property]:
    nodes, taken = scenario.nodes, {one.name for one in model.properties}
    initial = {n: getattr(model.nodes[n], field) for n in nodes if hasattr(model.nodes[n], field)}
    if len(initial) < 2:
        raise ModelError(f"fewer than two nodes have the field {field!r}")

    def copies(state: State) -> dict[NodeId, Any]:
        return {n: getattr(state[n], field) for n in initial if state[n] is not None}

    def problem(state: State) -> str | None:
        live = copies(state)
        found = difference(live, field) if live else None
        return None if found is None else found[1]

    # Lazy, so that the search is the first to run on_start, and reports its errors.
    booted = cache(partial(initial_values, scenario, initial, field))

    def changed(state: State) -> bool:
        return any(value not in (initial[n], booted()[n]) for n, value in copies(state).items())

    if f"{field} changes" not in taken:  # another check of this field differs only in its timing
        yield at_end(f"{field} converged" if "converged" in taken else "converged", problem)
        yield witness(f"{field} changes", changed)


def _is_data_operation(call: object) -> bool:
    """Return whether a call is a data operation rather than cluster administration."""
    return not is_administrative_class(type(call))


def _read(step: Step) -> Iterator[Entry]:
    return (
        entry
        for entry in step_entries(step)
        if entry.kind != "call" or _is_data_operation(entry.what)
    )


def _calls_of(operation: type) -> Any:
    def read(step: Step) -> Iterable[Entry]:
        return (e for e in step_entries(step) if e.kind != "call" or isinstance(e.what, operation))

    return read


def invariant(path: str) -> Property:
    """Import ``module:function`` as an invariant of states or of steps.

    Raises:
        FieldError: If there is no such function.
    """
    try:
        function = import_object(path)
        if isinstance(function, Property):
            return function
        predicate = invariant_of(path)
    except FieldError as error:
        raise error.with_path_prefix("invariant") from None
    if is_step_predicate(predicate):
        return replace(on_step(path, predicate), sees_node_steps=True)
    return always(path, predicate)
