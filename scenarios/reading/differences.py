"""Lists the settings in which a scenario's plain data differs from another scenario's."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from splitbrain.scenarios.model import AUTO, Scenario
from splitbrain.scenarios.reading.draw_syntax import parse_draw
from splitbrain.scenarios.reading.setting_paths import without_alias

# A heading names the seed, the seeded bug and the drawn settings in any case.
_NOT_SETTINGS = (
    *("name", "title", "text", "seeds", "mistake", "metrics"),
    *("draw", "drawn", "fitted", "ends_early", "ends_in_calm", "episodes"),
)
_WRITTEN_BY_AUTO = ("faults", "duration", "traffic", "workload", "clocks", "time_scale")


def differences_from(original: Scenario, raw: Mapping[str, Any]) -> dict[str, Any]:
    """Return the values by path that differ from the original's; None for a removed one.

    The result leaves out what the seed has drawn.
    """
    ignored = [*_NOT_SETTINGS]
    for dimension in parse_draw(raw.get("drawn")).values():
        ignored += [without_alias(dict(raw), path) for path in dimension.paths]
        ignored += map(_up_to_list_item, dimension.paths)
    if _is_from_auto_nemesis(raw, original):
        raw = {**raw, "nemesis": AUTO}
        ignored += [*_WRITTEN_BY_AUTO, "link.fifo"]
    # A run's scenario lists a loss that ends as a fault, whereas a loaded one does not.
    as_run = replace(original, draw=None, nemesis=None).for_seed(0)
    differences = (dict(_differences(own.raw, raw, ignored)) for own in (original, as_run))
    return min(differences, key=len)


def _up_to_list_item(path: str) -> str:
    """Shorten ``checks.0.bound`` to ``checks.0``, since a path may skip the name of the check."""
    parts = path.split(".")
    lengths = (length for length, part in enumerate(parts, 1) if part.isdecimal())
    return ".".join(parts[: next(lengths, len(parts))])


def _is_from_auto_nemesis(raw: Mapping[str, Any], original: Scenario) -> bool:
    """Return whether ``nemesis: auto`` has replaced itself by what it generated for a seed."""
    has_other_faults = raw.get("faults") != original.raw.get("faults")
    return "time_scale" in raw and "nemesis" not in raw and has_other_faults


def _differences(
    old: Mapping[str, Any], new: Mapping[str, Any], ignored: list[str], prefix: str = ""
) -> Iterator[tuple[str, Any]]:
    for key in {**new, **old}:
        path = f"{prefix}{key}"
        before, after = old.get(key), new.get(key)
        if path in ignored or (before == after and (key in old) == (key in new)):
            continue
        if isinstance(after, Mapping) and isinstance(before or {}, Mapping):
            yield from _differences(before or {}, after, ignored, f"{path}.")
        elif not _differ_only_in_ignored_items(before, after, ignored, f"{path}."):
            yield path, after


def _differ_only_in_ignored_items(old: Any, new: Any, ignored: list[str], prefix: str) -> bool:
    """Return whether two lists differ only in items such as ``checks.0``."""
    old = old or []  # an aimed case may append to a list that the original lacks
    if not (isinstance(old, list) and isinstance(new, list) and new and len(old) <= len(new)):
        return False
    old_items, new_items = ({str(i): item for i, item in enumerate(one)} for one in (old, new))
    return not any(_differences(old_items, new_items, ignored, prefix))
