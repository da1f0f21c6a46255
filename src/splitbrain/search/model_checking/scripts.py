"""Writes a counterexample as a script, and lets the simulator confirm it.

A confirmed counterexample is an ordinary failure, which can be run, shrunk and kept as a test. No
script can stand for a cycle, a Byzantine node or a lost write. Nor does one fail if the model has
abstracted from what the failure needs, as by a clock that stands still.
"""

from __future__ import annotations

import warnings
from collections.abc import Collection, Iterator, Sequence
from contextlib import closing, suppress
from typing import Any

from splitbrain._runtime.error_attribution import RunError
from splitbrain.protocols.canonical import to_json_data
from splitbrain.protocols.step import Fire, Invoke
from splitbrain.scenarios.checks.check_names import CheckName
from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.model import SCRIPT, Scenario, split_entry
from splitbrain.scenarios.reading.errors import ScenarioError
from splitbrain.scenarios.reading.fault_model import fault_model
from splitbrain.scenarios.runner import begin, run_scenario
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.traffic.workload import call_of, operation_class, substitute_index
from splitbrain.search.untimed import (
    Timing,
    invocation_of,
    system_of,
    timing_of,
    untimed_check,
    untimed_traffic,
)
from splitbrain.sim.check.result import Violated
from splitbrain.sim.explore.result import Path
from splitbrain.sim.explore.steps import Step
from splitbrain.sim.faults import faults
from splitbrain.sim.faults.moves import (
    CLIENTS,
    MOVE_US,
    OWN,
    joined_lines,
    parse_script,
)
from splitbrain.sim.faults.selection import selects
from splitbrain.sim.units import format_duration
from splitbrain.sim.validation import FieldError, thaw_data

Raw = dict[str, Any]

# A script cannot say what `ctx.choose` returns or how long a timer takes, so we look for a seed.
_MAX_SEEDS = 32


def timing_along(scenario: Scenario, path: Path) -> Timing:
    """Return whether it matters to the classes that a path's timers may have fired early."""
    fires = (one.step for one in path.steps if one.step.kind == "timeout")
    has_timeout = any(step.node in scenario.nodes for step in fires)
    is_allowed = scenario.assumptions.get("early_timers") is True
    return timing_of(scenario) if has_timeout and not is_allowed else "irrelevant"


def confirmed_run(
    scenario: Scenario, path: Path, checks: Collection[str], *, repeats_messages: bool
) -> RunResult | None:
    """Return a simulated run that plays a path and violates one of ``checks``, if there is one.

    Unless the classes tolerate early timers, the script waits for each timer until it is due.

    Args:
        scenario: The scenario that was explored.
        path: The counterexample.
        checks: The names of the scenario's checks that the path violates.
        repeats_messages: Whether a message stays in the model's network once it has arrived.
    """
    steps = [one.step for one in path.steps]
    nodes = {*scenario.nodes, *(scenario.traffic.names if scenario.traffic else ()), ""}
    if path.loop is not None or any(step.lost or step.node not in nodes for step in steps):
        return None
    is_on_time = timing_along(scenario, path) != "irrelevant"
    if is_on_time and not fault_model(scenario).is_asynchronous:
        return None  # a message that is held back during a wait would be too late
    try:
        moves = [*_lines(scenario, steps, repeats_messages)]
    except FieldError:  # a command has an argument that is no plain data
        return None
    trial = _Trial(scenario, checks, _holds(scenario, steps))
    has_choices = any(step.choices for step in steps)
    seeds = range(1, _MAX_SEEDS + 1) if has_choices or is_on_time else [1]
    with warnings.catch_warnings(action="ignore"):  # the search has issued those about the class
        for seed in seeds if moves else ():
            lines = trial.on_time(moves, seed) if is_on_time else moves
            if trial.fails(lines, seed):
                break
        else:
            return None
        # Fields select exactly, but most moves mean the oldest message anyway.
        for index, line in enumerate(lines):
            if "with" in line and "invoke" not in line:
                plain = {key: value for key, value in line.items() if key != "with"}
                if trial.fails([*lines[:index], plain, *lines[index + 1 :]], seed):
                    lines[index] = plain
        return trial.run(lines, seed, trace=True)


