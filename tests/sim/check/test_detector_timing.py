"""The time bounds of a failure detector in the stable periods of a run."""

import pytest

from splitbrain.sim.check.detector_timing import TimingBounds, check_timely_detection
from splitbrain.sim.check.suspicion_timeline import PairRecord

CRASH = (100, 150)
DETECTED = ((105, True), (152, False))


def outcome(transitions=DETECTED, *, downs=(CRASH,), faults=(), pauses=None, **bounds):
    record = PairRecord("m", "t", 0, 200, tuple(sorted(transitions)), downs=downs)
    result = check_timely_detection([record], TimingBounds(10, 5, **bounds), faults, pauses or {})
    if result.verdict == "ok" and result.not_tested:
        return f"not tested: {result.not_tested[0].id}"
    return result.rule if result.verdict == "violated" else result.verdict


@pytest.mark.parametrize(
    ("suspect", "trust", "expected"),
    [(110, 155, "ok"), (111, 155, "detection-time"), (110, 156, "trust-time")],
)
def test_bounds_apply_to_a_crash_with_recovery(suspect, trust, expected):
    assert outcome(((suspect, True), (trust, False))) == expected


def test_run_without_a_long_crash_does_not_test_detection():
    assert outcome((), downs=((100, 110),)) == "not tested: detection-time"


def test_detection_time_runs_from_the_end_of_a_fault():
    late = ((130, True), (152, False))
    assert outcome(late, faults=[(90, 120)]) == "ok"
    assert outcome(late, faults=[(90, 119)]) == "detection-time"


def test_only_pauses_of_the_pair_excuse_a_mistake():
    mistake = (*DETECTED, (30, True), (42, False))
    assert outcome(mistake, pauses={"t": [(20, 40)]}) == "ok"
    assert outcome(mistake, pauses={"other": [(20, 40)]}) == "trust-time"


@pytest.mark.parametrize(
    ("length", "limit", "expected"), [(0, 0, "trust-time"), (2, 3, "ok"), (3, 3, "trust-time")]
)
def test_short_mistakes_may_be_tolerated(length, limit, expected):
    transitions = ((30, True), (30 + length, False), *DETECTED)
    record = PairRecord("m", "t", 0, 200, transitions, downs=(CRASH,))
    result = check_timely_detection([record], TimingBounds(10, 5, max_mistake_us=limit), (), {})
    assert (result.rule if result.verdict == "violated" else result.verdict) == expected


@pytest.mark.parametrize(("suspected_at", "expected"), [(18, "ok"), (17, "trust-time")])
def test_short_mistake_is_not_lengthened_by_the_monitors_own_pause(suspected_at, expected):
    # The monitor runs until 20, and corrects the mistake as soon as it resumes.
    mistake, pauses = (*DETECTED, (suspected_at, True), (40, False)), {"m": [(20, 40)]}
    assert outcome(mistake, pauses=pauses, pause_guard_us=19, max_mistake_us=3) == expected


def test_guarded_pause_excuses_nothing_unless_another_fault_overlaps():
    mistake, pauses = (*DETECTED, (40, True), (41, False)), {"m": [(20, 40)]}
    assert outcome(mistake, pauses=pauses, pause_guard_us=20) == "ok"
    assert outcome(mistake, pauses=pauses, pause_guard_us=19) == "trust-time"
    assert outcome(mistake, pauses=pauses, pause_guard_us=19, faults=[(10, 22)]) == "ok"


def test_memory_of_a_fault_ends_with_time_or_a_restart():
    late, faults = ((140, True), (152, False)), [(20, 40)]
    assert outcome(late, faults=faults, memory_us=61) == "not tested: detection-time"
    assert outcome(late, faults=faults, memory_us=60) == "detection-time"
    assert outcome(late, faults=faults, memory_us=61, downs=((80, 81), CRASH)) == "detection-time"
