"""Finds the defaults of a subclass that keep some of its code from ever running.

Suppose that a subclass of Raft overrides ``send_snapshot``, and keeps 5,000 trailing entries. No
seed sends a snapshot, and more seeds would not either. So we run a few of the seeds again with the
values that the search would have drawn, and name the defaults if the code then runs.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cache
from itertools import islice, starmap
from typing import TYPE_CHECKING, Any

from splitbrain._runtime import shell
from splitbrain._runtime.method_coverage import MethodCoverage
from splitbrain._runtime.text import join_with_and
from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.process.class_defaults import ClassDefault, bundled_value
from splitbrain.scenarios.process.class_under_test import under_test
from splitbrain.scenarios.reading.overrides import format_assignment
from splitbrain.scenarios.reading.setting_paths import with_values
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.runs.fitting_record import fitting_of
from splitbrain.scenarios.setup_advice.changed_settings import bundled_original
from splitbrain.scenarios.verdict.simulator import silence
from splitbrain.search.campaign.tally import rule_fields

if TYPE_CHECKING:
    from splitbrain.scenarios.model import Scenario

_MAX_SEEDS = 12
_TRIAL_SEEDS = 3
_CONVINCING_SEEDS = 2  # in one, the code may run only because the timing has shifted


def ruled_out_notes(scenario: Scenario, seeds: Sequence[int], reached: MethodCoverage) -> list[str]:
    """Name the class's defaults without which code runs that no seed has ``reached``."""
    fitting = fitting_of(scenario)
    original = bundled_original(scenario.raw)
    if fitting is None or original is None or scenario.kinds.named or not reached.has_gaps:
        return []
    tested = under_test(scenario.kinds.classes[0])
    defaults = [one for one in tested.defaults if one.key in fitting.defaults and _is_option(one)]
    # The class may reject the other values. That must not cost the user the verdict.
    with suppress(Exception):
        return [*_Trials(scenario, original, reached).notes(defaults, seeds[:_MAX_SEEDS])]
    return []


def _is_option(default: ClassDefault) -> bool:
    """Return whether a default is no timer, to which the search has fitted all its times."""
    return not (default.name.endswith("_us") and default.value)


class _Trials:
    def __init__(self, scenario: Scenario, original: Scenario, reached: MethodCoverage) -> None:
        self._cls = scenario.kinds.classes[0]
        self._concrete = cache(scenario.for_seed)
        self._unfitted = cache(replace(original, nemesis=None).for_seed)
        self._reached = reached

    def notes(self, defaults: list[ClassDefault], seeds: Sequence[int]) -> Iterator[str]:
        """Give up all ``defaults``, and then take back each without which the code still runs."""
        promising = [*islice((one for one in seeds if self._gain(defaults, one)), _TRIAL_SEEDS)]
        if len(promising) < _CONVINCING_SEEDS:
            return
        needed = defaults
        for default in defaults:
            fewer = [one for one in needed if one is not default]
            remaining = [seed for seed in promising if self._gain(fewer, seed)]
            if len(remaining) >= _CONVINCING_SEEDS:
                needed, promising = fewer, remaining
        settings = self._settings(needed, promising[0])
        keys = join_with_and([path.removeprefix("parameters.") for path in settings])
        flags = shell.join(shell.set_options(starmap(format_assignment, settings.items())))
        code = self._gain(needed, promising[0])
        yield f"{self._cls.__name__}'s own {keys} kept {code} from running; it runs with {flags}"

    def _settings(self, defaults: list[ClassDefault], seed: int) -> Mapping[str, Any]:
        drawn = self._unfitted(seed).parameters
        base = under_test(self._cls).base
        assert base is not None
        values = ((one, drawn.get(one.key, bundled_value(base, one))) for one in defaults)
        return {f"parameters.{one.key}": value for one, value in values if value != one.value}

    def _gain(self, defaults: list[ClassDefault], seed: int) -> str:
        """Run a seed without some defaults, and name code that only this run has reached."""
        if not (settings := self._settings(defaults, seed)):
            return ""
        concrete = self._concrete(seed)
        with silence(), suppress(Exception):
            changed = from_value(with_values(concrete.raw, settings), concrete.source)
            unchecked = replace(changed, checks=(), metrics=())
            run = run_scenario(unchecked, seed, trace=False, probing="never")
            return self._reached.first_gain(rule_fields(run))
        return ""
