"""The default folder ``runs/`` ignores itself in git, unless it is the user's."""

import sys
from pathlib import Path

import pytest

from splitbrain.scenarios.runs.manifest import lock_folder

pytestmark = [pytest.mark.moderate, pytest.mark.usefixtures("without_matplotlib", "tiny")]

RUN = ("run", "tiny.yaml", "--no-trace")
FUZZ = ("fuzz", "tiny.yaml", "--num-seeds", 1, "--workers", 1)
SHRINK = ("shrink", "mistake-never-trusts-again", "--runs", 2)


@pytest.mark.parametrize("command", [RUN, FUZZ], ids=lambda words: words[0])
def test_a_new_default_folder_ignores_itself(splitbrain, command):
    assert splitbrain(*command).exit_code == 0
    assert "*" in Path("runs/.gitignore").read_text().splitlines()


def test_folders_that_the_user_chose_are_not_ignored(splitbrain, monkeypatch):
    assert splitbrain(*RUN, "--out", "runs/mine").exit_code == 0
    assert splitbrain(*RUN).exit_code == 0  # runs/ exists by now
    monkeypatch.setenv("SPLITBRAIN_RUNS", "results")
    assert splitbrain(*RUN).exit_code == 0
    assert Path("results").is_dir() and not [*Path().rglob(".gitignore")]


def test_shrink_says_to_copy_its_test_only_out_of_an_ignored_folder(splitbrain):
    assert "copy the test" in splitbrain(*SHRINK).stdout
    elsewhere = splitbrain(*SHRINK, "--out", "regressions")
    assert elsewhere.exit_code == 0 and "copy the test" not in elsewhere.stdout


@pytest.mark.skipif(sys.platform == "win32", reason="needs flock")
def test_a_running_campaign_is_not_continued_but_can_be_repeated(splitbrain):
    assert splitbrain(*FUZZ).exit_code == 0
    (running,) = Path("runs").glob("*/")
    with lock_folder(running):
        refused = splitbrain(*FUZZ, "--resume")
        assert refused.exit_code == 2 and "still running" in refused.stderr
        assert splitbrain(*FUZZ).exit_code == 0
    assert Path(f"{running}-2/summary.json").is_file()
