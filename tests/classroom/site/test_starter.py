"""The lab's starter holds as it is, and one press of Run catches each edit that it suggests."""

import json

import pytest

from splitbrain.classroom.site import browser_backend
from splitbrain.classroom.site.browser_backend import Lab, load_user_scenario
from splitbrain.cli.classroom.site import example_item
from splitbrain.scenarios.runner import run_scenario

pytestmark = pytest.mark.moderate


STARTER = example_item()
EDITS = {
    "volatile": ("sb.durable(0)", "sb.volatile(0)"),
    "not-equal": ("number > self.highest", "number != self.highest"),
    "no-learn": ("        self.learn(op.number)\n", ""),
}


def edited(old, new):
    assert STARTER["protocol"].count(old) == 1
    return STARTER["protocol"].replace(old, new)


def press_run(protocol=STARTER["protocol"], scenario=STARTER["scenario"], seed=None):
    """Return the response to Run, and the updates that came before it."""
    updates = []
    command = {"do": "run", "scenario": scenario, "protocol": protocol, "seed": seed}
    response = Lab(lambda text: updates.append(json.loads(text))).answer(json.dumps(command))
    return json.loads(response), updates


def seeds_tried(updates):
    return [one["seed"] for one in updates if one["told"] == "seed"]


@pytest.mark.slow
def test_unedited_starter_holds_in_all_seeds():
    result, updates = press_run()
    assert result["verdict"] == "ok" and "20 seeds" in result["why"]
    assert seeds_tried(updates) == [*range(1, 21)]


@pytest.mark.slow
@pytest.mark.parametrize("edit", EDITS)
def test_run_shows_the_first_seed_that_an_edit_breaks(edit):
    protocol = edited(*EDITS[edit])
    result, updates = press_run(protocol)
    assert result["verdict"] == "violated" and "acknowledged" in result["why"]
    assert seeds_tried(updates) == [*range(1, result["seed"] + 1)]
    again, updates = press_run(protocol, seed=result["seed"])
    assert again["digest"] == result["digest"] and not seeds_tried(updates)


@pytest.mark.slow
@pytest.mark.parametrize("edit", EDITS)
def test_each_edit_breaks_many_seeds(edit):
    """At one seed in five, 20 seeds would miss an edit 1 % of the time; expect that or better."""
    scenario = load_user_scenario(STARTER["scenario"], edited(*EDITS[edit]))
    verdicts = [run_scenario(scenario, seed, trace=False).verdict.verdict for seed in range(60)]
    assert verdicts.count("violated") >= 12


def test_search_reports_an_exception_at_its_line():
    protocol = edited('each crash."""\n', 'each crash."""\n        assert not self.highest\n')
    (error,) = press_run(protocol)[0]["mistakes"]
    assert protocol.splitlines()[error["line"] - 1].strip() == "assert not self.highest"


def test_search_stops_at_the_event_limit(monkeypatch):
    monkeypatch.setattr(browser_backend, "MAX_SEARCH_EVENTS", 1)
    assert seeds_tried(press_run()[1]) == [1]


@pytest.mark.slow
def test_search_is_inconclusive_if_no_seed_passes():
    idle = STARTER["scenario"].replace("number: 3", "number: 0").replace("number: 9", "number: 0")
    result, _ = press_run(
        scenario=idle.replace("number: 5", "number: 0").replace("..20\n", "..3\n")
    )
    assert result["verdict"] == "unknown" and "3 seeds" in result["why"]


@pytest.mark.slow
def test_output_is_that_of_the_run_shown():
    protocol = edited("self.learn(op.number)", "print(op.number); self.learn(op.number)")
    result, updates = press_run(protocol)
    kinds = [one["told"] for one in updates]
    shown = "".join(one["text"] for one in updates[kinds.index("clear") :] if "text" in one)
    run = run_scenario(load_user_scenario(STARTER["scenario"], protocol), result["seed"])
    handled = [op.call.number for op in run.history if op.outcome and op.outcome.kind == "ok"]
    assert shown.split() == [str(number) for number in handled] != []
