"""``failures/seed-N.yaml``: the scenario of a failing seed, with all that the seed drew listed.

Suppose that seed 7 fails because its nemesis crashed the leader twice. Another version of
splitbrain draws other faults for seed 7, and so may this one once the user's class has changed.
The file still has the two crashes. It is an ordinary scenario, which ``splitbrain run`` accepts.
"""

from __future__ import annotations

import math
import warnings
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from splitbrain.scenarios.checks.violation_kinds import current_kind
from splitbrain.scenarios.loader import from_value, read_raw
from splitbrain.scenarios.migrations import scenario_text
from splitbrain.scenarios.model import SCRIPT, Scenario
from splitbrain.scenarios.reading.calm_endings import key_of_listed
from splitbrain.scenarios.reading.errors import ScenarioError
from splitbrain.scenarios.reading.setting_paths import values_at, with_values
from splitbrain.scenarios.runs.nemesis_plan import full_plan
from splitbrain.search.campaign.scenario_edits import FIX_SETTINGS, changed_paths
from splitbrain.sim.campaign.result_store import Row
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.recorder import write_bytes_atomically
from splitbrain.sim.validation import FieldError

Raw = Mapping[str, Any]
_SEEDS_PER_KIND = 5


def failure_file(folder: Path, seed: int) -> Path:
    """Return the path at which a campaign's folder stores the scenario of a failing seed."""
    return folder / "failures" / f"seed-{seed}.yaml"


def doubt_file(folder: Path) -> Path:
    """Return the path of the script whose failure needs an undeclared early timeout."""
    return folder / "early-timeout.yaml"


def write_failures(
    folder: Path, scenario: Scenario, rows: Iterable[Row], stored: Mapping[int, Raw]
) -> None:
    """Store each kind's first failing seeds, and the one that is cheapest to shrink.

    ``stored`` has the seeds that ran from an earlier campaign's files, or from a script.
    """
    for seeds in seeds_by_kind(rows).values():
        for seed in (seeds[0], *sorted(seeds)[:_SEEDS_PER_KIND]):
            file = failure_file(folder, seed)
            if file.exists():
                continue
            # The seed's row has the warnings of its draw, and the error of an impossible one.
            with warnings.catch_warnings(action="ignore"), suppress(FieldError, ScenarioError):
                raw = _resolve(scenario_of_seed(scenario, seed, stored.get(seed)), seed)
                file.parent.mkdir(exist_ok=True)
                write_bytes_atomically(file, scenario_text(raw).encode())


def read_failures(folder: Path, seeds: Iterable[int]) -> dict[int, Raw]:
    """Read the scenarios of those ``seeds`` that have one; a damaged one raises ScenarioError."""
    files = {seed: failure_file(folder, seed) for seed in seeds}
    return {seed: read_raw(file) for seed, file in files.items() if file.is_file()}


def with_fix(stored: Mapping[int, Raw], before: Raw, after: Raw) -> dict[int, Raw]:
    """Carry a change of the campaign's scenario, such as another class, over to its failures.

    Return {} if more than the system under test has changed. A seed's faults and bounds were drawn
    for the former nodes, load and checks, so it must then draw them again.
    """
    paths = changed_paths(before, after)
    if any(path[0] not in FIX_SETTINGS for path in paths):
        return {}
    dotted = [".".join(path) for path in paths]
    values = values_at(after, dotted)
    removed = [path for path in dotted if path not in values]
    return {
        seed: with_values(raw, values, without=values_at(raw, removed))
        for seed, raw in stored.items()
    }


def scenario_of_seed(scenario: Scenario, seed: int, stored: Raw | None) -> Scenario:
    """Return the scenario that gives a campaign's seed its ``stored`` settings and faults.

    That is the campaign's own for as long as it draws the same. Unlike the file, it has the
    nemesis, from which ``decided`` draws other futures.
    """
    if stored is None or not changed_paths(stored, _resolve(scenario, seed)):
        return scenario
    loaded = from_value(stored, scenario.source)
    return replace(
        loaded,
        metrics=scenario.metrics,
        completion=loaded.completion if stored.get(SCRIPT) else scenario.completion,
        from_auto_nemesis=scenario.for_seed(seed).from_auto_nemesis,
    )


def _resolve(scenario: Scenario, seed: int) -> dict[str, Any]:
    drawn = scenario.for_seed(seed)
    raw = {**drawn.stored, "seeds": [seed]}
    if drawn.nemesis is not None:
        plan = full_plan(drawn, Cluster(seed=seed, topology=drawn.topology))
        # A listed fault must take effect unless it is optional, which a drawn one need not.
        added = (replace(fault, optional=True) for fault in plan.faults[len(drawn.faults) :])
        raw["faults"] = drawn.serialize_faults(*added)
        raw |= key_of_listed(drawn, plan)
        del raw["nemesis"]
    return raw


def seeds_by_kind(rows: Iterable[Row]) -> dict[str, list[int]]:
    """Group the failing seeds by kind, in the order in which to shrink them.

    The first is the failure that ``fuzz`` explains first: the earliest one of the lowest seed. The
    others follow by frequency.

    Within a kind, the seeds that are cheapest to shrink come first: those with the earliest
    violation, and then those with the fewest faults. A script of episodes comes last, because it
    keeps its calm, whereas an ordinary run may shrink to a call or two.
    """
    costs: dict[str, dict[int, tuple[bool, float, int, int]]] = {}
    first_kinds: dict[int, str] = {}  # by seed
    for row in rows:
        for failure in row["failures"]:
            faults = sum(planned for planned, *_ in row.get("faults", {}).values())
            cost = "script" in row, failure.get("time_us", math.inf), faults, row["seed"]
            kind = current_kind(failure["kind"])
            costs.setdefault(kind, {}).setdefault(row["seed"], cost)
            first_kinds.setdefault(row["seed"], kind)
    explained = first_kinds[min(first_kinds)] if first_kinds else None
    kinds = sorted(costs, key=lambda kind: (kind != explained, -len(costs[kind]), kind))
    return {kind: [seed for *_, seed in sorted(costs[kind].values())] for kind in kinds}
