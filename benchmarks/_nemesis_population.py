"""The seeded bugs that crash and network faults can expose, and their fault-free scenarios."""

from __future__ import annotations

import random
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from ruamel.yaml import YAML

from splitbrain.scenarios.process.node_kinds import parse_kinds
from splitbrain.scenarios.process.profiles import plain_sections
from splitbrain.scenarios.process.seeded_bugs import SEEDED_BUGS

Raw = dict[str, Any]

_DATA = YAML(typ="safe").load(Path(__file__).with_suffix(".yaml"))
_MERGED_KEYS = ("parameters", "traffic", "link")

EXCLUDED: Mapping[str, str] = {bug: why for why, bugs in _DATA["excluded"].items() for bug in bugs}
FAULT_FREE: tuple[str, ...] = tuple(_DATA["fault_free"])
TUNING: tuple[str, ...] = tuple(_DATA["tuning"])
BASE_OF: Mapping[str, str] = {
    bug: name for name, entry in _DATA["bases"].items() for bug in entry["bugs"]
}
POPULATION: tuple[str, ...] = tuple(sorted(BASE_OF.keys() - FAULT_FREE))


def base(name: str) -> Raw:
    """Return a base scenario, which has the correct protocol and no faults."""
    raw = _written_base(name)
    # Every protocol gets the same clients, whatever a scenario file would assume for it.
    return raw | plain_sections(raw, parse_kinds(raw["protocol"]))


def _written_base(name: str) -> Raw:
    entry = dict(_DATA["bases"][name])
    del entry["bugs"]
    parent = _written_base(entry.pop("extends")) if "extends" in entry else _DATA["defaults"]
    merged = {
        key: parent[key] | entry[key] for key in _MERGED_KEYS if key in parent and key in entry
    }
    return {**parent, **entry, **merged, "name": name, "title": name}


def with_bug(raw: Raw, name: str) -> Raw:
    """Enable a seeded bug. One that no bundled scenario catches is accepted only by its path."""
    bug = SEEDED_BUGS[name]
    return {**raw, "mistake": name if bug.scenarios else bug.path}


def sample(size: int, seed: int, without: Iterable[str] = ()) -> list[str]:
    """Draw bugs from the population, leaving out ``without`` and those used for tuning."""
    candidates = sorted(set(POPULATION).difference(TUNING, without))
    if not 0 < size <= len(candidates):
        raise ValueError(f"sample size: expected 1 to {len(candidates)}, got {size}")
    return random.Random(seed).sample(candidates, size)
