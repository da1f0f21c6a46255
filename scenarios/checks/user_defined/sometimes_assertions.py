"""Parse and evaluate a scenario's ``sometimes`` section.

It lists coverage conditions: situations that should occur in at least some runs.

Example::

    sometimes:
      two candidates: mychecks:two_candidates                     # a predicate
      leader changes: [mychecks:n1_leads, mychecks:n2_leads]      # predicates in sequence
      write in a partition: {operation: Put, during: partition}   # an operation during a fault
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from splitbrain._runtime.error_attribution import error_location
from splitbrain.protocols.spec import spec_of
from splitbrain.scenarios.process.class_loading import state_predicate_of
from splitbrain.sim.check.sometimes_assertions import CoverageMonitor
from splitbrain.sim.faults import faults as f
from splitbrain.sim.validation import FieldError, Fields, unknown_name_error

if TYPE_CHECKING:
    from splitbrain.scenarios.model import Scenario
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.cluster import Cluster

CoverageCondition = tuple[str, ...] | Mapping[str, str]
"""A coverage condition: a sequence of predicate paths, or an operation during a fault."""
KEY = "sometimes"
_FORMS = "module:function, a list of these, or {operation: Put, during: partition}"
_OUTCOMES = ("ok", "fail", "info")


def parse_coverage_conditions(value: object) -> dict[str, CoverageCondition]:
    """Parse the ``sometimes`` section into coverage conditions by name, or raise FieldErrors."""
    if not isinstance(value, Mapping):
        raise FieldError(value, f"a mapping from names to conditions, each {_FORMS}")
    names = tuple(map(str, value))
    fields = Fields(dict(zip(names, value.values(), strict=True)), names, KEY)
    conditions = {name: fields.read_or_record_error(name, _parse) for name in names}
    fields.raise_errors()
    return conditions


def _parse(condition: object) -> CoverageCondition:
    if isinstance(condition, Mapping):
        fields = Fields(condition, ("operation", "during", "outcome"), "a coverage condition")
        call = {
            "operation": fields.read_required(
                "operation", _text, "the class of an operation, such as Put"
            ),
            "during": fields.read_required("during", _fault, "a kind of fault, such as partition"),
            "outcome": fields.read_optional("outcome", _outcome, ""),
        }
        fields.raise_errors()
        return call
    names = condition if isinstance(condition, (list, tuple)) else (condition,)
    if not names or not all(isinstance(name, str) and ":" in name for name in names):
        raise FieldError(condition, _FORMS)
    for name in names:
        state_predicate_of(name)
    return tuple(names)


def _text(value: object) -> str:
    if not isinstance(value, str):
        raise FieldError(value, "a name")
    return value


def _fault(value: object) -> str:
    if value not in f.NAMES.values():
        raise unknown_name_error(str(value), f.NAMES.values(), "a kind of fault")
    return str(value)


def _outcome(value: object) -> str:
    if value not in _OUTCOMES:
        raise FieldError(value, ", ".join(_OUTCOMES))
    return str(value)


def monitor_coverage_conditions(cluster: Cluster, scenario: Scenario) -> dict[str, CoverageMonitor]:
    """Install a runtime monitor for each coverage condition that consists of predicates."""
    return {
        name: CoverageMonitor(cluster, [state_predicate_of(path) for path in condition])
        for name, condition in scenario.sometimes.items()
        if isinstance(condition, tuple)
    }


def activate_coverage_conditions(
    watched: Mapping[str, CoverageMonitor], cluster: Cluster, scenario: Scenario
) -> None:
    """Validate the coverage conditions and activate their monitors once the nodes have booted.

    Raise FieldError if a condition names an unknown operation, raises an exception, or is already
    true in the initial state. A condition that is true initially is useless, because every run
    would reach it.
    """
    operations = {
        operation.__name__: None
        for node in cluster.nodes.values()
        for operation in spec_of(type(node.process)).operations
    }
    for name, condition in scenario.sometimes.items():
        if isinstance(condition, Mapping) and condition["operation"] not in operations:
            raise unknown_name_error(
                condition["operation"],
                operations,
                "an operation of these nodes",
                (KEY, name, "operation"),
            )
    for name, monitor in watched.items():
        try:
            # A sequence of several predicates may begin with one that holds initially.
            holds_initially = monitor.is_next_predicate_true() and monitor.steps == 1
        except Exception as error:  # user code may raise anything
            allowed = "predicates that do not raise in the initial state"
            raised = f"{type(error).__name__}: {error}, at {error_location(error)}"
            raise FieldError(name, allowed, path=(KEY, name), hint=raised) from None
        if holds_initially:
            allowed = "a coverage condition that is false in the initial state"
            hint = "it would count in every run; make it more specific"
            raise FieldError(name, allowed, path=(KEY, name), hint=hint)
        monitor.waits = True


def coverage_results(run: RunResult) -> dict[str, list[int | None]]:
    """Report the run's progress towards each coverage condition.

    A condition is a sequence of steps that must occur in order. Each result is [steps reached,
    total steps, time in µs at which the last step was reached].
    """
    watched: Mapping[str, CoverageMonitor] = run.attached.get(KEY, {})
    progress: dict[str, list[int | None]] = {}
    for name, condition in run.scenario.sometimes.items():
        if name in watched:
            monitor = watched[name]
            progress[name] = [monitor.reached, monitor.steps, monitor.at_us]
        elif isinstance(condition, Mapping):
            at_us = _called_during(run, condition)
            progress[name] = [int(at_us is not None), 1, at_us]
    return progress


def _called_during(run: RunResult, condition: Mapping[str, Any]) -> int | None:
    """Evaluate a coverage condition of the form "operation X is invoked during fault Y".

    Return the time of the first such invocation, or None if there was none.

    If the condition sets an ``outcome``, the operation must also complete during the fault.
    """
    spans = [
        (record.began_us, run.end_us if record.ended_us is None else record.ended_us)
        for record in run.fault_records
        if record.acted and f.NAMES[type(record.fault)] == condition["during"]
    ]
    for record in run.history:
        if type(record.call).__name__ != condition["operation"]:
            continue
        wanted_outcome = condition["outcome"]
        outcome = record.outcome.kind if record.outcome else "info"
        if wanted_outcome not in ("", outcome):
            continue
        for start_us, end_us in spans:
            is_invoked_during = start_us <= record.invoked_us < end_us
            completes_later = (record.completed_us or start_us) >= end_us
            if is_invoked_during and not (wanted_outcome and completes_later):
                return record.invoked_us
    return None
