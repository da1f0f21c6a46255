"""Hung and interrupted seeds are reported with their source locations."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import BrokenExecutor
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from splitbrain._runtime import watchdog
from splitbrain._runtime.limits import HANDLER_TIME
from splitbrain.search.campaign.campaign import Campaign, plan_campaign, run_campaign
from splitbrain.search.campaign.campaign_directory import Folder
from splitbrain.search.campaign.crash_report import crash_reporting, hung_at
from splitbrain.sim.campaign.pools import InlinePool, Pool, ProcessPool
from splitbrain.sim.campaign.scheduler import ChunkScheduler, Outcome
from tests.search.campaign.conftest import rows_of, run

pytestmark = pytest.mark.moderate


PROTOCOL = """
import os

from splitbrain.protocols.api import MS, on_timer, process, timer

@timer
class Draw:
    pass

@process
class Unlucky:
    how: str

    def on_start(self, ctx):
        ctx.set_timer(Draw(), after=MS)

    @on_timer(Draw)
    def draw(self, ctx, t):
        if ctx.choose(range(4)) == 0:
            getattr(self, self.how)(ctx)

    def loops(self, ctx):
        os.close(os.open(f"{os.getpid()}.hung", os.O_CREAT))
        while True:
            pass
"""
SCENARIO = """\
name: unlucky
title: One node in four hangs
protocol: unlucky:Unlucky
parameters: {how: loops}
nodes: 1
link: {latency: 1ms}
duration: 5ms
"""


@pytest.fixture
def unlucky(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Campaign:
    (tmp_path / "unlucky.py").write_text(PROTOCOL)
    (tmp_path / "unlucky.yaml").write_text(SCENARIO)
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setenv(HANDLER_TIME, "0.5")
    monkeypatch.delitem(sys.modules, "unlucky", raising=False)
    return plan_campaign(tmp_path / "unlucky.yaml")


@pytest.mark.slow
@pytest.mark.parametrize("workers", [0, 2])
def test_a_hung_seed_is_reported_and_the_campaign_continues(
    unlucky: Campaign, tmp_path: Path, workers: int
) -> None:
    pool = ProcessPool(workers) if workers else None
    rows, _, summary = run(unlucky, tmp_path / "out", range(1, 9), pool)
    verdicts = [row["verdict"] for row in rows_of(rows)]
    assert set(verdicts) == {"unknown", "error"}  # nothing is checked
    (hung,) = summary["failures"]
    assert hung["kind"] == "hung"
    assert hung["seeds"] == [seed for seed, v in enumerate(verdicts, 1) if v == "error"]
    assert hung["run"].endswith(f"--seed {hung['seeds'][0]}")
    assert hung["traceback"][-1].endswith(", in loops")


@pytest.mark.slow
def test_each_seed_has_a_time_limit(unlucky: Campaign, tmp_path: Path, monkeypatch) -> None:
    """The per-seed limit applies even if handlers have no time limit."""
    monkeypatch.setenv(HANDLER_TIME, "0")
    summary = run(unlucky, tmp_path / "out", range(1, 9), seed_s=0.2)[2]
    (hung,) = summary["failures"]
    assert (hung["kind"], hung["why"]) == ("hung", "the run timed out after 0.2 s")
    again = run(unlucky, tmp_path / "out", range(1, 9), resume=True, seed_s=0.1)[2]
    assert again["failures"][0]["why"] == "the run timed out after 0.1 s"  # retried on resume


def test_reports_stay_out_of_tmpdir_and_resuming_removes_those_of_a_killed_campaign(
    campaign: Campaign, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    out, temporary = tmp_path / "out", tmp_path / "temporary"
    temporary.mkdir()
    monkeypatch.setattr(tempfile, "tempdir", str(temporary))
    live: set[Path] = set()  # the folders that a kill would leave

    def look(row: object) -> None:
        live.update(temporary.iterdir(), filter(Path.is_dir, out.iterdir()))

    run(campaign, out, [1], progress=look)
    (reports,) = live
    assert reports.parent == out
    reports.mkdir()
    (reports / "123").touch()
    run(campaign, out, [1, 2], resume=True)
    assert not any(map(Path.is_dir, out.iterdir()))


# -- uninterruptible hangs ------------------------------------------------------------------------


def compute(folder: str, seed: int) -> int:
    """Run a job that hangs in native code for seed 3."""
    watchdog._STUCK_S = 0.2
    with crash_reporting(folder, seed):
        watchdog.start_watchdog()
        return 9**9 ** (3 * seed) if seed == 3 else seed


@pytest.mark.slow
def test_a_killed_worker_reports_its_stack(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(HANDLER_TIME, "0.2")
    folder, pool = str(tmp_path), ProcessPool(2)
    drive = ChunkScheduler(
        partial(compute, folder),
        range(1, 7),
        pool,
        ended=lambda seed: hung_at(folder, seed) or None,
    )
    found = {outcome.key: outcome for outcome in drive.run_and_yield_outcomes()}
    pool.close()
    assert found.pop(3).value[-1].startswith("test_crash_report.py:")
    assert found == {seed: Outcome(seed, seed) for seed in (1, 2, 4, 5, 6)}


@pytest.mark.slow
def test_a_hung_worker_that_lacks_the_folder_is_killed_and_logs_its_stack(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv(HANDLER_TIME, "0.2")
    job, pool = partial(compute, str(tmp_path / "on-another-machine")), ProcessPool(1)
    assert pool.submit(job, [1]).result()[0] == [1]
    with pytest.raises(BrokenExecutor):
        pool.submit(job, [3]).result()
    pool.close()
    assert "in compute" in capfd.readouterr().err


# -- Ctrl-C ---------------------------------------------------------------------------------------


def interrupted(campaign: Campaign, path: Path, pool: Pool, **options: Any) -> list[str]:
    with Folder(path, campaign) as folder:
        with pytest.raises(KeyboardInterrupt) as caught:
            run_campaign(campaign, range(1, 50), folder, pool, **options)
        return caught.value.__notes__


@pytest.mark.slow
def test_ctrl_c_reports_the_locations_of_running_seeds(
    unlucky: Campaign, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(HANDLER_TIME, "0")

    def hung() -> int:
        return len(list(tmp_path.glob("*.hung")))

    def interrupt_workers(row: object) -> None:
        if hung() == 2:
            raise KeyboardInterrupt

    def interrupt_self() -> None:
        while hung() < 3:
            time.sleep(0.01)
        os.kill(os.getpid(), signal.SIGINT)

    pool = ProcessPool(2)
    notes = interrupted(unlucky, tmp_path / "pooled", pool, progress=interrupt_workers, chunk=1)
    assert notes
    threading.Thread(target=interrupt_self, daemon=True).start()
    notes += interrupted(unlucky, tmp_path / "alone", InlinePool())
    assert all(" was at t = 1ms, node n1, at " in note for note in notes)
    assert all(note.endswith(", in loops") for note in notes)


TERMINATED_WORKER = """
import signal, sys
from splitbrain.search.campaign.crash_report import _file

_file(sys.argv[1])
if sys.argv[2] == "while it creates a node":
    from splitbrain.sim.cluster.node import Node
    self = Node.__new__(Node)

class Spy:
    def find_spec(name, path, target=None):
        print("imported", name, flush=True)

sys.meta_path.insert(0, Spy)
try:
    signal.raise_signal(signal.SIGTERM)
except Exception:
    pass  # as the executor does, which would then wait for this worker for ever
print("survived")
"""


@pytest.mark.skipif(sys.platform == "win32", reason="its workers leave no reports")
@pytest.mark.parametrize("moment", ["between seeds", "while it creates a node"])
def test_terminated_worker_ends_and_imports_nothing(tmp_path: Path, moment: str) -> None:
    command = [sys.executable, "-c", TERMINATED_WORKER, tmp_path, moment]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert (done.returncode, done.stdout, done.stderr) == (1, "", "")
