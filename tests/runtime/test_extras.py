"""The commands that install a missing extra."""

from __future__ import annotations

import shlex
import sys
import tomllib

import pytest
from packaging.requirements import Requirement

from splitbrain._runtime import extras
from tests.interpreters import ROOT

pytestmark = pytest.mark.moderate


DECLARED = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["optional-dependencies"]


@pytest.mark.parametrize("extra", ["plot", "dask", "grpc", "wasm", "tracing", "testing"])
def test_command_installs_the_dependencies_into_this_environment(extra) -> None:
    words = shlex.split(extras.how_to_install(extra).partition(": ")[2])
    assert words[:4] == [sys.executable, "-m", "pip", "install"]
    assert set(map(Requirement, words[4:])) == set(map(Requirement, DECLARED[extra]))


def test_environment_without_pip_gets_a_command_of_uv(monkeypatch) -> None:
    monkeypatch.setattr(extras, "find_spec", lambda name: None)
    command = shlex.split(extras.install_command("rich"))
    assert command == ["uv", "pip", "install", "--python", sys.executable, "rich"]


@pytest.mark.parametrize(
    ("prefix", "marker", "command"),
    [
        ("uv/archive-v0/x1", "uv/CACHEDIR.TAG", "uvx --from 'PATH[plot]' splitbrain"),
        ("pipx/x1", "pipx/x1/pipx_metadata.json", "pipx run --spec 'PATH[plot]' splitbrain"),
        ("venvs/splitbrain", "venvs/splitbrain/pipx_metadata.json", "pipx inject splitbrain "),
    ],
)
def test_environment_of_a_tool_gets_a_command_of_that_tool(
    prefix, marker, command, tmp_path, monkeypatch
) -> None:
    (tmp_path / prefix).mkdir(parents=True)
    (tmp_path / marker).touch()
    monkeypatch.setattr(sys, "prefix", str(tmp_path / prefix))
    assert command in extras.how_to_install("plot")
