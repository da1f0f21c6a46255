"""Programs, scenarios and pytest files written for each release run unchanged."""

from __future__ import annotations

import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.compat.support import (
    HERE,
    cli,
    cli_json,
    copy_stored,
    missing,
    read_jsonl,
    recorded,
    since,
)

pytestmark = pytest.mark.slow

# A release is named by its commit. Its folder has the user's files in user/, and in commands.json
# the keys that its output had, which `recorded(release, "commands")` loads.
RELEASE_0_1 = "baf7fe6"
RELEASE_0_2 = "4b29ed2"


@pytest.fixture(autouse=True)
def user_files(release: str, workdir: Path) -> None:
    shutil.copytree(HERE / release / "user", workdir, dirs_exist_ok=True)


def python(*args: str) -> str:
    process = subprocess.run([sys.executable, *args], capture_output=True, text=True)
    assert process.returncode == 0, process.stdout + process.stderr
    return process.stdout


def test_program_prints_the_expected_results(release: str) -> None:
    output = python("program.py")
    assert re.fullmatch(Path("output.regex").read_text(), output), output
    assert "<script" in Path("run.html").read_text(encoding="utf-8")
    keys = recorded(release, "commands")["keys"]["seeds.jsonl of a campaign"]
    first_row = read_jsonl("out/seeds.jsonl")[0]
    assert missing(expected=keys, actual=first_row) == []


@pytest.mark.parametrize("release", [RELEASE_0_1, RELEASE_0_2])  # the API is the same in 0.3
def test_program_runs_a_real_cluster() -> None:
    assert python("program.py", "cluster") == "put: ok\nget: Outcome(kind='ok', value=1)\n"


def test_handwritten_and_generated_pytest_files_pass(release: str, tmp_path_factory) -> None:
    stored = tmp_path_factory.mktemp(release) / "stored"
    copy_stored(release, stored)
    skeleton = [*stored.glob("skeleton/*.*")]
    assert skeleton or release == RELEASE_0_1
    for file in skeleton:
        shutil.copy(file, ".")
    output = python("-m", "pytest", "-v", "-p", "no:cacheprovider")
    assert len(re.findall(r"a_users_test.py::.* PASSED", output)) == 6  # its 4 tests have 6 cases
    generated_tests = [f"{file.name}::" for file in skeleton if "test_" in file.name]
    assert missing(expected=generated_tests, actual=output) == []


def test_scenario_passes_with_the_documented_keys(
    release: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    keys = recorded(release, "commands")["keys"]
    monkeypatch.setenv("SPLITBRAIN_RUNS", "results")
    result = cli_json("run scenario.yaml")
    assert result["verdict"] == "ok"
    assert [check["verdict"] for check in result["checks"]] == ["ok"] * 4  # the scenario has four
    assert missing(keys["run --json"], result) == ["story"]  # only failing runs have one
    for family in ("elections", "operations"):
        assert missing(keys[f"metrics.{family}"], result["metrics"][family]) == []
    folder = Path(result["artifacts"]["folder"])
    assert folder.parent.name == "results"
    values = {"kind": "message", "type": "AppendEntries", "node": "n1,n2", "src": "n1,n2,n3,n4,n5"}
    values |= {"t": "1s..9s", "id": "0..99999", "field": "log", "text": "AppendEntries"}
    filters = " ".join(f"{key}={values[key]}" for key in keys["filters of trace"])
    assert cli_json(f"trace {folder} {filters}")["events"]


@pytest.mark.every_release
@since(RELEASE_0_2)  # runs for that release and each later one
def test_lesson_plays() -> None:
    assert re.search(r"n\d suspects n1", cli("lesson program:LESSON --text").stdout)
