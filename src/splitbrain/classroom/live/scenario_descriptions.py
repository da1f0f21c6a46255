"""Regenerates a scenario's title and description when interactive edits make them inaccurate."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass

from splitbrain.classroom.live.branch_scenarios import reload_scenario
from splitbrain.scenarios.loader import load_scenario
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.reading.errors import ScenarioError
from splitbrain.sim.faults.faults import Fault
from splitbrain.sim.faults.plan import describe

MAX_FAULTS_LISTED = 12
"""Maximum number of faults listed in a generated description."""


@dataclass(frozen=True, slots=True)
class DescribedFaults:
    """The faults that a scenario's original title and description refer to.

    ``draws`` is true if the description also covers randomly generated faults, and their generator
    (the nemesis) has since been removed from the scenario.
    """

    faults: tuple[Fault, ...]
    draws: bool = False

    @classmethod
    def from_scenario(cls, scenario: Scenario) -> DescribedFaults:
        """Determine which faults a scenario's title and description were written for.

        The faults come from the scenario's source file if there is one, otherwise from the scenario
        itself. A description that differs from the file's, such as a lesson title, is assumed to
        mention no faults.
        """
        original = scenario
        if scenario.source is not None:
            with suppress(OSError, ScenarioError):  # the file was deleted or edited since loading
                original = load_scenario(str(scenario.source))
        if (original.title, original.text) != (scenario.title, scenario.text):
            return cls(())
        nemesis_removed = original.nemesis is not None and scenario.nemesis is None
        return cls(tuple(original.faults), nemesis_removed)

    def update_description(self, scenario: Scenario) -> Scenario:
        """Return the scenario with a description that matches its current faults.

        A new description is generated if a fault that the original described is no longer in the
        scenario.
        """
        faults = tuple(scenario.faults)
        if not self.draws and all(fault in faults for fault in self.faults):
            return scenario
        many = "1 fault" if len(faults) == 1 else f"{len(faults) or 'no'} faults"
        title = f"{scenario.protocol} with {len(scenario.nodes)} nodes and {many}"
        descriptions = [describe(fault) for fault in faults[:MAX_FAULTS_LISTED]]
        if len(faults) > MAX_FAULTS_LISTED:
            descriptions.append(f"{len(faults) - MAX_FAULTS_LISTED} more")
        text = f"Faults: {'; '.join(descriptions)}." if descriptions else ""
        return reload_scenario(scenario, {**scenario.raw, "title": title, "text": text})
