"""An unmodified script gets the timeline, the Raft picture and a replay from `watch`."""

from pathlib import Path

import pytest
from click.testing import CliRunner

from splitbrain.cli import main
from splitbrain.scenarios.loader import scenario_of
from splitbrain.scenarios.runner import run_scenario
from splitbrain.views.artifacts import write_run
from tests.browser.test_picture import READ_PICTURE, show

pytestmark = pytest.mark.slow

SCENARIO = Path(__file__).parents[2] / "examples" / "scripts" / "raft.yaml"


def test_two_leaders_of_one_term_are_narrated_drawn_and_replayed(open_page, tmp_path, monkeypatch):
    monkeypatch.setenv("SPLITBRAIN_TRUST", "1")
    changes = {"checks": ["one-leader-per-term"], "duration": "5s"}
    run = run_scenario(scenario_of(SCENARIO, changes), 1)
    witness = run.verdict.counterexample
    first, second = witness.nodes
    assert f"{first} leads term 1" in str(run.timeline)
    assert f"{second} leads term 1" in str(run.timeline)

    page = show(open_page, run)
    page.get_by_role("button", name="Show in the picture").click()
    labels = page.evaluate(READ_PICTURE, witness.time_us)["nodes"]
    leaders = {name for name, label in labels.items() if "leader" in label and "term 1" in label}
    assert leaders == {first, second}

    write_run(run, tmp_path)
    replay = CliRunner().invoke(main, ["replay", str(tmp_path)])
    assert "IDENTICAL" in replay.output, replay.output
