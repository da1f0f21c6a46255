"""Redraws the options of a scenario, so that a few calls reach the code behind them.

Suppose that a search draws ``snapshot_every`` from 0, 20, 5 and 2, and leaves half of its seeds at
the default, 0. An execution of episodes has about five calls, so it would hardly ever take a
snapshot. Most seeds therefore give most counts their smallest positive value, and toss a coin for
each switch. The values are among those that the search lists, so it could have drawn them too.
"""

from __future__ import annotations

from collections.abc import Iterator
from random import Random
from typing import Any

from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.reading.draw_syntax import Choices
from splitbrain.scenarios.reading.errors import ScenarioError
from splitbrain.scenarios.reading.setting_paths import with_values
from splitbrain.scenarios.reading.skipped_draws import applicable_dimensions
from splitbrain.search.episodes.stage import is_playable

_SHARE_OF_SEEDS = 0.75
_SHARE_OF_COUNTS = 0.6


def with_small_options(drawn: Scenario, search: Scenario, rng: Random) -> Scenario:
    """Return what ``search`` has drawn, in most cases with other counts and switches."""
    if rng.random() >= _SHARE_OF_SEEDS or not (settings := dict(_draw_settings(search, rng))):
        return drawn
    try:
        changed = from_value(with_values(drawn.raw, settings), drawn.source)
    except ScenarioError:  # the ordinary seeds report an invalid combination
        return drawn
    return changed if is_playable(changed) else drawn


def _draw_settings(search: Scenario, rng: Random) -> Iterator[tuple[str, Any]]:
    for path, dimension in applicable_dimensions(search).items():
        is_list = isinstance(dimension, Choices) and not dimension.grouped
        if not (is_list and path.startswith("parameters.")):  # a `one_of` ties several together
            continue
        values = [dimension[index][path] for index in range(len(dimension))]
        counts = [value for value in values if type(value) is int and value > 0]
        if all(type(value) is bool for value in values):
            yield path, rng.choice(values)
        elif counts and rng.random() < _SHARE_OF_COUNTS:
            yield path, min(counts)
