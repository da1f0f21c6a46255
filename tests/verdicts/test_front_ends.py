"""A scenario and a seed get the same verdict and notes from every front end."""

import json
from functools import cache
from typing import NamedTuple, get_args

import pytest
from click.testing import CliRunner

import splitbrain as sb
from splitbrain import testing
from splitbrain.classroom.live.playgrounds import PLAYGROUNDS
from splitbrain.classroom.live.session import Session
from splitbrain.classroom.live.shared_session import Room
from splitbrain.classroom.site.browser_backend import Lab
from splitbrain.classroom.site.offline_classroom import TabRoom
from splitbrain.cli import main
from splitbrain.scenarios.reading.yaml import yaml_text
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.verdict.experiment import Name
from splitbrain.scenarios.verdict.table import EXPERIMENTS
from tests.classroom.live.rooms import final_result
from tests.verdicts.experiment_cases import CASES

pytestmark = pytest.mark.slow
SEED = 1
every_case = pytest.mark.parametrize("experiment", CASES)


class Shown(NamedTuple):
    verdict: str
    why: str
    notes: list[str]

    @classmethod
    def of(cls, result):
        return cls(result["verdict"], result["why"], result.get("notes", []))


@pytest.fixture(autouse=True)
def empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@cache
def reference(experiment):
    """Return the run of ``sb.run``, with which the others are compared."""
    return sb.run(CASES[experiment].scenario, SEED, trace=False)


def test_every_experiment_has_a_scenario():
    names = {case.partition("/")[0] for case in CASES}
    assert names == {*get_args(Name), *(experiment.name for experiment in EXPERIMENTS)}


@every_case
def test_scenario_calls_for_its_experiment(experiment):
    run, case = reference(experiment), CASES[experiment]
    assert run.conclusion.outcomes[experiment.partition("/")[0]].status == "performed"
    assert run.verdict.verdict == case.verdict
    assert any(case.says in text for text in (run.verdict.why, *run.notes))


# -- front ends that show one run -----------------------------------------------------------------


def command_line(scenario):
    with open("case.yaml", "w", encoding="utf-8") as file:
        file.write(yaml_text(scenario))
    arguments = ["run", "case.yaml", "--seed", str(SEED), "--no-trace", "--json"]
    return json.loads(CliRunner().invoke(main, arguments, catch_exceptions=False).stdout)


def serve(scenario):
    room = Room(Session(sb.load(scenario), SEED))
    try:
        return final_result(room)
    finally:
        room.close()


def playground(scenario):
    """Advance the run only on request, and without a thread, as in the lab's playgrounds."""
    room = TabRoom(Session(sb.load(scenario), SEED), playground=PLAYGROUNDS["raft"])
    room.do({"do": "run", "until": None})
    while room.advance():
        pass
    return room.data().page.about["result"]


def lab(scenario):
    command = {"do": "run", "scenario": yaml_text(scenario), "seed": SEED}
    return json.loads(Lab().answer(json.dumps(command)))


@every_case
@pytest.mark.parametrize("front_end", [command_line, serve, playground, lab])
def test_single_run_has_the_same_verdict_and_notes(front_end, experiment):
    shown = Shown.of(front_end(CASES[experiment].scenario))
    assert shown == Shown.of(reference(experiment).to_json())


# -- front ends for many runs ---------------------------------------------------------------------


def notes_without_stranded(experiment):
    """These front ends skip that experiment on purpose: it costs a run, and gives only a note."""
    if experiment == "stranded":
        return run_scenario(sb.load(CASES[experiment].scenario), SEED, trace=False).notes
    return reference(experiment).notes


def campaign(scenario):
    return sb.campaign(scenario, [SEED])


def sweep(scenario):
    return sb.sweep(scenario, {"random_ties": [False]}, [SEED])


@every_case
@pytest.mark.parametrize("front_end", [campaign, sweep])
def test_batch_has_the_same_verdict_and_caveats(front_end, experiment):
    batch, run = front_end(CASES[experiment].scenario), reference(experiment)
    (row,) = batch.rows
    assert (row["verdict"], row["why"]) == (run.verdict.verdict, run.verdict.why)
    assert row.get("caveats", []) == [caveat._asdict() for caveat in run.caveats]
    for caveat in run.caveats:
        assert any(caveat.text in note for note in batch.summary["notes"])


@every_case
def test_simulate_has_the_same_verdict_and_notes(simulate, experiment):
    run = simulate(CASES[experiment].scenario, seed=SEED, must_pass=False, trace=False)
    expected = reference(experiment).verdict
    assert (run.verdict.verdict, run.verdict.why) == (expected.verdict, expected.why)
    assert run.notes == notes_without_stranded(experiment)


@every_case
@pytest.mark.filterwarnings("ignore:no run tested a rule")  # one example cannot test them all
def test_check_has_the_same_verdict_and_notes(experiment):
    scenario, expected = CASES[experiment].scenario, reference(experiment).verdict
    if expected.verdict == "violated":
        with pytest.raises(AssertionError) as failure:
            testing.check(scenario, SEED)
        assert CASES[experiment].says in " ".join(str(failure.value).split())
        return
    run = testing.check(scenario, SEED)
    assert (run.verdict.verdict, run.verdict.why) == (expected.verdict, expected.why)
    assert run.notes == notes_without_stranded(experiment)
