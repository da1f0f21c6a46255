"""Finds the metric families that a sweep must compute for the paths that the user asked for."""

from __future__ import annotations

from collections.abc import Iterable

from splitbrain.scenarios.checks.metrics import METRICS
from splitbrain.search.campaign.errors import CampaignError
from splitbrain.sim.campaign.result_store import Row
from splitbrain.sim.validation import FieldError, did_you_mean


def families_of(paths: Iterable[str], listed: Iterable[str]) -> tuple[str, ...]:
    """Return the families with which ``paths`` begin, given the scenario's ``listed`` ones.

    Raises:
        CampaignError: If a path begins with no known family.
    """
    longest_first = sorted(listed, key=len, reverse=True)
    return tuple(dict.fromkeys(_family_of(path, longest_first) for path in paths))


def stored_families(rows: Iterable[Row]) -> tuple[str, ...]:
    """Return the bundled and installed families in stored rows. Stored data imports no code."""
    found = {family for row in rows for family in row["metrics"]}
    return tuple(name for name in METRICS.names if name in found)


def _family_of(path: str, listed: Iterable[str]) -> str:
    for family in listed:
        if path == family or path.startswith(f"{family}."):
            return family
    module, colon, rest = path.partition(":")
    first = path.partition(".")[0]
    is_function = colon and first not in METRICS.names  # a later key may contain a colon too
    family = f"{module}:{rest.partition('.')[0]}" if is_function else first
    if not (is_function or family in METRICS.names):
        hint = did_you_mean(family, METRICS.names)
        known = f"its path must begin with one of: {', '.join(METRICS.names)}"
        raise CampaignError("; ".join(filter(None, (f"unknown metric {path!r}", known, hint))))
    try:
        return METRICS.parse(family)
    except FieldError as error:
        raise CampaignError(f"unknown metric {path!r}: {error}") from None
