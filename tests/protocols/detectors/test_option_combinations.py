"""Pauses, restarts and clock jumps are handled for every estimator, not only for some."""

import pytest

from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.runner import run_scenario

ESTIMATORS = {
    "fixed": {"timeout": "2s"},
    "deadline": {"interval": "1s", "acceptable_pause": "1s"},
    "phi": {},
    "chitchat": {},
    "nfd-s": {"eta": "1s", "delta": "1s"},
    "nfd-e": {"eta": "1s", "alpha": "1s"},
    "bertier": {"eta": "1s"},
}
every_estimator = pytest.mark.parametrize("kind", ESTIMATORS)


def run_pair(detectors, faults, check, duration, **parameters):
    raw = {
        "name": "pair",
        "title": "n1 monitors n2",
        "protocol": "heartbeat",
        "parameters": {"detectors": detectors, "first_beat": "1s", **parameters},
        "node_parameters": {"n1": {"first_beat": "200ms"}, "n2": {"monitors": []}},
        "nodes": 2,
        "link": "1ms",
        "faults": faults,
        "checks": [check],
        "duration": duration,
    }
    return run_scenario(from_value(raw), 1, trace=False)


def suspicions_after(run, time_us):
    return [
        at for at, _, seen, _ in run.stream if type(seen).__name__ == "Suspect" and at > time_us
    ]


@every_estimator
def test_pause_guard_covers_a_queued_heartbeat(kind):
    # n2's heartbeat of 10 s is the first event that n1 handles after its pause.
    pause = {"at": "9500ms", "for": "12s", "pause": "n1"}
    run = run_pair(
        {kind: ESTIMATORS[kind]}, [pause], "strong-accuracy", "25s", max_local_pause="2s"
    )
    assert suspicions_after(run, 9_000_000) == []


def test_pause_guard_covers_the_initial_grace():
    faults = [{"at": "300ms", "for": "8s", "pause": "n1"}]
    options = {"max_local_pause": "2s", "initial_grace": "900ms"}
    run = run_pair({"fixed": {"timeout": "2s"}}, faults, "strong-accuracy", "12s", **options)
    assert run.verdict.verdict == "ok"


@pytest.mark.parametrize(
    ("options", "crash"),
    [
        ({"suspected_gap": "forget"}, "10500ms"),  # one heartbeat after the partition
        ({"first_heartbeat_estimate": None}, "1500ms"),  # after the first heartbeat
        ({"first_heartbeat_estimate": None, "max_interval": "500ms"}, "12s"),  # records nothing
    ],
)
def test_initial_grace_applies_while_phi_has_no_samples(options, crash):
    faults = [
        {"at": "4500ms", "until": "9500ms", "partition": {"isolate": "n2"}, "optional": True},
        {"at": crash, "crash": "n2"},
    ]
    check = {"strong-completeness": {"bound": "3s"}}
    assert (
        run_pair({"phi": options}, faults, check, "16s", initial_grace="3s").verdict.verdict == "ok"
    )


@every_estimator
def test_restarted_peer_is_trusted_and_its_next_crash_is_detected(kind):
    faults = [{"at": "5s", "for": "20300ms", "crash": "n2"}, {"at": "30s", "crash": "n2"}]
    bound = "40s" if kind == "chitchat" else "4s"  # 8 times a mean that starts at 5 s
    check = {"timely-detection": {"bound": bound, "trust": "2100ms"}}
    assert run_pair({kind: ESTIMATORS[kind]}, faults, check, "72s").verdict.verdict == "ok"


@pytest.mark.parametrize(
    "faults",
    [
        [
            {"at": "5s", "until": "12s", "partition": {"isolate": "n2"}},
            {"at": "11s", "clock_step": "n1", "by": "1h"},
        ],
        [
            {"at": "5s", "until": "12s", "pause": "n2"},
            {"at": "11s", "clock_step": "n2", "by": "-1h"},
        ],
    ],
    ids=["monitor-ahead-while-suspecting", "sender-back-while-paused"],
)
def test_clock_jump_during_another_fault_resets_the_statistics(faults):
    check = {"eventual-strong-accuracy": {"bound": "1100ms"}}
    assert run_pair({"nfd-e": ESTIMATORS["nfd-e"]}, faults, check, "20s").verdict.verdict == "ok"


def window_after(faults, **options):
    run = run_pair({"phi": options}, faults, {"strong-completeness": {"bound": "1h"}}, "170s")
    window = run.cluster.nodes["n1"].process.watched["n2"].estimators["phi"].window
    return window.count, window.total // 1_000_000


@pytest.mark.parametrize("seconds", [98, 102, 150])
@pytest.mark.parametrize("fault", [{"partition": {"isolate": "n2"}}, {"pause": "n2"}])
def test_phi_treats_an_outage_of_any_length_as_its_options_say(fault, seconds):
    outage = [{"at": "10500ms", "for": f"{seconds}s", **fault}]
    # Two samples of the first estimate, and all the time from the first heartbeat to the last.
    assert window_after(outage)[1] == 2 + 168
    for options in ({"suspected_gap": "skip"}, {"max_interval": "5s"}):
        count, total_s = window_after(outage, **options)
        assert count >= 169 - seconds >= total_s - 1


@pytest.mark.parametrize("clocks", ["n1", "n2", "all"])
def test_phi_takes_no_jump_of_a_clock_for_an_outage(clocks):
    _, total_s = window_after([{"at": "10500ms", "clock_step": clocks, "by": "1h"}])
    assert 159 <= total_s <= 161


def test_bound_of_auto_allows_for_a_long_outage_that_phi_has_learned():
    faults = [
        {"at": "20s", "for": "400s", "partition": {"isolate": "n2"}},
        {"at": "425s", "crash": "n2"},
    ]
    raw = {"protocol": "phi-accrual", "nodes": 2, "faults": faults, "checks": "auto"}
    run = run_scenario(from_value(raw), 1, trace=False)
    (suspected_us,) = suspicions_after(run, 425_000_000)
    assert run.passed and suspected_us > 800_000_000
