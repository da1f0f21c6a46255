"""Inspecting a stored run imports no user code; rerunning code in its folder needs ``--trust``."""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from splitbrain.scenarios.process.class_loading import clear_class_cache, without_user_imports
from splitbrain.scenarios.process.registry import resolve
from splitbrain.scenarios.runs.code_digest import code_digest
from splitbrain.sim.validation import FieldError
from tests.cli.conftest import TINY, Splitbrain

pytestmark = pytest.mark.moderate


MODULE = """
from pathlib import Path
from splitbrain.protocols.dissemination.anti_entropy import AntiEntropy as Came

with Path(__file__).with_suffix(".ran").open("a") as file:
    file.write("x")
"""


def anew() -> None:
    """Unload the test's protocol module, as in a fresh process."""
    for name in [name for name in sys.modules if name.partition(".")[0] in ("came", "report")]:
        del sys.modules[name]
    clear_class_cache()
    code_digest.cache_clear()


@pytest.fixture
def report(splitbrain: Splitbrain, folder: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """Create a run folder that contains its protocol module, as in a third party's bug report."""
    monkeypatch.setattr(sys, "path", [*sys.path])
    own = TINY.replace("protocol: anti-entropy", "protocol: came:Came")
    (folder / "own.yaml").write_text(own)
    (folder / "came.py").write_text(MODULE)
    run = Path(json.loads(splitbrain("run", "own.yaml", "--json").stdout)["artifacts"]["folder"])
    (folder / "came.py").rename(run / "came.py")
    anew()
    yield run.rename(folder / "report")
    anew()


@pytest.mark.parametrize("command", ["view", "trace", "diff report"])
def test_inspecting_a_run_executes_no_user_code(
    splitbrain: Splitbrain, report: Path, command: str
) -> None:
    page = (report / "view.html").read_bytes()
    assert splitbrain(*command.split(), report).exit_code == 0
    assert not (report / "came.ran").exists()
    assert (report / "view.html").read_bytes() == page  # it knows how the nodes began


@pytest.mark.parametrize("place", ["outside", "inside", "a package"])
@pytest.mark.parametrize("command", ["replay", "shrink"])
def test_code_in_the_run_folder_runs_only_with_trust(
    splitbrain: Splitbrain, report: Path, monkeypatch: pytest.MonkeyPatch, command: str, place: str
) -> None:
    ran = report.resolve() / "came.ran"
    if place == "inside":
        monkeypatch.chdir(report)
    if place == "a package":  # the current folder makes a package of the run's
        (report / "__init__.py").write_text("")
        (report / "result.json").unlink()
    given = Path() if place == "inside" else report
    done = splitbrain(command, given)
    assert done.exit_code == 2 and "came.py came with the run" in done.stderr
    assert not ran.exists()
    anew()
    done = splitbrain(command, given, "--trust")
    assert f"running {report.resolve() / 'came.py'}" in done.stderr
    assert ran.read_text() == "x"
    assert command == "shrink" or done.exit_code == 0


def test_the_recorded_source_folder_is_ignored_for_a_moved_run(
    splitbrain: Splitbrain, report: Path, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A received run could name an untrusted folder as its scenario's location."""
    beside = folder / "beside"
    beside.mkdir()
    (report / "came.py").rename(beside / "came.py")
    result = json.loads((report / "result.json").read_text())
    result["artifacts"]["source"] = str(beside / "own.yaml")
    for written, runs in ((result["artifacts"]["folder"], False), (str(report.resolve()), True)):
        result["artifacts"]["location"] = written
        (report / "result.json").write_text(json.dumps(result))
        assert (splitbrain("replay", report).exit_code == 0) is runs
        assert (beside / "came.ran").exists() is runs


def test_a_local_module_has_precedence_over_one_in_the_run_folder(
    splitbrain: Splitbrain, report: Path, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    mine = folder / "mine"
    mine.mkdir()
    (mine / "came.py").write_text(MODULE)
    monkeypatch.setattr(sys, "path", [str(report), *sys.path, str(mine)])
    assert splitbrain("replay", report).exit_code == 0
    assert (mine / "came.ran").exists() and not (report / "came.ran").exists()


@pytest.mark.parametrize("name", ["came:Came", "protocols.came:Came", "splitbrain.__main__:main"])
def test_inspection_imports_only_splitbrain_modules(report: Path, name: str) -> None:
    with without_user_imports(), pytest.raises(FieldError, match="a module of splitbrain"):
        resolve(name).cls  # noqa: B018
    with without_user_imports():
        assert resolve("protocols.detectors.heartbeat:PushHeartbeat").cls is not None
