"""A verdict simulates no run twice if the open one can be continued."""

from functools import partial

import pytest

import splitbrain as sb
from splitbrain.scenarios import runner
from splitbrain.scenarios.runner import ScenarioSimulator, run_scenario
from splitbrain.scenarios.verdict.conclusion import check_with
from splitbrain.scenarios.verdict.recovery_probe import RelapseProbe, TrialProbe
from splitbrain.search.campaign.seed_rows import result_fields

pytestmark = pytest.mark.moderate

COMMIT = {
    "protocol": "2pc",
    "nodes": 3,
    "duration": "3s",
    "disk": {"sync": "1ms"},
    "faults": [
        {"at": "1s", "for": "300ms", "partition": {"isolate": "n2"}},
        {"at": "2s", "crash_loop": "n3", "up": "300ms", "down": "100ms"},
    ],
    "checks": "auto",
}
# With seed 1, some types of operation have succeeded under the crash when it ends, and others not.
FAILOVER = {
    "protocol": "raft",
    "nodes": 3,
    "duration": "1200ms",
    "traffic": {"clients": 3, "think": "20ms", "keys": 10, "client": {"timeout": "100ms"}},
    "faults": [{"at": "600ms", "for": "300ms", "crash": "leader"}],
    "checks": ["linearizable", {"recovers": {"tolerates": "auto"}}],
}


@pytest.fixture
def clusters(monkeypatch):
    """The clusters that have been built."""
    built = []
    build = runner.build

    def counting(scenario, seed):
        built.append(build(scenario, seed))
        return built[-1]

    monkeypatch.setattr(runner, "build", counting)
    return built


@pytest.mark.parametrize(("probing", "count"), [("in-place", 1), ("snapshot", 1), ("copy", 2)])
def test_late_transactions_continue_the_open_run_if_probing_allows(clusters, probing, count):
    scenario = sb.load(COMMIT)
    clusters.clear()
    run = run_scenario(scenario, 1, trace=False, probing=probing)
    assert run.passed and run.conclusion.outcomes["late-transactions"].is_extended
    assert len(clusters) == count


def test_late_transactions_in_place_leave_the_history_and_a_campaigns_row_unchanged():
    scenario = sb.load(COMMIT)
    in_place = run_scenario(scenario, 1, trace=False, probing="in-place")
    untouched = run_scenario(scenario, 1, trace=False, probing="copy")
    assert in_place.history == untouched.history
    assert in_place.stream == untouched.stream
    assert result_fields(in_place) == result_fields(untouched)


def test_late_transactions_do_not_add_to_a_trace():
    scenario = sb.load(COMMIT)
    assert run_scenario(scenario, 1, probing="in-place").digest == run_scenario(scenario, 1).digest


def test_a_trial_that_needs_both_probes_is_simulated_once(clusters, monkeypatch):
    relapses = []
    perform = RelapseProbe.perform

    def recording(probe, run, simulator):
        relapses.append(run.probe)
        return perform(probe, run, simulator)

    monkeypatch.setattr(RelapseProbe, "perform", recording)
    scenario = sb.load(FAILOVER)
    clusters.clear()
    run = run_scenario(scenario, 1, trace=False)
    assert run.passed and run.conclusion.outcomes["supposition"].status == "performed"
    assert [type(earlier) for earlier in relapses] == [TrialProbe]
    assert len(clusters) == 2  # the run and the trial


def test_a_trial_is_violated_by_a_relapse_although_its_other_types_succeed():
    # With this seed, no get follows the fault. Puts succeed for half a second, and then never.
    scenario = {
        "protocol": "tests.scenarios.checks.recovery.test_relapses:Flaky",
        "nodes": 1,
        "duration": "3s",
        "parameters": {"up": "500ms", "down": "1000h", "refuses": "writes"},
        "faults": [{"at": "1s", "for": "200ms", "crash": "n1"}],
        "traffic": {"clients": 1, "think": "100ms", "keys": 2, "mix": {"get": "5%", "put": "95%"}},
        "checks": ["linearizable"],
    }
    check = partial(check_with, (TrialProbe, RelapseProbe))
    trial = ScenarioSimulator().run_variant(sb.load(scenario), 6, check=check)
    assert trial.conclusion.outcomes["recovery"].text == "in a longer run it ends"
    assert trial.verdict == "violated" and "but no put succeeded from" in trial.verdict.why


def test_caveats_and_notes_need_no_simulation(clusters):
    faults = [{"at": "700ms", "crash": ["n1", "n2"]}]
    run = run_scenario(sb.load(FAILOVER, faults=faults), 1, trace=False, probing="in-place")
    clusters.clear()
    assert run.caveats and run.notes
    assert clusters == []
