"""Fixtures that run the command line on the example nodes."""

from __future__ import annotations

import json
import os
import shlex
import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner, Result

from splitbrain.cli import main
from splitbrain.sim.programs.maelstrom.runtimes.selection import choose_runtime
from splitbrain.sim.programs.program import Program

EXAMPLES = Path(__file__).parents[2] / "examples" / "maelstrom"


def cli(line: str) -> Result:
    return CliRunner().invoke(main, shlex.split(line))


def maelstrom(line: str, exit_code: int = 0) -> dict[str, Any]:
    result = cli(f"maelstrom test --json --out run {line}")
    assert result.exit_code == exit_code, result.output
    return json.loads(result.stdout)


@pytest.fixture
def examples(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Work in a copy of the examples, as a user who has trusted no program yet."""
    shutil.copytree(EXAMPLES, tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setenv("SPLITBRAIN_RUNS", str(tmp_path / "runs"))
    monkeypatch.delenv("SPLITBRAIN_TRUST", raising=False)
    return tmp_path


@pytest.fixture
def virtual_time(examples: Path) -> None:
    for script in examples.glob("*.py"):
        script.chmod(0o644)  # run with this Python: the one on the PATH may be a shim that forks
    if not (runtime := choose_runtime(Program(("echo.py",)))).is_replayable:
        pytest.skip(runtime.reason)


@pytest.fixture(scope="session")
def go_broadcast(tmp_path_factory: pytest.TempPathFactory) -> str:
    if shutil.which("go") is None:
        pytest.skip("Go is not installed")
    binary = tmp_path_factory.mktemp("go") / "broadcast"
    build = ["go", "build", "-o", binary, EXAMPLES / "go" / "broadcast.go"]
    subprocess.run(build, check=True, env={**os.environ, "CGO_ENABLED": "0"})
    return shlex.quote(str(binary))
