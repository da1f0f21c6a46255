"""Runs of a command in process and of a traced server open, and their scenarios still fail."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

import pytest

from tests.compat.support import cli, cli_json, read_json, since

pytestmark = [pytest.mark.moderate, since("3308a4ea"), pytest.mark.usefixtures("stored")]


@pytest.mark.parametrize("run", ["command", "server"])
def test_run_opens_without_its_program(run: str) -> None:
    assert cli_json(f"view runs/{run}")["digest"] == read_json(f"runs/{run}/result.json")["digest"]
    logs = cli(f"trace runs/{run} --logs").stdout
    assert logs.count("became leader, listening") == 2  # before and after the crash


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="the ptrace runtime needs Linux")
@pytest.mark.parametrize("run", ["command", "server"])
def test_stored_scenario_loses_the_same_write(run: str, stored: Path) -> None:
    """The command restarts itself with a fixed hash seed, so it needs its own process."""
    command = [sys.executable, "-m", "splitbrain", "run", f"../runs/{run}/scenario.yaml"]
    command += ["--set", f"parameters.directory={stored / 'services'}", "--trust", "--json"]
    command += ["--set", "parameters.server.command=python store.py"]
    output = subprocess.run(command, cwd="services", stdout=subprocess.PIPE).stdout
    new, old = json.loads(output), read_json(f"runs/{run}/result.json")
    assert (new["verdict"], new["why"]) == ("violated", old["why"])
