"""Which seeds of a campaign play episodes, and what that adds to their rows.

Such a seed first has its ordinary run. If that does not fail, it searches with
:mod:`splitbrain.search.episodes`. The row of a find is that of the find's script, which it carries.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Any

from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.model import AUTO, EPISODES, Scenario
from splitbrain.scenarios.reading.environments import fixed_paths
from splitbrain.sim.campaign.result_store import Row

PERIOD = 8
"""One seed in so many plays episodes."""
_POSITION = 5  # the seeds before it find the common bugs, in runs that are easier to read
# An ordinary seed costs about a step for each message, and some more to set up. With the following,
# episodes take about two fifths of a campaign's time, however cheap the protocol's runs are.
_SETUP_STEPS, _STEPS_PER_MESSAGE, _MAX_STEPS = 250, 6, 15_000


def is_episode_seed(scenario: Scenario, seed: int) -> bool:
    """Return whether a campaign's seed plays episodes, if the classes' assumptions allow them."""
    if seed % PERIOD != _POSITION:
        return False
    if (wanted := scenario.raw.get(EPISODES)) is not None:
        return bool(wanted)
    # Episodes have faults of their own, so they give way to those that the user has chosen.
    fixed = fixed_paths(scenario)
    has_own_faults = bool(scenario.faults.faults) if fixed is None else "faults" in fixed
    return scenario.nemesis == AUTO and not has_own_faults


def with_episodes(row: Row, scenario: Scenario, run: Callable[[Scenario], Row]) -> Row:
    """Play the episodes of a seed whose ordinary ``row`` has no failure, and return its new row."""
    from splitbrain.search.episodes.search import play_episodes

    steps = min(_STEPS_PER_MESSAGE * (row["delivered"] + _SETUP_STEPS), _MAX_STEPS)
    outcome = play_episodes(scenario, row["seed"], steps)
    if not outcome.n_steps:
        return row
    counts = {"episodes": {"steps": outcome.n_steps, "unconfirmed": outcome.n_unconfirmed}}
    if outcome.script is None:
        return row | counts
    found: Row = run(from_value(outcome.script, scenario.source)) | {"script": outcome.script}
    if not outcome.needs_early_timeout:
        return found | counts
    doubt = {**found["failures"][0], "script": outcome.script}
    return row | counts | {"early_timeout": doubt}


def scripts_of(rows: Iterable[Row]) -> dict[int, Mapping[str, Any]]:
    """Return the scenarios of the seeds that failed in their episodes."""
    return {row["seed"]: row["script"] for row in rows if "script" in row}
