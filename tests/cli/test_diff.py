"""``splitbrain diff``: identical and diverging runs."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.cli.conftest import Splitbrain

pytestmark = pytest.mark.moderate


def test_a_run_is_identical_to_itself(splitbrain: Splitbrain, run: Path) -> None:
    done = splitbrain("diff", run, run)
    assert done.exit_code == 0 and "IDENTICAL" in done.stdout
    found = json.loads(splitbrain("diff", run, run, "--json").stdout)
    assert (found["identical"], found["divergence"]) == (True, None)


def test_two_seeds_show_their_first_differing_event(
    splitbrain: Splitbrain, tiny: Path, run: Path
) -> None:
    other = json.loads(splitbrain("run", tiny, "--seed", 2, "--json").stdout)
    done = splitbrain("diff", run, other["artifacts"]["folder"])
    assert done.exit_code == 1
    assert "seed: 1 in a, 2 in b" in done.stdout
    assert "the first different event is #" in done.stdout
    found = json.loads(splitbrain("diff", run, other["artifacts"]["folder"], "--json").stdout)
    assert found["schema"] == "splitbrain.diff/1" and not found["identical"]
    assert found["divergence"]["a"]["id"] == found["divergence"]["event"]
    assert {"path": "seed", "a": 1, "b": 2} in found["divergence"]["header"]
