"""Tests for sending user modules to campaign workers."""

from __future__ import annotations

import json
import os
import subprocess
import sys
import time
from pathlib import Path

import pytest

from splitbrain.search.campaign.campaign import plan_campaign
from tests.interpreters import ROOT
from tests.scenarios.runs.conftest import FILES, as_in_a_new_process

pytestmark = pytest.mark.slow


def test_worker_receives_missing_or_outdated_modules(latch: Path) -> None:
    shut = plan_campaign(latch).job()
    (latch.parent / "latch_parts/more.py").write_text("SHUT = False\n")
    as_in_a_new_process()
    opened = plan_campaign(latch).job()
    for name in FILES:
        (latch.parent / name).unlink()
    as_in_a_new_process()
    assert [job(1)["verdict"] for job in (shut, opened, shut)] == ["violated", "ok", "violated"]


@pytest.mark.long
@pytest.mark.filterwarnings("default")
def test_custom_protocol_runs_on_workers_started_in_another_directory(latch: Path) -> None:
    """Follow the instructions in the help of --on, with workers in another directory."""
    pytest.importorskip("distributed")
    elsewhere = latch.parent / "elsewhere"
    elsewhere.mkdir()
    reported = elsewhere / "scheduler.json"
    env = {**os.environ, "PYTHONPATH": str(ROOT)}
    dask = [sys.executable, "-m", "dask"]
    asked = ["--host", "127.0.0.1", "--dashboard-address", "127.0.0.1:0"]
    asked += ["--scheduler-file", str(reported)]
    started = [
        subprocess.Popen([*dask, *words], cwd=elsewhere, env=env, stderr=subprocess.DEVNULL)
        for words in (
            ["scheduler", "--port", "0", "--no-dashboard", *asked],
            ["worker", "--nworkers", "2", "--nthreads", "1", "--no-dashboard", *asked],
        )
    ]
    try:
        while not (reported.exists() and reported.read_bytes().endswith(b"}")):
            assert started[0].poll() is None
            time.sleep(0.05)
        address = json.loads(reported.read_bytes())["address"].replace("tcp", "dask")
        command = [sys.executable, "-m", "splitbrain", "campaign", "latch.yaml"]
        for out in (["--out", "alone", "--workers", "1"], ["--out", "remote", "--on", address]):
            words = [*command, "--seeds", "40", *out]
            done = subprocess.run(words, cwd=latch.parent, env=env, capture_output=True, text=True)
            assert done.returncode == 1, done.stderr
    finally:
        for process in reversed(started):
            process.terminate()
            process.wait()
    alone, remote = (latch.parent / name / "seeds.jsonl" for name in ("alone", "remote"))
    assert alone.read_bytes().count(b"violated") >= 40
    assert remote.read_bytes() == alone.read_bytes()
