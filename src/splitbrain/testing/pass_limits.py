"""Gives a test that passed the limits that ``splitbrain fuzz`` prints under a pass.

Suppose that a subclass of gossip has a ``k`` with which a rumor may die out. Its campaign holds,
but says that delivery was not checked. A test's runs are such a campaign, so we summarize them with
the same code, and read the limits from that summary.
"""

from __future__ import annotations

import warnings
from collections.abc import Mapping
from contextlib import suppress
from typing import Any, NamedTuple

from splitbrain._version import __version__
from splitbrain.report.campaign_brief import limits_of_pass
from splitbrain.scenarios.model import AUTO, Scenario
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.search.campaign.caveat_fields import CAVEAT_FIELDS
from splitbrain.search.campaign.coverage import faults_of
from splitbrain.search.campaign.definition import Campaign
from splitbrain.search.campaign.summary import summarise
from splitbrain.search.campaign.tally import outcome_fields
from splitbrain.sim.campaign.result_store import Row

_REPORTED_ELSEWHERE = (
    *CAVEAT_FIELDS,
    *("methods", "unreached_lines", "properties", "excepted", "tolerated"),
    *("untested", "nemesis"),
)
"""The fields of a row that the plugin reads by itself, or that would decide the test's verdict."""


class _TestCampaign(Campaign):
    """A campaign that is never stored, and whose runs are not slowed by measuring coverage."""

    @property
    def identity(self) -> dict[str, Any]:
        return {"version": __version__}

    @property
    def declared(self) -> dict[str, Any]:
        return {"handled": [], "own_handled": [], "roles": [], "faults": []}


class PassedRuns(NamedTuple):
    """The rows of the runs that a test has made of one scenario, and that passed."""

    scenario: Scenario
    rows: list[Row]

    def add(self, run: RunResult, drawn: Mapping[str, Any]) -> None:
        """Add a run, with the settings that its seed drew."""
        fields = outcome_fields(run)
        row = {key: value for key, value in fields.items() if key not in _REPORTED_ELSEWHERE}
        row |= {"seed": run.seed, "drawn": dict(drawn), "metrics": {}, "delivered": 0}
        row |= {"faults": faults_of(run.usage, run.fault_records), "roles": [], "new_states": []}
        row["handled"] = sorted({type(record.call).__name__ for record in run.history})
        if self.scenario.nemesis == AUTO:  # an example lists its faults, and has no nemesis
            row["has_lasting_crash"] = any(record.left_down for record in run.fault_records)
        self.rows.append(row)

    def limits(self) -> list[str]:
        """Return what these runs do not cover."""
        # This is called from a hook, where an exception would end the whole session.
        with warnings.catch_warnings(action="ignore"), suppress(Exception):
            summary = summarise(_TestCampaign(self.scenario, ()), self.rows)
            return limits_of_pass(summary, self.scenario)
        return []


def record_run(
    passed: dict[int, PassedRuns], scenario: Scenario, run: RunResult, drawn: Mapping[str, Any]
) -> None:
    """Add a run of ``scenario`` to a tally's ``passed_runs``, if it passed."""
    if run.passed:
        passed.setdefault(id(scenario), PassedRuns(scenario, [])).add(run, drawn)
