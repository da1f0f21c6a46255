"""The command skips the final garbage collections only if no finalizer of a user can be lost."""

from __future__ import annotations

import gc
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from splitbrain._runtime import fast_exit

pytestmark = pytest.mark.moderate


LOGGING_PROTOCOL = """
from splitbrain import process

LOG = open("unflushed.log", "w")
LOG.write("imported")

@process
class Idle:
    me: str

    def on_start(self, ctx): ...
"""


@pytest.mark.parametrize(
    ("program", "module", "skipped"),
    [("splitbrain", "json", True), ("splitbrain", "lease", False), ("wrapper.py", "json", False)],
)
def test_only_the_command_without_foreign_code_skips_collection(
    monkeypatch: pytest.MonkeyPatch, program: str, module: str, skipped: bool
) -> None:
    process = SimpleNamespace(
        modules=dict.fromkeys(("__main__", "splitbrain.cli", module)),
        argv=[str(Path("bin", program))],
        stdlib_module_names=sys.stdlib_module_names,
    )
    calls: list[str] = []
    monkeypatch.setattr(fast_exit, "sys", process)
    monkeypatch.setattr(gc, "freeze", lambda: calls.append("freeze"))
    fast_exit.skip_final_collection()
    assert bool(calls) == skipped


@pytest.mark.slow
def test_the_real_command_skips_collection_after_drawing_a_plot(tmp_path: Path) -> None:
    # Handlers run in reverse order, so this one sees what the command's handler did.
    script = (
        "import atexit, gc, runpy, matplotlib.figure\n"
        "atexit.register(lambda: print(gc.get_freeze_count() > 10_000))\n"
        "runpy.run_module('splitbrain', run_name='__main__')"
    )
    (tmp_path / "splitbrain").write_text(script)
    (tmp_path / "raft.yaml").write_text("name: r\ntitle: R\nprotocol: raft\nnodes: 1\nduration: 1s")
    command = [sys.executable, "-P", "splitbrain", "run", "raft.yaml"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert "roles.png" in done.stdout
    assert done.stdout.splitlines()[-1] == "True"


@pytest.mark.slow
def test_a_file_that_a_protocol_leaves_open_is_flushed(tmp_path: Path) -> None:
    (tmp_path / "idle.py").write_text(LOGGING_PROTOCOL)
    (tmp_path / "idle.yaml").write_text(
        "name: idle\ntitle: Idle\nprotocol: idle:Idle\nnodes: 1\nduration: 1s\n"
    )
    command = [sys.executable, "-m", "splitbrain", "run", "idle.yaml", "--no-trace"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert "nothing was checked" in done.stdout
    assert (tmp_path / "unflushed.log").read_text() == "imported"
