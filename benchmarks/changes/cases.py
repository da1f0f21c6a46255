"""Reads the labelled classes, and the scenarios that are aimed at them."""

from __future__ import annotations

from collections.abc import Mapping
from importlib import import_module
from pathlib import Path
from typing import Any, NamedTuple

from splitbrain.scenarios.reading.yaml import read_yaml

SCRATCH = "scratch"
FEATURES = "features"
GENERAL = "general"
BLIND = "blind"
UNSEEN = "unseen"
_MODULES_BY_SAMPLE = {
    "liveness": ("liveness_bugs", "correct_changes"),
    "reported": ("reported_raft_bugs", "reported_other_bugs", "reported_correct_changes"),
}


class Case(NamedTuple):
    """A class with its label.

    Attributes:
        path: The class, as ``module:Class``.
        sample: The sample that it belongs to, such as ``reported``.
        kind: What it breaks, ``safety`` or ``liveness``, or else ``correct``.
        settings: The overrides that it needs in its ``fuzz-*`` scenario, by path.
        aimed: The scenario that is aimed at it, if there is one.
    """

    path: str
    sample: str
    kind: str
    settings: Mapping[str, Any]
    aimed: Mapping[str, Any] | None = None

    @property
    def name(self) -> str:
        """The name of its class."""
        return self.path.partition(":")[2]

    @property
    def label(self) -> str:
        """``broken`` or ``correct``."""
        return "correct" if self.kind == "correct" else "broken"

    @property
    def search(self) -> str:
        """What to fuzz with its ``settings``: the class, unless those name several kinds."""
        return "fuzz-any" if "protocol" in self.settings else self.path


def read_cases() -> list[Case]:
    """Return the cases that the files ``SAMPLE_cases.yaml`` list."""
    cases = []
    for sample, modules in _MODULES_BY_SAMPLE.items():
        entries: Any = read_yaml(
            Path(__file__).with_name(f"{sample}_cases.yaml").read_bytes()
        ).value
        for entry in entries:
            path = _find_class(entry["class"], modules)
            aimed = {"protocol": path, **entry["scenario"]}
            # Every bug of the sample `liveness` is of that kind.
            kind = entry.get("kind", sample) if entry["label"] == "broken" else "correct"
            cases.append(Case(path, sample, kind, entry.get("settings", {}), aimed))
    return cases


def read_protocol_cases() -> list[Case]:
    """Return the protocols written from scratch and the features, each followed by its bugs."""
    cases = []
    for sample in (SCRATCH, FEATURES, GENERAL, BLIND, UNSEEN):
        listed: Any = read_yaml(Path(__file__).with_name(f"{sample}_cases.yaml").read_bytes()).value
        for protocol in listed["protocols"]:
            module = f"benchmarks.changes.{sample}.{protocol['module']}"
            path = f"{module}:{protocol['correct']}"
            cases.append(Case(path, sample, "correct", _settings(protocol, path)))
            for bug in protocol["bugs"]:
                path = f"{module}:{bug['class']}"
                aimed = {"protocol": path, **bug["scenario"]} if "scenario" in bug else None
                cases.append(Case(path, sample, bug["kind"], _settings(protocol, path), aimed))
    return cases


def _settings(protocol: Mapping[str, Any], path: str) -> dict[str, Any]:
    """Return a protocol's overrides. With several kinds of node, ``path`` is its main class."""
    module, _, _ = path.partition(":")
    kinds = {
        kind: path if name == protocol["correct"] else f"{module}:{name}"
        for kind, name in protocol.get("kinds", {}).items()
    }
    settings = dict(protocol.get("settings", {}))
    return {**settings, "protocol": kinds} if kinds else settings


def _find_class(name: str, modules: tuple[str, ...]) -> str:
    for module in (f"benchmarks.changes.{module}" for module in modules):
        if hasattr(import_module(module), name):
            return f"{module}:{name}"
    raise LookupError(f"expected the class {name} in one of {', '.join(modules)}")
