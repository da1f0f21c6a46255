"""``protocols.api`` is `splitbrain.protocols.api`, unless the user has a package of that name."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from splitbrain._compat import generate, old_names
from splitbrain.protocols.consensus.raft.server import RaftServer

pytestmark = pytest.mark.moderate


RAFT = "protocols.consensus.raft.server"


def test_generated_forwarding_modules_are_current() -> None:
    remedy = "run `python -m splitbrain._compat.generate`"
    assert generate.read_files(generate.FOLDER) == generate.forwarding_files(), remedy


def test_generating_removes_the_modules_of_deleted_rows(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(generate, "FOLDER", tmp_path)
    generate.write_files(tmp_path, {"sim/stale/module.py": ""})
    generate.main()
    assert (tmp_path / "sim/plan.py").exists() and not (tmp_path / "sim/stale").exists()


def test_both_names_give_the_same_class() -> None:
    module = old_names.import_named(RAFT)
    assert module.RaftServer is RaftServer
    assert old_names.old_name(module.__name__) == RAFT
    assert old_names.is_ours(RAFT) and not old_names.is_ours("json")


PROGRAM = """
import sys
from {top} import mine
from splitbrain._compat.old_names import import_named, is_ours
from splitbrain.scenarios.loader import load
from splitbrain.scenarios.runner import run_scenario

assert mine.X == 1 and not is_ours("{top}.mine")
assert import_named("protocols.consensus.raft.server").RaftServer
assert run_scenario(load("nfd-s"), 1).digest
try:
    import {module}
except ImportError:
    print("hidden")
else:
    print("joined")
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("top", "module"),
    [("scenarios", "scenarios.loader"), ("sim", "sim.plan"), ("protocols", "protocols.api")],
)
@pytest.mark.parametrize("package", [True, False], ids=["package", "folder"])
def test_a_folder_of_the_users_comes_first(
    tmp_path: Path, top: str, module: str, package: bool
) -> None:
    """A package hides ours of that name; a mere folder is joined with it."""
    folder = tmp_path / top
    folder.mkdir()
    (folder / "mine.py").write_text("X = 1\n")
    if package:
        (folder / "__init__.py").touch()
    (tmp_path / "program.py").write_text(PROGRAM.format(top=top, module=module))
    command = [sys.executable, "program.py"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
    assert done.stdout == ("hidden\n" if package else "joined\n"), done.stderr