class _Trial:
    """Runs scripts on the explored system, with only the checks that should fail."""

    def __init__(self, scenario: Scenario, checks: Collection[str], holds: list[str]) -> None:
        self._source, self._servers, self._checks = scenario.source, scenario.nodes, checks
        self._settings = {"optional": True, **({"hold": holds} if holds else {})}
        ids = {CheckName.parse(name).id for name in checks}
        entries = (one for one in scenario.raw.get("checks", ()) if split_entry(one)[0] in ids)
        self._raw = {**system_of(scenario), "checks": [*map(untimed_check, entries)]}
        if scenario.traffic is not None and (traffic := untimed_traffic(scenario, has_load=False)):
            self._raw["traffic"] = traffic

    def on_time(self, lines: list[Raw], seed: int) -> list[Raw]:
        """Return the moves with a wait in place of each that fires a server's timer."""
        punctual: list[Raw] = []
        for line in lines:
            if line.get("fire") not in self._servers:
                punctual.append(line)
            elif wait_us := self._time_until_due_us(punctual, line, seed):
                punctual.append({"wait": format_duration(wait_us)})
        return punctual

    def _time_until_due_us(self, earlier: list[Raw], fire: Raw, seed: int) -> int:
        """Return how long to wait for a timer after some moves, or 0 if it is not pending."""
        if (scenario := self._load([*earlier, fire], seed)) is None:
            return 0
        fault = scenario.faults.faults[-1]
        assert isinstance(fault, faults.Fire)
        with suppress(RunError), closing(begin(scenario, seed, recorder=None).cluster) as cluster:
            cluster.run_until(fault.at_us - 1)
            for timer in cluster.nodes[fire["fire"]].timers_by_deadline():
                if selects(fault, timer.value):
                    return timer.due - fault.at_us + MOVE_US
        return 0

    def _load(self, lines: list[Raw], seed: int) -> Scenario | None:
        script = {**self._settings, "moves": joined_lines(lines)}
        try:
            return from_value({**self._raw, "seeds": [seed], SCRIPT: script}, self._source)
        except ScenarioError:  # such as for an argument that a file cannot express
            return None

    def fails(self, lines: list[Raw], seed: int) -> bool:
        return self.run(lines, seed) is not None

    def run(self, lines: list[Raw], seed: int, *, trace: bool = False) -> RunResult | None:
        """Return the run of some moves, if it fails before they have ended."""
        if (scenario := self._load(lines, seed)) is None:
            return None
        run = run_scenario(scenario, seed, trace=trace, raises=False)
        end_us = parse_script(scenario.written[SCRIPT]).end_us
        results = (result for name, result in run.checks if name in self._checks)
        violations = (result for result in results if isinstance(result, Violated))
        has_failed = any(one.counterexample.time_us < end_us for one in violations)
        return run if has_failed else None


def _holds(scenario: Scenario, steps: Sequence[Step]) -> list[str]:
    """Return what a script must hold back beside the messages between servers."""
    sends = ((step.node, getattr(effect, "dst", None)) for step in steps for effect in step.effects)
    envelopes = (step.envelope[:2] for step in steps if step.envelope is not None)
    has_own = any(src == dst for src, dst in (*sends, *envelopes))
    return [name for name, is_needed in ((OWN, has_own), (CLIENTS, scenario.traffic)) if is_needed]


def _lines(scenario: Scenario, steps: Sequence[Step], repeats_messages: bool) -> Iterator[Raw]:
    for index, step in enumerate(steps):
        if (line := _line(scenario, step)) is None:
            continue
        comes_again = any(later.envelope == step.envelope for later in steps[index + 1 :])
        if repeats_messages and step.kind == "deliver" and comes_again:
            line["keep"] = True
        if step.escaped is None:
            yield line
        else:
            yield from ({**line, "crash_after": step.escaped}, {"crash": step.node})


def _line(scenario: Scenario, step: Step) -> Raw | None:
    """Return the move for a step. A partition needs none, since the path drops what it cuts off."""
    if step.envelope is not None:
        src, dst, message = step.envelope
        verb = "drop" if step.kind == "lose" else step.kind
        return {verb: type(message).__name__, "from": src, "to": dst, **_fields(message)}
    match step.event:
        case Fire(timer):
            return {"fire": step.node, "type": type(timer).__name__, **_fields(timer)}
        case Invoke(_, operation) if step.node in scenario.nodes:
            return {**_written_call(scenario, operation), "node": step.node}
        case Invoke(_, command):
            return {**invocation_of(command), "client": step.node}
    return {step.kind: step.node} if step.kind in ("crash", "recover") else None


def _written_call(scenario: Scenario, operation: object) -> Raw:
    """Return an operation as the workload writes it, which can express any type of argument."""
    for item, entry in zip(scenario.workload, scenario.raw["workload"], strict=False):
        cls = operation_class(scenario.kinds, item.invoke, item.node)
        for number in range(1, item.times + 1):
            if call_of(item, cls, number) == operation:
                written = {key: entry[key] for key in ("invoke", "with") if key in entry}
                line: Raw = substitute_index(thaw_data(written), number)
                return line
    return invocation_of(operation)


def _fields(value: object) -> Raw:
    fields = {name: data for name, data in to_json_data(value).items() if name != "$"}
    return {"with": fields} if fields else {}
