"""Leaves out of ``fuzz-*`` data what the releases before 1.1 did not have.

Later releases need no such code, because their searches are frozen files. For these early ones a
file would not be enough: stored campaigns, and users' copies of a ``fuzz-*``, may name an early
``release`` and yet have these entries.
"""

from __future__ import annotations

from splitbrain.scenarios.model import ENDS_EARLY
from splitbrain.scenarios.reading.draw_syntax import AIMED_ENTRIES, DEALING, WHEN_OFF
from splitbrain.scenarios.reading.setting_paths import Raw
from splitbrain.scenarios.releases import Release

KEEP_ALIVE = "bundled_raft_keep_alive"
_ADDED_IN = {
    KEEP_ALIVE: (0, 8),
    "bundled_commit_without_faults": (1, 0),
    **dict.fromkeys((*AIMED_ENTRIES, DEALING, WHEN_OFF), (1, 1)),
}
_LATE_TRANSACTIONS = {"recovers": {"tolerates": "auto"}}  # `fuzz-2pc` gained it with `DEALING`


def has_entry(release: Release, name: str) -> bool:
    """Return whether a release heeds the entry of ``draw`` with this name."""
    return release >= _ADDED_IN.get(name, (0, 0))


def without_later_entries(raw: Raw, release: Release) -> Raw:
    """Remove what 1.1 added, so that overrides address the data of an earlier ``release``."""
    if has_entry(release, DEALING):
        return raw
    raw = {key: value for key, value in raw.items() if key != ENDS_EARLY}
    entries, checks = raw.get("draw"), raw.get("checks")
    if not isinstance(entries, dict) or entries.keys().isdisjoint((*AIMED_ENTRIES, DEALING)):
        return raw
    is_commit = raw.get("name") == "fuzz-two-phase-commit" and DEALING in entries
    if is_commit and isinstance(checks, list):
        raw["checks"] = [check for check in checks if check != _LATE_TRANSACTIONS]
    kept = {name: one for name, one in entries.items() if name not in (*AIMED_ENTRIES, DEALING)}
    return {**raw, "draw": kept if kept.keys() - {WHEN_OFF} else None}
