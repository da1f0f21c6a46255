"""A small drift is described in ppm, and a large one as a factor."""

import pytest

from splitbrain.sim.faults.plan import describe, parse_plan


@pytest.mark.parametrize(
    ("ppm", "words"),
    [
        (200, "200 ppm too fast"),
        (-99_999, "99999 ppm too slow"),
        (100_000, "1.1 times as fast"),
        (9_000_000, "10 times as fast"),
        (30_000_000, "31 times as fast"),
        (-500_000, "0.5 times as fast"),
        (-999_999, "0.000001 times as fast"),
    ],
)
def test_drift_is_described_in_a_readable_unit(ppm, words):
    (fault,) = parse_plan([{"at": "1s", "clock_drift": "n1", "ppm": ppm}], nodes=["n1"]).faults
    assert describe(fault) == f"from 1s on the clock of n1 runs {words}"
