"""Runs the pilot of ``nemesis: auto`` once per campaign.

The pilot runs the user's code, so it runs on a worker like a seed: under a time limit, with its
input files recorded, and without endangering the process that holds the results.
"""

from __future__ import annotations

import math
import pickle
from dataclasses import dataclass, fields, replace
from functools import partial

from splitbrain._runtime.watchdog import TimeUp, call_with_timeout
from splitbrain.scenarios.model import AUTO_NOT_LOADED, Scenario
from splitbrain.scenarios.nemesis_auto.generator import AutoNemesis, AutoSettings, auto_settings
from splitbrain.search.campaign.errors import CampaignError
from splitbrain.search.campaign.job_runner import run_jobs
from splitbrain.search.campaign.seed_job import SeedJob, job_scenario
from splitbrain.search.campaign.seed_rows import error_row
from splitbrain.search.campaign.stored_inputs import StoredInputs
from splitbrain.sim.campaign.pools import Pool
from splitbrain.sim.campaign.result_store import Row

_SEED_LIMITS = 4  # the pilot is two runs, and each records a trace


@dataclass(frozen=True, slots=True)
class _PilotJob(SeedJob):
    def _row(self, seed: int) -> Row:
        measure, limit_s = partial(auto_settings, job_scenario(self)), _SEED_LIMITS * self.limit_s
        try:
            return {"pilot": pickle.dumps(call_with_timeout(limit_s or math.inf, measure).pilot)}
        except (TimeUp, Exception) as error:
            return error_row(error, limit_s)


def with_pilot(
    scenario: Scenario, job: SeedJob, pool: Pool, inputs: StoredInputs
) -> tuple[SeedJob, AutoSettings]:
    """Run the pilot, and return a job that reuses it, with the settings that follow from it.

    Raises:
        CampaignError: If the pilot hangs or kills its worker.
    """
    if not isinstance(scenario.draw, AutoNemesis):
        raise ValueError(AUTO_NOT_LOADED)
    pilot_job = _PilotJob(**{one.name: getattr(job, one.name) for one in fields(job)})
    row: Row = {}
    run_jobs(
        lambda notes: replace(pilot_job, notes=notes), [0], pool, lambda _, got: row.update(got),
        inputs=inputs,
    )  # fmt: skip
    if "pilot" not in row:
        where = "".join(f" (at {place})" for place in row["failures"][0]["traceback"][-1:])
        raise CampaignError(
            f"the trial run of `nemesis: auto` failed: {row['why']}{where}. It runs seed 0 "
            "without the nemesis, and then with one crash or partition"
        )
    scenario.draw.set_pilot(scenario, pickle.loads(row["pilot"]))
    return replace(job, pilot=row["pilot"]), auto_settings(scenario)
