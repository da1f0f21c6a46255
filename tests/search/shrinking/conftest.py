"""Scenarios that fail, as cases to shrink."""

from __future__ import annotations

from splitbrain.scenarios.loader import from_value, load
from splitbrain.scenarios.model import Scenario
from splitbrain.search.shrinking.candidates import Case
from splitbrain.search.shrinking.failing_cases import cases

NEVER_TRUSTS_AGAIN = "mistake-never-trusts-again"
KEEPS_OWN_ON_TIE = "mistake-keeps-own-on-tie"


def first_failure(scenario: Scenario, seed: int = 1) -> tuple[Case, str]:
    """Return a run's earliest failure as a case, and its kind."""
    kind, case = next(iter(cases(scenario, seed).items()))
    return case, kind


def pause_amid_irrelevant_faults() -> Scenario:
    """Build a scenario in which a pause leaves n2 suspected forever, amid irrelevant faults."""
    raw = dict(load(NEVER_TRUSTS_AGAIN).raw)
    raw["faults"] = [
        {"at": "3s", "for": "2s", "link": "n1", "delay": "20ms"},
        {"at": "8s", "for": "2s", "slow": "n3", "factor": 2},
        *raw["faults"],
        {"at": "31s", "for": "1s", "link": "all", "duplicate": "10%"},
    ]
    raw["nemesis"] = {"start": "33s", "stop": "50s", "kinds": ["slow"], "budget": 3}
    return from_value(raw)
