"""The explanation that a viewer page carries."""

from __future__ import annotations

from dataclasses import replace

import pytest

from splitbrain import run
from splitbrain.views.viewer.page_data import page_data

pytestmark = pytest.mark.slow


def test_a_violation_of_an_unregistered_check_is_explained():
    """A lesson's exercise reports its outcome under a name that no scenario can use."""
    failed = run("single-copy-register", nodes=2, seed=1)
    renamed = replace(failed, checks=[("exercise", found) for _, found in failed.checks])
    assert page_data(renamed).about["explanation"]["check"] == "exercise"
