"""An unmodified script gets the timeline, the Raft picture and a replay from `watch`."""

from pathlib import Path

import pytest
from click.testing import CliRunner

import splitbrain as sb
from splitbrain.cli import main
from splitbrain.report.run_timeline.record import record_run
from splitbrain.scenarios.loader import scenario_of
from splitbrain.scenarios.runner import run_scenario
from splitbrain.views.artifacts import write_run
from tests.browser.log_panel import entries
from tests.browser.picture import READ_PICTURE, show
from tests.sim.programs.command.watched_scripts import repaired_raft_log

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


def test_first_conflict_of_a_long_overwritten_suffix_is_shown(open_page, tmp_path, monkeypatch):
    monkeypatch.setenv("SPLITBRAIN_TRUST", "1")
    (tmp_path / "server.py").write_text(
        "import sys, time\n"
        "role, term, log = 'follower' if int(sys.argv[1]) else 'leader', 1, []\n"
        "time.sleep(0.1)\n"
        "log += [(1, 'cmd1x'), (2, None), *[(3, None)] * 30]\n"
        "time.sleep(0.1)\n"
        "if role == 'follower': log[1:] = [(4, None)] * 31\n"
        "time.sleep(9)\n"
    )
    watch = {name: name for name in ("role", "term", "log")}
    parameters = {"command": "python server.py {index}", "directory": str(tmp_path), "watch": watch}
    scenario = {"name": "test", "title": "Test", "protocol": "command", "nodes": 2}
    page = show(open_page, sb.run({**scenario, "parameters": parameters, "duration": "1s"}))
    page.evaluate(READ_PICTURE, 500_000)
    assert page.locator(".state [data-key=n2] .old").all_inner_texts()[:1] == ["2"]


def test_overwritten_entry_is_struck_out_in_the_picture(open_page, tmp_path, monkeypatch):
    monkeypatch.setenv("SPLITBRAIN_TRUST", "1")
    run = run_scenario(repaired_raft_log(tmp_path), 1)
    lost = record_run(run).states.overwrites[0]
    page = show(open_page, run)
    struck = page.locator(f".state [data-key={lost.node}] .old")
    page.evaluate(READ_PICTURE, lost.at_us - 1)
    assert struck.count() == 0
    page.evaluate(READ_PICTURE, lost.at_us)
    assert set(struck.all_inner_texts()) == {str(lost.term)}

    page = open_page(run, "#panels=logs")
    page.evaluate("(us) => splitbrain.goTime(us)", lost.at_us)
    assert "overwritten" in [one["written"] for one in entries(page)[lost.node]]
    (crashed,) = (node for _, node, kind in run.cluster.lifecycle if kind == "crash")
    last = [one for one in run.attached["raft-logs"].readings if one.node == crashed][-1]
    rows = page.evaluate("splitbrain.logsAt(splitbrain.cursor).rows.map((r) => [r.node, r.last])")
    assert dict(rows)[crashed] == last.log.last_index > 0
