"""``splitbrain validate``: exit codes and error locations."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.cli.conftest import TINY, Splitbrain
from tests.interpreters import ROOT

pytestmark = pytest.mark.moderate


BAD = sorted((ROOT / "tests" / "scenarios" / "bad").glob("*.yaml"))


def test_valid_files_exit_with_0(splitbrain: Splitbrain, tiny: Path) -> None:
    done = splitbrain("validate", tiny, "rumor-push")
    assert (done.exit_code, done.stderr) == (0, "")
    assert done.stdout.splitlines()[0] == f"{tiny}: valid (tiny, 3 nodes, 6s)"


@pytest.mark.parametrize("path", BAD, ids=lambda path: path.stem)
def test_invalid_files_exit_with_2_and_name_the_place(splitbrain: Splitbrain, path: Path) -> None:
    done = splitbrain("validate", path)
    assert done.exit_code == 2
    assert done.stdout.startswith(f"{path}: invalid (")
    assert done.stderr.startswith(str(path))


def test_validate_as_json(splitbrain: Splitbrain, folder: Path, tiny: Path) -> None:
    (folder / "bad.yaml").write_text(TINY.replace("nodes: 3", "nodes: [n1, n1]"))
    done = splitbrain("validate", tiny, "bad.yaml", "nowhere.yaml", "--json")
    good, bad, absent = json.loads(done.stdout)
    assert (done.exit_code, done.stderr) == (2, "")
    assert (good["valid"], good["name"], good["problems"]) == (True, "tiny", [])
    assert (bad["valid"], absent["valid"]) == (False, False)
    assert bad["problems"][0]["line"] == 5
    assert bad["problems"][0]["field"].startswith("nodes")
