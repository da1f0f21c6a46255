"""Combines what was assumed for the points of a sweep, for its report."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from splitbrain.scenarios.model import Completion, Omission, Scenario

_VARIES = "(derived for each point)"


def common_completion(
    raw: Mapping[str, Any], shared: Mapping[str, Any], points: Mapping[str, Scenario]
) -> Completion | None:
    """Return what holds for a sweep as a whole, or None if nothing was assumed.

    Args:
        raw: The data to which each point's settings apply.
        shared: The sections that the sweep has added to it.
        points: Each point's scenario, by a description of its settings.
    """
    completions = {name: point.completion for name, point in points.items() if point.completion}
    assumed = dict(shared)
    points_by_omission: dict[Omission, list[str]] = {}
    for name, completion in completions.items():
        for key, value in completion.assumed.items():
            is_common = all(point.raw.get(key) == value for point in points.values())
            assumed[key] = value if is_common else _VARIES
        for omission in completion.omitted:
            points_by_omission.setdefault(omission, []).append(name)
    omitted = [
        omission
        if len(names) == len(points)
        else omission._replace(guarantee=f"{omission.guarantee} with {' or '.join(names)}")
        for omission, names in points_by_omission.items()
    ]
    if not assumed:
        return None
    return Completion(raw, raw, assumed, tuple(omitted), derived_bounds=())
