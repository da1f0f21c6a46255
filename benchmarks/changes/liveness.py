"""Runs the labelled subclasses of ``liveness_cases.yaml`` with ``checks: auto``.

``python -m benchmarks.changes.liveness`` prints each class's verdict in the scenario that is aimed
at it, and under ``nemesis: auto``. It exits with 1 if a correct class is convicted.
"""

from __future__ import annotations

import argparse
from collections import Counter
from collections.abc import Mapping
from pathlib import Path
from typing import Any, NamedTuple

import splitbrain as sb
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


def verdicts_until_violated(scenario: Mapping[str, Any], seeds: int) -> Counter[str]:
    """Count the verdicts of the seeds from 1 on, up to the first violation."""
    loaded = sb.load(dict(scenario))
    verdicts: Counter[str] = Counter()
    for seed in range(1, seeds + 1):
        verdicts[sb.run(loaded, seed=seed, trace=False).verdict.verdict] += 1
        if "violated" in verdicts:
            break
    return verdicts


def main() -> int:
    """Print the verdicts, and return 1 if a correct class is convicted."""
    parser = argparse.ArgumentParser(description="Run the labelled changes with checks: auto.")
    parser.add_argument("names", nargs="*", help="the classes to run (default: all)")
    parser.add_argument("--seeds", type=int, default=50, help="the seeds of nemesis: auto")
    options = parser.parse_args()
    is_correct_convicted = False
    for case in read_cases():
        if options.names and case.name not in options.names:
            continue
        (aimed,) = verdicts_until_violated(case.aimed, 1)
        generated = verdicts_until_violated(case.under_nemesis, options.seeds)
        is_correct_convicted |= case.label == "correct" and "violated" in (aimed, *generated)
        line = f"{case.name:<32}{case.label:<9}aimed: {aimed:<10}nemesis: {dict(generated)}"
        print(line, flush=True)
    return int(is_correct_convicted)


if __name__ == "__main__":
    raise SystemExit(main())
