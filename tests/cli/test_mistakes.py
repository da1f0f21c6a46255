"""``splitbrain mistakes`` and ``splitbrain run --mistake``."""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest

from splitbrain.scenarios.process.seeded_bugs import SEEDED_BUGS
from tests.cli.conftest import Splitbrain

pytestmark = [pytest.mark.moderate, pytest.mark.usefixtures("without_matplotlib")]


def test_all_seeded_bugs_are_listed_on_request(splitbrain: Splitbrain) -> None:
    listed = re.findall(r"^  (\S+): ", splitbrain("mistakes", "--all").stdout, re.MULTILINE)
    assert sorted(listed) == sorted(SEEDED_BUGS)
    as_json = json.loads(splitbrain("mistakes", "--json").stdout)["mistakes"]
    assert [bug["name"] for bug in as_json] == list(SEEDED_BUGS)


def test_by_default_a_screen_of_usable_bugs_is_listed(splitbrain: Splitbrain) -> None:
    done = splitbrain("mistakes")
    listed = re.findall(r"^  (\S+) ", done.stdout, re.MULTILINE)
    assert listed and all(SEEDED_BUGS[name].scenarios for name in listed)
    assert len(done.output.splitlines()) <= 24 and "--all" in done.stderr


@pytest.mark.parametrize("options", [(), ("--all",), ("--checks",)])
def test_every_listing_fits_the_terminal(
    splitbrain: Splitbrain, monkeypatch: pytest.MonkeyPatch, options: tuple[str, ...]
) -> None:
    monkeypatch.setenv("COLUMNS", "70")
    assert 60 < max(map(len, splitbrain("mistakes", *options).stdout.splitlines())) <= 70


def test_seeded_bugs_can_be_filtered_by_protocol(splitbrain: Splitbrain) -> None:
    found = json.loads(splitbrain("mistakes", "--protocol", "rumor", "--json").stdout)
    assert found["schema"] == "splitbrain.mistakes/1"
    assert {one["protocol"] for one in found["mistakes"]} == {"rumor"}
    assert found["mistakes"][0]["name"] == "never-sets-back"
    assert found["mistakes"][0]["tools"]["unit test"].endswith("test_mistakes.py")


def test_an_unknown_protocol_gets_a_suggestion(splitbrain: Splitbrain) -> None:
    done = splitbrain("mistakes", "--protocol", "raf")
    assert done.exit_code == 2
    assert "did you mean 'raft'?" in done.stderr


@pytest.mark.slow
def test_a_run_with_a_seeded_bug_is_stored_and_replays(
    splitbrain: Splitbrain, tmp_path: Path
) -> None:
    folder = str(tmp_path / "run")
    run = ("run", "hunt-longer-log", "--mistake", "longer-log-wins", "--out", folder)
    done = splitbrain(*run)
    assert done.exit_code == 1
    assert "a leader's log contains every entry committed in earlier terms (§5.4)" in done.stdout
    assert "mistake: longer-log-wins" in (tmp_path / "run" / "scenario.yaml").read_text()
    again = splitbrain("replay", folder)
    assert again.exit_code == 0
    assert "IDENTICAL" in again.stdout


@pytest.mark.slow
def test_the_scenario_passes_without_the_seeded_bug(splitbrain: Splitbrain) -> None:
    assert splitbrain("run", "hunt-longer-log").exit_code == 0


@pytest.mark.parametrize(
    ("mistake", "says"),
    [
        ("longer-log-win", "did you mean 'longer-log-wins'?"),
        ("never-trusts-again", "never-trusts-again belongs to heartbeat"),
    ],
)
def test_an_unknown_or_mismatched_seeded_bug_is_rejected(
    splitbrain: Splitbrain, mistake: str, says: str
) -> None:
    done = splitbrain("run", "hunt-longer-log", "--mistake", mistake)
    assert done.exit_code == 2
    assert says in done.stderr
