"""An fsync blocks its own thread, and the node's other threads run meanwhile."""

import os
import threading
import time
from pathlib import Path

import pytest

import splitbrain as sb
from tests.sim.programs.host.harness import simulate

pytestmark = pytest.mark.moderate


def timed_fsync():
    with open("/data/log", "wb", buffering=0) as log:
        log.write(b"entry")
        began = time.monotonic()
        os.fsync(log)
        return time.monotonic() - began


def time_one_fsync(node):
    node.record("fsync", call=timed_fsync)


@pytest.mark.parametrize(("disk", "seconds"), [(None, 0.001), ({"sync": "50ms"}, 0.05)])
def test_fsync_in_a_thread_takes_the_latency_of_the_disk(disk, seconds):
    run = sb.run({"protocol": time_one_fsync, "nodes": 1, "disk": disk, "duration": "1s"})
    (operation,) = run.history
    assert seconds <= operation.outcome.value < seconds + 0.005  # timers are a little late


def test_fsync_on_the_event_loop_takes_no_time():
    async def main():
        return timed_fsync()

    assert simulate(main) == 0


def test_event_loop_can_wait_for_a_thread_that_syncs():
    async def main():
        times = []
        thread = threading.Thread(target=lambda: times.append(timed_fsync()))
        thread.start()
        thread.join()
        return times

    assert simulate(main) == [0]


def append_during_fsync(node):
    """Write "a" and sync, while another thread writes "b". After a restart, report the file."""
    path = Path("/data/log")
    if path.exists():
        node.record("read", call=path.read_bytes)
        return
    with path.open("ab", buffering=0) as log:
        os.sync()  # the directory entry
        log.write(b"a")
        threading.Timer(0.0001, log.write, [b"b"]).start()
        os.fsync(log)
        time.sleep(9)


@pytest.mark.slow
def test_fsync_does_not_cover_a_write_that_another_thread_makes_meanwhile():
    scenario = {
        "protocol": append_during_fsync,
        "nodes": 1,
        "parameters": {"crash": "power", "lateness": "0ms"},
        "faults": [{"at": "1s", "for": "10ms", "crash": "n1"}],
        "duration": "2s",
    }
    runs = (sb.run(scenario, seed, trace=False) for seed in range(8))
    found = {run.history[0].outcome.value for run in runs}
    assert {b"a", b"ab"} <= found <= {b"a", b"ab", b"a\0"}
