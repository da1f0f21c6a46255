"""Measures whether ``checks: auto`` tells a broken subclass from a correct one.

Each class runs under ``nemesis: auto`` until its first violation. Those about liveness also run in
a scenario that is aimed at them. All labels are model-labelled.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

import splitbrain as sb
from benchmarks import Measurement
from benchmarks.changes.liveness import read_cases
from splitbrain.search.campaign.tally import tolerated_vacuous_runs

_SEEDS = 50


class _Group(NamedTuple):
    """The scenarios of the classes that have one label, by the name of the class."""

    title: str
    is_broken: bool
    seeds: int
    scenarios: Mapping[str, Mapping[str, Any]]


def _groups() -> list[_Group]:
    # At the top, this import would run the module twice under `python -m …raft_variants`.
    from benchmarks.changes.raft_variants import VARIANTS

    groups = []
    for label, is_broken in (("broken", True), ("correct", False)):
        cases = [case for case in read_cases() if case.label == label]
        aimed = {case.name: case.aimed for case in cases}
        generated = {case.name: case.under_nemesis for case in cases}
        groups.append(_Group(f"liveness, {label}, aimed scenario", is_broken, 1, aimed))
        groups.append(_Group(f"liveness, {label}, nemesis", is_broken, _SEEDS, generated))
    for label, is_broken in (("unsafe", True), ("safe", False)):
        variants = {one.name: one.under_nemesis for one in VARIANTS if one.is_safe != is_broken}
        groups.append(_Group(f"variants of Raft, {label}, nemesis", is_broken, _SEEDS, variants))
    return groups


def _verdict_of(scenario: Mapping[str, Any], seeds: int) -> str:
    """Return ``violated`` if any seed is, and ``unknown`` if many are inconclusive."""
    loaded = sb.load(dict(scenario))
    inconclusive = 0
    for seed in range(1, seeds + 1):
        verdict = sb.run(loaded, seed=seed, trace=False).verdict.verdict
        if verdict == "violated":
            return verdict
        inconclusive += verdict == "unknown"
    return "ok" if inconclusive <= tolerated_vacuous_runs(seeds) else "unknown"


def run(smoke: bool) -> list[Measurement]:
    """Count the violated classes of each label, and name those that contradict it."""
    rows = []
    for group in _groups():
        scenarios = list(group.scenarios.items())[: 1 if smoke else None]
        verdicts = {name: _verdict_of(one, 1 if smoke else group.seeds) for name, one in scenarios}
        expected = "violated" if group.is_broken else "ok"
        others = [f"{name}: {found}" for name, found in verdicts.items() if found != expected]
        violated = list(verdicts.values()).count("violated")
        rows.append(
            Measurement(
                f"{group.title}: violated",
                violated,
                f"of {len(verdicts)}",
                target="" if group.is_broken else "0, and all hold",
                ok=None if group.is_broken else not others,
                note=", ".join(others),
            )
        )
    return rows
