"""A trace that reuses an earlier run's prefix equals one recorded from the start."""

from __future__ import annotations

from dataclasses import replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from splitbrain.protocols.api import SECOND
from splitbrain.sim.cluster.trace_prefix import PrefixMismatchError, PrefixRecorder
from splitbrain.sim.faults import faults as f
from tests.sim.cluster.step_modes import END_US, FAULTS, begun, lines, outcome, run

pytestmark = pytest.mark.moderate


@pytest.mark.slow
@settings(max_examples=40)
@given(
    st.lists(FAULTS, max_size=4).map(tuple),
    st.integers(0, 1000),
    st.integers(1, END_US),
    st.sampled_from(["recorded", "held"]),
    st.lists(FAULTS, max_size=2),
)
def test_reusing_a_prefix_gives_an_identical_trace(
    plan: tuple[f.Fault, ...], seed: int, moment: int, way: str, later: list[f.Fault]
) -> None:
    """Also holds when faults are added at or after the end of the prefix."""
    earlier = lines(run(plan, seed, way))[1:]
    more = [replace(x, at_us=moment + x.at_us, until_us=None) for x in later]
    recorder = PrefixRecorder({"seed": seed}, earlier)
    cluster = begun((*plan, *more), seed, way, recorder)
    cluster.run_until(moment - 1)
    recorder.start_recording(cluster)
    cluster.run_until(END_US)
    whole = run((*plan, *more), seed, way)
    assert lines(cluster) == lines(whole)
    assert outcome(cluster) == outcome(whole)


def test_diverging_prefix_is_detected() -> None:
    crash = f.Crash(at_us=SECOND, targets=(f.Target("node", "n1"),))
    earlier = lines(run((), 1, "recorded"))[1:]
    for known, why in (
        (earlier, "event .* differs from the earlier run"),
        (earlier[:9], "ends with event 8"),
    ):
        recorder = PrefixRecorder({"seed": 1}, known)
        cluster = begun((crash,), 1, "recorded", recorder)
        cluster.run_until(2 * SECOND)
        with pytest.raises(PrefixMismatchError, match=why):
            recorder.start_recording(cluster)
