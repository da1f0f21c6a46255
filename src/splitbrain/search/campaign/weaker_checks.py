"""The note with which the pass of a subclass outside the core says what it is worth."""

from __future__ import annotations

from collections.abc import Iterator

from splitbrain.scenarios.loader import FOLDERS
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.process.class_under_test import under_test
from splitbrain.scenarios.searches.table import SEARCHES


def weaker_check_notes(scenario: Scenario) -> Iterator[str]:
    """Say so if a bundled fuzzing scenario tests a subclass of a protocol outside the core."""
    if scenario.source is None or scenario.source.resolve().parent != FOLDERS["hunts"].resolve():
        return  # the user chose the checks
    for tested in map(under_test, scenario.kinds.classes):
        search = SEARCHES.get(tested.family)
        if tested.is_subclass and search is not None and not search.is_core:
            yield f"{tested.family} is not a core protocol, so its checks are weaker"
            return
