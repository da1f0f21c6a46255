"""The local process pool: results, worker crashes and shutdown."""

from __future__ import annotations

import multiprocessing
import os
import signal
import subprocess
import sys
import time
from concurrent.futures.process import _ThreadWakeup
from functools import partial
from pathlib import Path

import pytest

from splitbrain.sim.campaign.pools import ProcessPool
from splitbrain.sim.campaign.scheduler import ChunkScheduler, Outcome
from tests.interpreters import ROOT
from tests.sim.campaign.jobs import (
    Deadly,
    Logged,
    dies_beside_a_deaf_worker,
    dies_while_it_replies,
    refuses,
    squared,
)


@pytest.mark.slow
def test_process_pool_matches_sequential_results(tmp_path: Path) -> None:
    pool = ProcessPool(2)
    found = list(
        ChunkScheduler(Logged(tmp_path, 0.01), range(40), pool, chunk=3).run_and_yield_outcomes()
    )
    pool.close()
    assert sorted(o.key for o in found) == list(range(40))
    assert all(o.value == squared(o.key) for o in found)
    ran_by = {mark.name.split("-")[1] for mark in tmp_path.iterdir()}
    assert str(os.getpid()) not in ran_by


@pytest.mark.slow
def test_killed_worker_loses_no_results_and_fatal_key_is_reported(tmp_path: Path) -> None:
    pool = ProcessPool(2)
    once = Deadly((3, 17), marks=tmp_path)
    found = list(ChunkScheduler(once, range(24), pool, chunk=4).run_and_yield_outcomes())
    assert sorted(found, key=lambda o: o.key) == [Outcome(k, squared(k)) for k in range(24)]
    always = list(ChunkScheduler(Deadly((2,)), range(4), pool, chunk=2).run_and_yield_outcomes())
    pool.close()
    assert sorted(o.key for o in always) == [0, 1, 2, 3]
    assert [o.key for o in always if o.dead] == [2]


@pytest.mark.slow
@pytest.mark.timeout(120)  # the defect is a hang
@pytest.mark.skipif(sys.platform == "win32", reason="its signals and pipes work differently")
@pytest.mark.parametrize("job", [dies_beside_a_deaf_worker, dies_while_it_replies])
def test_death_that_blocks_the_executor_loses_no_results(tmp_path: Path, job) -> None:
    others = multiprocessing.active_children()
    pool = ProcessPool(2)
    try:
        scheduler = ChunkScheduler(partial(job, tmp_path), range(8), pool, chunk=1)
        found = sorted(scheduler.run_and_yield_outcomes(), key=lambda outcome: outcome.key)
    finally:
        pool.close(kill=True)
    assert (tmp_path / "1").exists()
    assert found == [Outcome(key, squared(key)) for key in range(8)]
    assert not [child for child in multiprocessing.active_children() if child not in others]


@pytest.mark.slow
def test_job_exception_propagates() -> None:
    pool = ProcessPool(1)
    with pytest.raises(ValueError, match="five"):
        list(ChunkScheduler(refuses, range(9), pool, chunk=2).run_and_yield_outcomes())
    pool.close(kill=True)


@pytest.mark.slow
def test_forced_close_leaves_no_process(tmp_path: Path) -> None:
    others = multiprocessing.active_children()
    pool = ProcessPool(2)
    outcomes = ChunkScheduler(
        Logged(tmp_path, 0.05), range(1000), pool, chunk=1
    ).run_and_yield_outcomes()
    next(outcomes)
    pool.close(kill=True)
    assert not [p for p in multiprocessing.active_children() if p not in others]


@pytest.mark.slow
def test_forced_close_waits_until_the_executor_has_closed_its_pipe(monkeypatch) -> None:
    """Otherwise Python's exit handler can find the pipe half closed, and print a traceback."""
    close, closed = _ThreadWakeup.close, []

    def close_late(wakeup):
        time.sleep(0.3)  # the thread is descheduled, as on a busy machine
        closed.append(close(wakeup))

    monkeypatch.setattr(_ThreadWakeup, "close", close_late)
    pool = ProcessPool(1)
    pool.submit(squared, [1]).result()
    pool.close(kill=True)
    assert closed


PARENT = """
import sys
from pathlib import Path
from splitbrain.sim.campaign.scheduler import ChunkScheduler
from splitbrain.sim.campaign.pools import ProcessPool
from tests.sim.campaign.jobs import Logged
if __name__ == "__main__":
    job = Logged(Path(sys.argv[1]), 0.02)
    for outcome in ChunkScheduler(job, range(100_000), ProcessPool(2)).run_and_yield_outcomes():
        print(outcome.key, flush=True)
"""


@pytest.mark.slow
@pytest.mark.skipif(not Path("/proc").is_dir(), reason="looks for processes in /proc")
def test_workers_end_when_their_parent_is_killed(tmp_path: Path) -> None:
    script = tmp_path / "parent.py"
    script.write_text(PARENT)
    marks = tmp_path / "marks"
    marks.mkdir()
    parent = subprocess.Popen(
        [sys.executable, str(script), str(marks)],
        env={**os.environ, "PYTHONPATH": str(ROOT)},
        stdout=subprocess.PIPE,
        text=True,
    )
    assert parent.stdout is not None
    for _ in range(6):
        parent.stdout.readline()
    workers = {int(mark.name.split("-")[1]) for mark in marks.iterdir()}
    parent.send_signal(signal.SIGKILL)
    parent.wait()
    parent.stdout.close()
    assert workers
    limit = time.monotonic() + 20
    while any(_alive(pid) for pid in workers) and time.monotonic() < limit:
        time.sleep(0.05)
    assert not [pid for pid in workers if _alive(pid)]


def _alive(pid: int) -> bool:
    """Return whether the process is running and is not a zombie."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except FileNotFoundError, ProcessLookupError:
        return False


def test_zero_workers_is_rejected() -> None:
    with pytest.raises(ValueError, match="at least 1"):
        ProcessPool(0)


@pytest.mark.moderate
@pytest.mark.skipif(sys.platform == "win32", reason="it has no signal mask")
def test_a_worker_ignores_ctrl_c_while_it_starts() -> None:
    others = multiprocessing.active_children()
    pool = ProcessPool(1)
    try:
        future = pool.submit(squared, [3])
        [worker] = [one for one in multiprocessing.active_children() if one not in others]
        assert worker.pid is not None
        os.kill(worker.pid, signal.SIGINT)
        assert future.result()[0] == [squared(3)]
    finally:
        pool.close(kill=True)
