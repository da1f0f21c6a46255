"""A user's property about crashed nodes passes under ``nemesis: auto`` only with a caveat."""

import pytest

import splitbrain as sb
from splitbrain.report.campaign import not_tried_lines
from splitbrain.scenarios.checks.user_defined.own_liveness import NO_PERMANENT_CRASH
from splitbrain.scenarios.nemesis_auto.generator import auto_settings
from tests.testing.pytest_process import run_pytest

pytestmark = pytest.mark.moderate


def dead_nodes_are_suspected(state):
    dead = [node for node in state.nodes if state[node] is None]
    return all(("fixed", node) in one.suspected for one in state.processes for node in dead)


NEVER_SUSPECTS = {
    "protocol": "heartbeat",
    "parameters": {"detectors": {"fixed": {"timeout": "1h"}}},
    "nodes": 3,
    "nemesis": "auto",
    "time_scale": "1s",
    "checks": [{"eventually-always": {"that": dead_nodes_are_suspected, "bound": "5s"}}],
    "duration": "20s",
}


def remarks(scenario):
    summary = {"auto_nemesis": auto_settings(scenario).to_json(), "failures": []}
    return [line for line in not_tried_lines(summary) if NO_PERMANENT_CRASH in line]


def test_pass_of_a_run_and_of_a_campaign_names_the_setting():
    scenario = sb.load(NEVER_SUSPECTS)
    ((_, result),) = sb.run(scenario, trace=False).checks
    assert NO_PERMANENT_CRASH in result.facts()["caveat"]
    assert remarks(scenario)


def test_that_setting_finds_the_detector_that_never_suspects():
    scenario = sb.load(NEVER_SUSPECTS, assumptions={"crashes": "stop"})
    assert not remarks(scenario)
    runs = (sb.run(scenario, seed=seed, trace=False) for seed in range(10))
    assert any(run.verdict.verdict == "violated" for run in runs)


USER = """
import pytest
from hypothesis import given, settings
from splitbrain.testing import check, scenarios

def holds(state):
    return all(process.me for process in state.processes)

KEYS = dict(nodes=2, duration="8s", checks=[{"finally": {"that": holds}}])

@pytest.mark.splitbrain(seeds=2)
def test_seeds(simulate):
    simulate(dict(protocol="heartbeat", nemesis="auto", **KEYS))

def test_stop(simulate):
    simulate(dict(protocol="heartbeat", nemesis="auto", assumptions={"crashes": "stop"}, **KEYS))

@settings(max_examples=2, deadline=None, database=None)
@given(scenarios("heartbeat", **KEYS))
def test_examples(scenario):
    check(scenario)
"""


@pytest.mark.slow
def test_pytest_and_hypothesis_name_the_setting_once_per_test(tmp_path):
    (tmp_path / "test_user.py").write_text(USER)
    done = run_pytest(tmp_path, "-W", "error")
    assert done.returncode == 0, done.stdout
    notes = [line for line in done.stdout.splitlines() if NO_PERMANENT_CRASH in line]
    assert [note.split()[1] for note in notes] == [
        "test_user.py::test_seeds",
        "test_user.py::test_examples",
    ]
