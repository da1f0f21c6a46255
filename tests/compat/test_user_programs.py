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
    assert missing(keys, read_jsonl("out/seeds.jsonl")[0]) == []


@pytest.mark.parametrize("release", ["baf7fe6", "4b29ed2"])  # the API is the same in 0.3
def test_program_runs_a_real_cluster() -> None:
    assert python("program.py", "cluster") == "put: ok\nget: Outcome(kind='ok', value=1)\n"


def test_handwritten_and_generated_pytest_files_pass(release: str, tmp_path_factory) -> None:
    copy_stored(release, stored := tmp_path_factory.mktemp(release) / "stored")
    skeleton = [*stored.glob("skeleton/*.*")]
    assert skeleton or release == "baf7fe6"
    for file in skeleton:
        shutil.copy(file, ".")
    output = python("-m", "pytest", "-v", "-p", "no:cacheprovider")
    assert len(re.findall(r"a_users_test.py::.* PASSED", output)) == 6
    assert missing([f"{file.name}::" for file in skeleton if "test_" in file.name], output) == []


def test_scenario_passes_with_the_documented_keys(
    release: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    keys = recorded(release, "commands")["keys"]
    monkeypatch.setenv("SPLITBRAIN_RUNS", "results")
    result = cli_json("run scenario.yaml")
    assert [result["verdict"], *(check["verdict"] for check in result["checks"])] == ["ok"] * 5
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
@since("4b29ed2")
def test_lesson_plays() -> None:
    assert re.search(r"n\d suspects n1", cli("lesson program:LESSON --text").stdout)
