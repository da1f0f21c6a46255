"""The test environment of each supported Python has this checkout and only core dependencies."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest
from packaging.requirements import Requirement

import splitbrain as sb
from splitbrain._runtime.platforms import LAST_TESTED_PYTHON
from splitbrain.sim.programs.python.process import AsyncioProcess
from tests import interpreters
from tests.interpreters import ROOT, VERSIONS

pytestmark = pytest.mark.moderate


def ask(python: Path, program: str, cwd: Path) -> str:
    command = [str(python), "-I", "-c", program]
    done = subprocess.run(command, capture_output=True, text=True, cwd=cwd, check=True)
    return done.stdout.strip()


def test_each_found_interpreter_is_a_supported_version() -> None:
    found = interpreters.interpreters()
    assert found, "not even the Python that runs this test was found"
    versions = [interpreters._version_of(path) for path in found]
    assert versions == [v for v in interpreters.VERSIONS if v in versions]


def test_a_binary_that_does_not_run_is_not_an_interpreter(tmp_path: Path) -> None:
    shim = tmp_path / "python3.12"
    shim.write_text("#!/bin/sh\nexit 127\n")
    shim.chmod(0o755)
    assert interpreters._version_of(shim) is None
    with pytest.raises(interpreters.EnvironmentUnavailable, match="does not run"):
        interpreters.environment_for(shim)


@pytest.mark.slow
def test_an_environment_imports_this_checkout(every_interpreter: Path, tmp_path: Path) -> None:
    where = ask(every_interpreter, "import splitbrain.protocols as p; print(p.__file__)", tmp_path)
    assert Path(where) == interpreters.ROOT / "protocols" / "__init__.py"


@pytest.mark.slow
def test_an_environment_has_only_core_dependencies(every_interpreter: Path, tmp_path: Path) -> None:
    program = (
        "from importlib.metadata import distributions\n"
        "print(*(d.metadata['Name'].lower() for d in distributions()))"
    )
    installed = set(ask(every_interpreter, program, tmp_path).split())
    version = ask(every_interpreter, "import sys; print(*sys.version_info[:2], sep='.')", tmp_path)
    core = {
        need.name
        for need in map(Requirement, interpreters.core_dependencies())
        if need.marker is None or need.marker.evaluate({"python_version": version.strip()})
    }
    assert core <= installed
    assert installed.isdisjoint({"pytest", "numpy", "matplotlib", "rich", "hypothesis"})


def test_last_tested_python_is_the_same_everywhere() -> None:
    major, minor = LAST_TESTED_PYTHON
    assert VERSIONS[-1] == f"{major}.{minor}"
    assert f"sys.version_info >= ({major}, {minor + 1})" in (ROOT / "Makefile").read_text("utf-8")


class Idle(AsyncioProcess):
    async def main(self, node) -> None:
        pass


def test_only_programs_warn_on_a_later_python(monkeypatch) -> None:
    monkeypatch.setattr("splitbrain.scenarios.programs.startup.LAST_TESTED_PYTHON", (3, 10))
    assert not sb.run({"protocol": "heartbeat", "nodes": 2, "duration": "1s"}).cluster.warnings
    with pytest.warns(UserWarning, match="only up to Python 3.10"):
        sb.run({"protocol": Idle, "nodes": 2, "duration": "1s"})
