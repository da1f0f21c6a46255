"""The campaigns to measure: those that have a bug, and those of the correct protocols."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from benchmarks.changes import all_cases
from splitbrain.scenarios.process.core_protocols import CORE_PROTOCOLS
from splitbrain.scenarios.process.seeded_bugs import seeded_bugs_for
from splitbrain.scenarios.searches.class_scenarios import scenario_of_class


class Search(NamedTuple):
    """A scenario with overrides. ``groups`` are further names by which it can be selected."""

    name: str
    scenario: str | Mapping[str, Any]
    overrides: Mapping[str, Any]
    groups: tuple[str, ...]


def bugs() -> Iterator[Search]:
    """Yield the core protocols' seeded bugs and the broken subclasses, each in its ``fuzz-*``."""
    for protocol in dict.fromkeys(core.registered for core in CORE_PROTOCOLS):
        for bug in seeded_bugs_for(protocol):
            yield Search(bug, f"fuzz-{protocol}", {"mistake": bug}, ("bugs", "seeded", protocol))
    for case in all_cases():
        if case.label == "broken":
            overrides = {"protocol": case.path, **case.settings}
            groups = ("bugs", "changes", case.sample)
            is_class = case.search == case.path
            scenario = scenario_of_class(case.path)[0] if is_class else case.search
            yield Search(case.name, scenario, overrides, groups)


def correct_protocols() -> Iterator[Search]:
    """Yield the campaigns for which the cost of a passing seed is measured."""
    for protocol in ("raft", "2pc"):
        scenario = {"protocol": protocol, "nemesis": "auto", "checks": "auto"}
        yield Search(f"auto-{protocol}", scenario, {}, ("passing",))
        yield Search(f"fuzz-{protocol}", f"fuzz-{protocol}", {}, ("passing",))
