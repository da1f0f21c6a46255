"""Decides what it means that an operation of a bundled ``fuzz-*`` succeeded in no seed.

Suppose that no joint membership change succeeds in forty seeds of ``fuzz-raft``. The class under
test may refuse them all, or our own faults may have left no room for one. So we run the bundled
class in the seeds that called the operation, as a *control*. The campaign is inconclusive only if
the operation succeeds there, and otherwise gets a note.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from splitbrain._runtime import shell
from splitbrain.scenarios.reading.overrides import format_assignment
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.runs.failed_admin_operations import (
    attempted_operations,
    optional_operations,
    optional_successes,
)
from splitbrain.scenarios.setup_advice.changed_settings import bundled_original
from splitbrain.scenarios.setup_advice.drawn_options import options_of
from splitbrain.scenarios.verdict import control as controls
from splitbrain.scenarios.verdict.simulator import silence

if TYPE_CHECKING:
    from splitbrain.scenarios.model import Scenario
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.campaign.result_store import Row

CONTROL_KEY = "bundled_class_succeeds"
"""The key of a campaign's summary that has the result of `run_control`."""
_MAX_CONTROL_SEEDS = 100  # for each operation
# One more random draw gives a correct subclass other schedules, so a single success of the control
# may be luck. Whatever an operation's rate, the chance that it succeeds in four seeds for one of
# two equally good classes, and in none for the other, is at most about 1 %.
_CONVINCING_SEEDS = 4


def drawn_operation_fields(run: RunResult) -> Row:
    """Return the fields of a run's row that say which of our own operations it attempted.

    They are empty unless the run has optional operations from a bundled ``fuzz-*``.
    """
    scenario = run.scenario
    optional = optional_operations(scenario)
    original = bundled_original(scenario.raw) if optional else None
    if original is None or original.draw is None:
        return {}
    # A draw may change an entry's arguments, but only the user changes what it invokes.
    pairs = zip(scenario.workload, original.workload, strict=False)
    our_entries = tuple(item for item, ours in pairs if item.invoke == ours.invoke)
    if scenario.environment is not None and len(scenario.workload) < len(original.workload):
        # A very small cluster has lost the entries that name its absent nodes.
        our_invokes = {item.invoke for item in original.workload}
        our_entries = tuple(item for item in scenario.workload if item.invoke in our_invokes)
    ours = optional_operations(replace(scenario, workload=our_entries))
    attempted = attempted_operations(run.history)
    return {
        "drawn_operations": {name: name in attempted for name in optional if name in ours},
        "is_bundled_class": scenario.kinds.classes == original.kinds.classes,
    }


class OptionalOperations:
    """Totals over the optional operations of many runs.

    Attributes:
        control: For some drawn operations, whether they succeed for the bundled class.
    """

    def __init__(self, control: Mapping[str, bool]) -> None:
        self.control = control
        self._succeeded: set[str] = set()
        self._users_own: set[str] = set()
        self._drawn: set[str] = set()  # only those that some run attempted
        self._seeds_of_other_class: dict[str, list[int]] = {}

    def add(self, row: Row) -> None:
        """Add one run's row."""
        is_attempted = row.get("drawn_operations", {})
        for name, successes in row.get("optional_operations", {}).items():
            if successes:
                self._succeeded.add(name)
            if name not in is_attempted:
                self._users_own.add(name)
            elif is_attempted[name]:
                self._drawn.add(name)
                if not row["is_bundled_class"]:
                    self._seeds_of_other_class.setdefault(name, []).append(row["seed"])

    @property
    def seeds_for_control(self) -> dict[str, list[int]]:
        """The seeds that attempted each drawn operation that a subclass never completed."""
        by_name = sorted(self._seeds_of_other_class.items())
        return {name: seeds for name, seeds in by_name if name not in self._succeeded}

    def _missing(self) -> list[str]:
        """List the operations that had to succeed in some run, and did not."""
        # Without a control, as in a sweep, nothing excuses the class.
        unexcused = {name for name in self.seeds_for_control if self.control.get(name, True)}
        return sorted((self._users_own - self._succeeded) | unexcused)

    @property
    def problem(self) -> str:
        """Why the runs are inconclusive; empty if they are not."""
        if not (missing := self._missing()):
            return ""
        names = "; ".join(missing)
        if all(name in self.control for name in missing):
            return (
                "an operation succeeded in no run, although it does for the bundled class in the "
                f"same seeds: {names}"
            )
        return f"an operation succeeded in no run: {names}; check its arguments, or run more seeds"

    def notes(self) -> Iterator[str]:
        """Name the drawn operations that never succeeded, through no fault of the class."""
        if untested := sorted(self._drawn - self._succeeded - {*self._missing()}):
            yield f"run more seeds to test what succeeded in none of these: {'; '.join(untested)}"


def switch_off_notes(scenario: Scenario, control: Mapping[str, bool]) -> Iterator[str]:
    """Offer the settings that leave out each operation which only the bundled class completes."""
    # A name may go on to list the parts of its operation, as in "ChangeMembership (AddVoter)".
    refused = {name.partition(" ")[0] for name, succeeds in control.items() if succeeds}
    if not refused:  # `options_of` would load the bundled scenario for nothing
        return
    for option in options_of(scenario):
        if option.operation in refused:
            settings = (format_assignment(path, value) for path, value in option.off.items())
            flags = shell.join(shell.set_options(settings))
            cls = scenario.right.classes[0].__name__
            yield f"if {cls} does not support {option.words}, fuzz it with {flags}"


def run_control(scenario: Scenario, seeds_by_operation: Mapping[str, list[int]]) -> dict[str, bool]:
    """Return for each operation whether it succeeds for the bundled class in the given seeds.

    It must succeed in `_CONVINCING_SEEDS` of them, or in more than half. An operation is omitted
    if the bundled class cannot run the scenario.
    """
    successes_by_seed: dict[int, Mapping[str, int]] = {}

    def succeeds(name: str, bundled: Scenario, seed: int) -> bool:
        if seed not in successes_by_seed:
            with silence():
                run = run_scenario(replace(bundled, checks=()), seed, trace=False, probing="never")
            successes_by_seed[seed] = optional_successes(bundled, run.history, run.settled)
        return bool(successes_by_seed[seed].get(name))

    control = {}
    for name, all_seeds in seeds_by_operation.items():
        seeds = all_seeds[:_MAX_CONTROL_SEEDS]
        needed = min(_CONVINCING_SEEDS, len(seeds) // 2 + 1)
        answer, _ = controls.run_control(scenario, partial(succeeds, name), seeds, needed=needed)
        if answer != "cannot-run":
            control[name] = answer == "passes"
    return control
