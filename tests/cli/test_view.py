"""``splitbrain view``: output paths, contents and invalid options."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.cli.conftest import Splitbrain

pytestmark = pytest.mark.moderate


@pytest.mark.parametrize("name", ["tiny.yaml", "mistake-never-trusts-again"])
def test_view_regenerates_the_same_page_as_run(
    splitbrain: Splitbrain, tiny: Path, name: str
) -> None:
    found = json.loads(splitbrain("run", name, "--json").stdout)
    assert ("story" in found) == (found["verdict"] == "violated")
    run = Path(found["artifacts"]["folder"])
    first = (run / "view.html").read_bytes()
    assert splitbrain("view", run).stdout == f"{run / 'view.html'}\n"
    assert (run / "view.html").read_bytes() == first


@pytest.mark.slow
def test_a_scenario_is_run_first(splitbrain: Splitbrain, tiny: Path) -> None:
    done = splitbrain("view", tiny, "--seed", 2, "-o", "page.html", "--json")
    found = json.loads(done.stdout)
    assert (done.exit_code, found["schema"], found["page"]) == (0, "splitbrain.view/1", "page.html")
    assert found["bytes"] == Path("page.html").stat().st_size
    assert [path.name[:10] for path in Path("runs").glob("*/")] == ["tiny-seed2"]


def test_window_limits_the_included_events(splitbrain: Splitbrain, run: Path) -> None:
    found = json.loads(splitbrain("view", run, "--window", "2s..3s", "--json").stdout)
    assert 0 < found["events"] < found["events_total"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("words", "output"),
    [
        (("--at", "soon"), "--at soon: write an event's id, such as 812, or a time"),
        (("--window", "5s"), "--window 5s: expected a time range"),
        (("--window", "5s..2s"), "--window 5s..2s: expected a time range"),
        (("--seed", "3"), "a seed, an override or a seeded bug cannot be applied"),
    ],
)
def test_invalid_options_exit_with_2(
    splitbrain: Splitbrain, run: Path, words: tuple[str, ...], output: str
) -> None:
    done = splitbrain("view", run, *words)
    assert (done.exit_code, done.stdout) == (2, "")
    assert output in done.stderr


def test_a_damaged_trace_is_refused(splitbrain: Splitbrain, run: Path) -> None:
    trace = run / "trace.jsonl.gz"
    trace.write_bytes(trace.read_bytes()[:-40])
    done = splitbrain("view", run)
    assert done.exit_code == 2 and "truncated" in done.stderr
