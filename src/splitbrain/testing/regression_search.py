"""Runs the short campaign of a generated regression test, whose minimal scenario has passed."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple
from uuid import uuid4

from splitbrain._api.importable_names import drop_stale_code
from splitbrain._user_warnings import warn_user
from splitbrain.scenarios.checks.violation_kinds import current_kind
from splitbrain.scenarios.loader import from_bytes, scenario_of
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.reading.yaml import read_yaml, yaml_text
from splitbrain.search.campaign.campaign import SEED_S, Campaign
from splitbrain.search.campaign.episode_seeds import scripts_of
from splitbrain.search.campaign.failure_files import scenario_of_seed
from splitbrain.search.shrinking.output import BASE, SHARED_WITH_SEARCH
from splitbrain.sim.campaign.result_store import Row


class Recurrence(NamedTuple):
    """A seed that has the failure again, with the scenario that repeats it."""

    seed: int
    scenario: Scenario
    why: str


def load_search(search: str, minimal: str, source: Path | None, release: str) -> Scenario:
    """Load the text of a test's search, which takes the protocol of the ``minimal`` scenario."""
    own = read_yaml(search.encode())
    if isinstance(own.value, Mapping) and not own.flaws:  # otherwise the loader reports it
        tested = read_yaml(minimal.encode()).value
        shared = {key: tested[key] for key in SHARED_WITH_SEARCH if key in tested}
        data = {**shared, **own.value}
        if BASE in data:
            return scenario_of(str(data.pop(BASE)), data)
        search = yaml_text(data)
    return from_bytes(search.encode(), source, version=release, is_test=True)


def find_recurrence(search: Scenario, seeds: Iterable[int], kind: str | None) -> Recurrence | None:
    """Run seeds as a campaign does, until one has a failure of ``kind``, or any if that is None."""
    drop_stale_code()  # the job refuses to run if its digest of the code is out of date
    job = replace(Campaign(search, (), metrics=False).job(), limit_s=SEED_S)
    job = replace(job, campaign_id=uuid4().hex)
    rows = []
    for seed in dict.fromkeys(seeds):
        row = job(seed)
        for failure in row["failures"]:
            if kind is None or current_kind(kind) == failure["kind"]:
                scenario = scenario_of_seed(search, seed, scripts_of([row]).get(seed))
                return Recurrence(seed, scenario, f"{failure['kind']}: {failure['why']}")
        rows.append(row)
    _warn_if_masked(rows)
    return None


def _warn_if_masked(rows: list[Row]) -> None:
    """Warn if most seeds did not hold. Another failure may end a run before the bug shows."""
    others = [row for row in rows if row["verdict"] != "ok"]
    if 2 * len(others) <= len(rows):
        return
    commonest, _ = Counter(row["verdict"] for row in others).most_common(1)[0]
    example = next(row for row in others if row["verdict"] == commonest)
    warn_user(
        f"{len(others)} of the search's {len(rows)} seeds are inconclusive or fail in another way, "
        f"so they may not confirm the fix. Seed {example['seed']}: {example['why']}"
    )
