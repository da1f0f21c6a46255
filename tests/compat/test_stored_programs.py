"""Runs of asyncio programs and Maelstrom nodes replay, and a trusted command stays trusted."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.compat.support import cli, cli_json, read_json, since

pytestmark = [pytest.mark.slow, since("d67757be"), pytest.mark.usefixtures("stored")]
linux_only = pytest.mark.skipif(sys.platform != "linux", reason="the ptrace runtime needs Linux")


def test_program_run_replays_with_its_hash_seed() -> None:
    """The command restarts itself with the recorded hash seed, so it needs its own process."""
    command = [sys.executable, "-m", "splitbrain", "replay", "runs/register", "--json"]
    replay = json.loads(subprocess.run(command, stdout=subprocess.PIPE).stdout)
    assert replay["verdict"] == read_json("runs/register/result.json")["verdict"] == "violated"
    assert replay["digest"]["recorded"] == read_json("runs/register/result.json")["digest"]


@linux_only
def test_maelstrom_run_replays_only_if_trusted() -> None:
    cli("replay runs/maelstrom", codes=[2])
    replay = cli_json("replay runs/maelstrom --trust")
    assert replay["verdict"] == read_json("runs/maelstrom/result.json")["verdict"]
    assert replay["outcome"] in ("identical", "same-events")


@linux_only
def test_trust_file_is_honoured(stored: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", str(Path(sys.executable).parent), prepend=os.pathsep)
    cli("run maelstrom/trusted.yaml --no-trace", codes=[2])
    monkeypatch.setenv("XDG_CACHE_HOME", str(stored / "cache"))
    assert cli_json("run maelstrom/trusted.yaml --no-trace")["verdict"] == "ok"
