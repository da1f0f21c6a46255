"""Simulation tests. For more seeds: python -m pytest --splitbrain-seeds 500."""

from pathlib import Path

import pytest
import splitbrain as sb

SCENARIO = Path(__file__).with_name("starter_program.yaml")


@pytest.mark.splitbrain(SCENARIO, seeds=10)
def test_register_is_linearizable(simulate):
    simulate()


def test_missing_fsync_is_caught():
    runs = (sb.run(SCENARIO, seed, parameters__fsync=False) for seed in range(50))
    assert any(run.verdict.verdict == "violated" for run in runs)
