"""Reads the labelled subclasses of ``liveness_cases.yaml``, and the scenarios aimed at them."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any, NamedTuple

from splitbrain.scenarios.reading.yaml import read_yaml

_MODULES = {"broken": "liveness_bugs", "correct": "correct_changes"}
_SYSTEM_KEYS = ("protocol", "nodes", "parameters", "checks")


class Case(NamedTuple):
    """A subclass, its label (``broken`` or ``correct``), and the scenario that is aimed at it."""

    name: str
    label: str
    aimed: Mapping[str, Any]

    @property
    def under_nemesis(self) -> Mapping[str, Any]:
        """The same system, with generated faults instead of the aimed ones."""
        system = {key: value for key, value in self.aimed.items() if key in _SYSTEM_KEYS}
        return {**system, "nemesis": "auto"}


def read_cases() -> list[Case]:
    """Return all cases, the broken ones first."""
    entries: Any = read_yaml(Path(__file__).with_name("liveness_cases.yaml").read_bytes()).value
    cases = []
    for entry in entries:
        protocol = f"benchmarks.changes.{_MODULES[entry['label']]}:{entry['class']}"
        aimed = {"protocol": protocol, **entry["scenario"]}
        cases.append(Case(entry["class"], entry["label"], aimed))
    return cases
