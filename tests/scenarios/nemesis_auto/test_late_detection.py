"""`nemesis: auto` lengthens a run if `memory` excuses a late detection."""

import pytest

import splitbrain as sb

pytestmark = pytest.mark.moderate

SEED_WITH_CRASH_AFTER_LONG_PARTITION = 700074


def test_crash_after_a_long_partition_is_detected_before_the_run_ends():
    scenario = sb.load("fuzz-phi-accrual", release="1.0")  # in which the seed draws that
    assert sb.run(scenario, SEED_WITH_CRASH_AFTER_LONG_PARTITION, trace=False).passed


@pytest.mark.parametrize(
    ("checks", "is_longer"),
    [
        ([{"timely-detection": {"bound": "5s", "memory": "1h"}}], True),
        ([{"timely-detection": {"bound": "5s"}}], False),
        (
            [
                {"timely-detection": {"bound": "5s", "memory": "1h"}},
                {"strong-completeness": {"bound": "5s"}},
            ],
            False,
        ),
    ],
)
def test_run_is_longer_only_if_no_check_bounds_a_late_detection(checks, is_longer):
    scenario = {
        "protocol": "heartbeat",
        "nodes": 2,
        "nemesis": "auto",
        "faults": [{"at": "20s", "for": "10s", "partition": {"isolate": "n1"}}],
        "checks": checks,
        "time_scale": "1s",
        "duration": "30s",
    }
    assert (sb.run(scenario, 1, trace=False).end_us > 120_000_000) == is_longer


@pytest.mark.slow
def test_only_a_run_that_ends_before_an_excused_detection_is_repeated_for_longer():
    # `eventually-perfect` bounds the detector `fixed` only, so nothing lengthens this run up front.
    scenario = sb.load("fuzz-heartbeat", release="0.9")  # later ones add restarts to this seed
    longer = sb.run(scenario, 617, trace=False)
    assert longer.passed
    assert longer.end_us == longer.scenario.duration_us > scenario.for_seed(617).duration_us
    assert sb.run(scenario, 1, trace=False).end_us == scenario.for_seed(1).duration_us

    as_stored = sb.run(sb.load("fuzz-heartbeat", release="0.8"), 617, trace=False)
    assert as_stored.end_us == scenario.for_seed(617).duration_us
    assert "`memory` excuses" in as_stored.verdict.why


@pytest.mark.slow
def test_crash_that_the_longer_run_does_not_detect_either_stays_inconclusive():
    scenario = {
        "protocol": "heartbeat",
        "parameters": {
            "detectors": {"quick": {"use": "fixed"}, "deaf": {"use": "fixed", "timeout": "1h"}}
        },
        "nodes": 2,
        "nemesis": "auto",
        "faults": [{"at": "1s", "for": "2s", "partition": {"isolate": "n1"}, "optional": True}],
        "checks": [
            {"timely-detection": {"detector": "deaf", "bound": "5s", "memory": "1h"}},
            {"strong-completeness": {"detector": "quick", "bound": "10s"}},
        ],
        "time_scale": "1s",
        "duration": "30s",
    }
    run = sb.run(scenario, 1, trace=False)
    assert run.end_us > sb.load(scenario).for_seed(1).duration_us
    assert run.verdict == "unknown" and "`memory` excuses" in run.verdict.why
    assert sb.run(run.scenario, 1, trace=False).end_us == run.end_us
