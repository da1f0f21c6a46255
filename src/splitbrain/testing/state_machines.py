"""Explains the failure of a `ClusterMachine`, whose own layer cannot import the reports."""

from __future__ import annotations

import ast
import inspect
import linecache
from collections.abc import Sequence
from traceback import extract_tb
from types import FrameType

from msgspec.structs import replace

from splitbrain._runtime.error_attribution import RunError, describe_error, innermost, is_user_code
from splitbrain.protocols.step import recovered
from splitbrain.report.explanation import explain_witness
from splitbrain.report.explanation.locations import handler_line
from splitbrain.report.explanation.model import Explanation, Location
from splitbrain.report.explanation.properties import fields_read
from splitbrain.report.explanation.witness import Witness
from splitbrain.report.trace_index import LazyEvents
from splitbrain.scenarios.runs.initial_states import process_states
from splitbrain.sim.check.predicates import describe_failed_assertion
from splitbrain.sim.testing.stateful import ClusterMachine, TracedExample
from splitbrain.sim.trace.validate import STEPS
from splitbrain.testing.messages import explanation_text

_NO_STEPS = "The steps are not known: this example could not be repeated with a trace."


def explain_machine(error: BaseException, frames: Sequence[FrameType]) -> None:
    """Add an explanation to an exception whose ``frames`` include a method of a machine."""
    machine_frames = [
        frame for frame in frames if issubclass(type(frame.f_locals.get("self")), ClusterMachine)
    ]
    if not machine_frames:
        return
    user_frames = (frame for frame in machine_frames if is_user_code(frame.f_code.co_filename))
    frame = next(user_frames, machine_frames[-1])
    try:
        example = frame.f_locals["self"]._repeat_with_trace()
        text = _NO_STEPS if example is None else explanation_text(_explain(example, error, frame))
    except Exception as problem:  # it must not abort the session
        text = f"The failure could not be explained: {problem!r}"
    error.add_note(f"\n{text}")


def _explain(example: TracedExample, error: BaseException, frame: FrameType) -> Explanation:
    cluster, invariant = example.cluster, example.invariant
    name = frame.f_code.co_name if invariant is None else invariant.__name__
    method = getattr(frame.f_locals["self"], name, None)
    summary = inspect.getdoc(method) if inspect.ismethod(method) else None
    if isinstance(error, RunError):
        expected = "no handler raises an exception"
    else:
        expected, _, _ = (summary or f"{name} holds").partition("\n")
    happened = _describe_failure(error)
    events = LazyEvents(cluster.recorder)
    last_steps = () if invariant is None or example.event is None else (example.event,)
    processes = {node: recovered(state.process, {}) for node, state in cluster.nodes.items()}
    fields: tuple[str, ...] = ()
    if inspect.ismethod(method) and not isinstance(error, RunError):
        fields = fields_read(inspect.unwrap(method), processes.values())
    # The last step belongs to one node, but the invariant reads these fields on all of them.
    holders = [
        node
        for node, process in processes.items()
        if any(hasattr(process, field) for field in fields)
    ]
    nodes = dict.fromkeys([*(events[number]["node"] for number in last_steps), *holders])
    witness = Witness(
        check=name,
        kind=name,
        property=expected,
        happened=happened.partition("\n")[0],
        time_us=example.time_us,
        nodes=tuple(nodes or cluster.nodes),
        events=last_steps,
        fields=fields,
    )
    explanation = explain_witness(witness, events, process_states(processes, ()))
    steps = []
    for step in explanation.steps:
        event = events[step.event]
        line = handler_line(processes[event["node"]], event) if step.kind in STEPS else None
        steps.append(step if line is None else replace(step, location=Location(*line)))
    return replace(explanation, steps=tuple(steps))


def _describe_failure(error: BaseException) -> str:
    if isinstance(error, RunError):
        return describe_error(innermost(error))
    if isinstance(error, AssertionError):
        return _false_condition(error) or describe_failed_assertion(error)
    return describe_error(error)


def _false_condition(error: AssertionError) -> str | None:
    """Quote an ``assert`` that has no message. pytest's substitute has only values: ``2 <= 1``."""
    place = extract_tb(error.__traceback__)[-1]
    line = place.lineno or 0
    source = "".join(linecache.getlines(place.filename))
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Assert) and node.lineno <= line <= (node.end_lineno or 0):
            text = " ".join((ast.get_source_segment(source, node) or "").split())
            return None if node.msg else f"`{text}` failed"
    return None
