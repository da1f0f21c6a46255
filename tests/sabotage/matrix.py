"""Runs the cells of the sabotage matrix.

``python -m tests.sabotage.matrix [ROW[=PATTERN] ...]`` prints a line for each matching cell.
"""

import re
import sys
import time
import warnings
from collections import Counter
from functools import cache
from statistics import median_low
from typing import NamedTuple
from unittest.mock import patch

import splitbrain as sb
from splitbrain.protocols.spec import spec_of
from splitbrain.scenarios.process.registry import resolve
from tests.sabotage.defects import CALL_DEFECTS, CENSUS, Defect, path_of
from tests.sabotage.rows import CORE_ROWS, ROWS, row_of

STOPS = (
    Defect("stall", "one"),
    Defect("stall", "all"),
    Defect("stall", "late"),
    Defect("zombie", "one"),
    Defect("zombie", "all"),
    Defect("nothing"),
)


class Control(NamedTuple):
    """What a correct subclass met in one run. ``steps`` counts from each live node's last boot."""

    possible: frozenset[Defect]
    steps: dict[str, int]
    has_passed: bool


class Result(NamedTuple):
    """What became of a cell.

    The status is ``caught`` (a violation or an exception), ``inconclusive`` (in some scenario,
    no run in which the defect acted held), ``survived``, or ``idle`` (it never acted).
    """

    status: str
    detail: str = ""

    @property
    def needs_reason(self):
        return self.status in ("survived", "idle")


@cache
def load(name, scenario_name, defect):
    row = row_of(name)
    scenario = next(one for one in row.scenarios if one.name == scenario_name)
    path = path_of(row.protocol, defect)
    if not scenario.is_bundled:
        return sb.load({**scenario.keys, "protocol": path})
    return sb.load(scenario.base or scenario.name, **{**scenario.keys, row.protocol_path: path})


def run(name, scenario_name, seed, defect):
    CENSUS.clear()
    # The subclasses only write to the census, and to find that out would triple the cost.
    is_only_written = patch("splitbrain.scenarios.runner.describe_sharing", return_value="")
    with warnings.catch_warnings(), is_only_written:
        warnings.simplefilter("ignore")  # the census is global state, and defects have odd effects
        return sb.run(load(name, scenario_name, defect), seed, trace=False, raises=False)


@cache
def control_of(name, scenario_name, seed):
    """Run the correct subclass, which shows that only its defect can convict another."""
    result = run(name, scenario_name, seed, Defect("control"))
    assert result.verdict != "violated", (name, scenario_name, seed, result.verdict.why)
    processes = {node: result.cluster.nodes[node].process for node in result.scenario.nodes}
    steps = {node: getattr(process, "steps_taken", 0) for node, process in processes.items()}
    steps = {node: count for node, count in steps.items() if count}
    return Control(frozenset(CENSUS.possible), steps, result.passed)


def defects_of(name):
    """Return a row's cells. No class declares its clients' commands, so the control lists them."""
    row = row_of(name)
    cls = resolve(row.protocol).cls
    spec = spec_of(cls)
    listing = [one for one in row.scenarios if name not in CORE_ROWS or not one.is_bundled]
    controls = (control_of(name, one.name, seed) for one in listing for seed in one.seeds)
    met = {defect for control in controls for defect in control.possible}
    of_calls = {defect for defect in met if defect.kind in CALL_DEFECTS}
    for operation in spec.operations:
        of_calls |= {Defect(kind, operation.__name__) for kind in CALL_DEFECTS if kind != "blank"}
    defects = sorted(of_calls, key=lambda defect: (defect.target, defect.kind))
    defects += [Defect("ignore", event.__name__) for event in (*spec.handlers, *spec.observations)]
    defects += [Defect("skip", timer.__name__) for timer in spec.timers]
    defects += [Defect("forget", field) for field in spec.durable]
    if hasattr(cls, "on_start"):
        defects.append(Defect("coldboot"))
    return [*defects, *STOPS]


def aim(defect, control):
    """Return the defect as it applies to one run, or None if it cannot act there."""
    if defect.kind == "nothing":
        return defect
    if defect == Defect("zombie", "one"):
        restarted = (Defect("zombie", node) for node in control.steps)
        return next((aimed for aimed in restarted if aimed in control.possible), None)
    if defect.kind != "stall":
        return defect if defect in control.possible else None
    if not control.steps:
        return None
    if defect.target == "one":
        node = max(control.steps, key=control.steps.get)
        return Defect("stall", f"{node}_{control.steps[node] // 2}")
    steps = median_low(control.steps.values())
    return Defect("stall", f"all_{int(steps * (0.85 if defect.target == 'late' else 0.5))}")


def result_of(name, defect):
    """Try a row's scenarios in order, until one does not pass."""
    is_crude = defect.kind in CALL_DEFECTS or defect in STOPS
    held = held_in_files = 0
    row = row_of(name)
    start = row.starts.get(str(defect))
    for scenario in sorted(row.scenarios, key=lambda one: one.name != start):
        if is_crude and held_in_files and scenario.is_bundled and name in CORE_ROWS:
            break  # `checks: auto` must catch it, since that is all that many users run
        verdicts = Counter()
        for seed in scenario.seeds:
            control = control_of(name, scenario.name, seed)
            aimed = aim(defect, control)
            if aimed is None:
                continue
            try:
                result = run(name, scenario.name, seed, aimed)
            except AttributeError as error:  # a predicate may find a field that was never set
                class_name = path_of(row.protocol, aimed).partition(":")[2]
                assert class_name in "".join(getattr(error, "__notes__", ())), error
                return Result("caught", f"an error that names it, {scenario.name} {seed}")
            if result.verdict == "violated":
                checks = (check for check, verdict in result.checks if verdict == "violated")
                return Result("caught", f"{next(checks, 'exception')}, {scenario.name} {seed}")
            if CENSUS.has_acted and control.has_passed:
                verdicts[result.verdict.verdict] += 1
        if verdicts and not verdicts["ok"]:
            return Result("inconclusive", scenario.name)
        held += verdicts["ok"]
        held_in_files += 0 if scenario.is_bundled else verdicts["ok"]
    return Result("survived", f"{held} runs hold") if held else Result("idle")


def main(arguments):
    for argument in arguments or ROWS:
        name, _, pattern = argument.partition("=")
        for defect in defects_of(name):
            if re.search(pattern, str(defect)):
                started = time.process_time()
                result = result_of(name, defect)
                cost = f"{time.process_time() - started:.1f} s"
                print(name, defect, *result, cost, sep="\t", flush=True)


if __name__ == "__main__":
    main(sys.argv[1:])
