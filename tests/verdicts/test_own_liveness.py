"""A user's property about crashed nodes passes under ``nemesis: auto`` only with a caveat."""

import splitbrain as sb
from splitbrain.report.campaign import not_tried_lines
from splitbrain.scenarios.auto.generator import auto_settings
from splitbrain.scenarios.checks.own_liveness import NO_PERMANENT_CRASH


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
