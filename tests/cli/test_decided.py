"""``splitbrain decided``: results, invalid input and resuming."""

from __future__ import annotations

import json
import re
from base64 import b64decode
from pathlib import Path

import pytest

from splitbrain.search.root_cause import branched_runs as branches
from tests.cli.conftest import Splitbrain
from tests.search.root_cause import tossing

pytestmark = pytest.mark.moderate


TOSSED = """
name: tossed
title: One in twelve has bad luck
protocol: tests.search.root_cause.tossing:Tosser
nodes: 3
link: 1ms..5ms
checks: [{always: {that: tests.search.root_cause.tossing:lucky}}]
duration: 3s
seeds: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20]
"""


@pytest.fixture(autouse=True)
def scenario(folder: Path) -> None:
    (folder / "tossed.yaml").write_text(TOSSED)


@pytest.mark.slow
def test_the_report_names_the_deciding_event_and_a_view_command(splitbrain: Splitbrain) -> None:
    done = splitbrain("decided", "tossed.yaml")
    assert done.exit_code == 0, done.output
    text = " ".join(done.stdout.split())
    assert "DECIDED at 1.000s" in text and "n1's timer Toss() fires" in text
    assert "after it 100 %" in text
    page = next(line for line in done.stdout.splitlines() if "look at it:" in line)
    assert splitbrain(*page.split("splitbrain ")[1].split(), "-q").exit_code == 0
    assert "splitbrain serve tossed.yaml --seed" in done.stdout
    assert "--until 999.999ms" in done.stdout


@pytest.mark.slow
def test_the_analysis_of_a_stored_run_is_saved_and_shown_in_the_viewer(
    splitbrain: Splitbrain,
) -> None:
    first = json.loads(splitbrain("decided", "tossed.yaml", "--json").stdout)
    seed = first["seed"]
    run = splitbrain("run", "tossed.yaml", "--seed", seed, "--out", "done", "-q")
    assert run.exit_code == 1
    found = json.loads(splitbrain("decided", "done", "--json").stdout)
    assert {**found, "commands": None} == {**first, "commands": None}
    events = splitbrain("trace", "done", f"id={found['event']['id']}").stdout
    assert "Toss()" in events
    answers = Path("done/decided/answers.jsonl").read_text()
    assert answers.count('"asked":') == found["runs"]
    assert splitbrain("view", "done", "-o", "page.html", "-q").exit_code == 0
    extra = re.findall('data-part="extra">([^<]+)', Path("page.html").read_text())
    shown = json.loads(b64decode(extra[0]))
    assert shown["at"] == {"event": found["event"]["id"]}
    assert shown["decided"]["curve"] == found["curve"]


@pytest.mark.slow
def test_ctrl_c_prints_the_partial_result(
    splitbrain: Splitbrain, monkeypatch: pytest.MonkeyPatch
) -> None:
    asked, branch = [], branches.FailingRun.branch

    def interrupted(*args: object, **more: object) -> bool:
        asked.append(args)
        if len(asked) == 40:
            raise KeyboardInterrupt
        return branch(*args, **more)  # type: ignore[arg-type]

    monkeypatch.setattr(branches.FailingRun, "branch", interrupted)
    done = splitbrain("decided", "tossed.yaml")
    assert done.exit_code == 130
    assert "STOPPED (Ctrl-C)" in done.stdout and "0.000s" in done.stdout
    continued = splitbrain("decided", "tossed.yaml", "--json")
    assert len(asked) == json.loads(continued.stdout)["runs"] + 1  # the one that was interrupted


def test_a_nondeterministic_run_is_inconclusive(
    splitbrain: Splitbrain, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tossing.LOGGER, "disabled", True)
    protocol = "protocol=tests.search.root_cause.tossing:Moody"
    done = splitbrain("decided", "tossed.yaml", "--seed", 1, "--set", protocol)
    assert done.exit_code == 4 and done.stdout.startswith("NOT REPEATABLE: tossed, seed 1")


@pytest.mark.parametrize(
    ("options", "code", "output"),
    [
        (("--runs", 5), 4, "repeat the command with a larger --runs"),
        (("--kind", "linearizable"), 2, "no failure of kind 'linearizable'"),
        (("--seed", 1), 2, "seed 1 violates no check, so there is nothing to analyze"),
        (("--set", "seeds=[1, 2]"), 2, "no seed of [1, 2] fails"),
        (("--set", "nodes=0"), 2, "nodes"),
        (("--time", "soon"), 2, "soon"),
    ],
)
def test_invalid_input_and_exhausted_budgets_are_explained(
    splitbrain: Splitbrain, options: tuple[object, ...], code: int, output: str
) -> None:
    done = splitbrain("decided", "tossed.yaml", *options)
    assert (done.exit_code, output in done.stderr) == (code, True), done.output


def test_unrelated_files_are_not_overwritten(splitbrain: Splitbrain, folder: Path) -> None:
    (folder / "answers.jsonl").write_text("precious")
    done = splitbrain("decided", "tossed.yaml", "--out", folder)
    assert done.exit_code == 2 and "answers.jsonl" in done.stderr
    assert (folder / "answers.jsonl").read_text() == "precious"
