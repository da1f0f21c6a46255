"""No process or file descriptor outlives a run."""

import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from tests.sim.programs.maelstrom.runtimes.harness import native_runtimes, python, session
from tests.sim.programs.maelstrom.runtimes.process_state import state

pytestmark = [
    pytest.mark.moderate,
    pytest.mark.skipif(sys.platform != "linux", reason="reads /proc"),
]
SLEEPER = python("say(os.readlink('/proc/self')); time.sleep(600)")  # ignores the end of stdin
WRAPPED = ["sh", "-c", '"$@"; true', "sh", *SLEEPER]
HOST = """
import signal, sys
from tests.sim.programs.maelstrom.runtimes.harness import session
signal.signal(signal.SIGINT, signal.default_int_handler)
with session(sys.argv[2:], sys.argv[1]) as node:
    pid = node.read()
    node.cluster.pause("n1")
    node.cluster.run_until(node.cluster.now + 100_000)
    print(pid, flush=True)
    while True:
        node.cluster.run_until(node.cluster.now + 1000)
"""


def assert_dies(pid):
    deadline = time.monotonic() + 60
    while state(pid) not in "XZ":
        assert time.monotonic() < deadline
        time.sleep(0.01)


@native_runtimes
def test_closing_reaps_the_child_and_closes_all_descriptors(runtime):
    before = set(os.listdir("/proc/self/fd"))
    with session(SLEEPER, runtime) as node:
        pid = node.read()
        assert state(pid) != "X"
    assert state(pid) == "X"
    assert len(os.listdir("/proc/self/fd")) <= len(before)


def test_pause_and_crash_reach_a_grandchild():
    with session(WRAPPED, "real") as node:
        pid = node.read()
        node.cluster.pause("n1")
        node.wait_for(lambda: state(pid) == "T")
        node.cluster.resume("n1")
        node.wait_for(lambda: state(pid) == "S")
        node.cluster.crash("n1")
        assert_dies(pid)


@pytest.mark.slow
@native_runtimes
@pytest.mark.parametrize("name", ["SIGINT", "SIGKILL"])
def test_children_die_with_their_host(runtime, name):
    command = [sys.executable, "-c", HOST, runtime, *(WRAPPED if runtime == "real" else SLEEPER)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, cwd=Path(__file__).parents[5]) as host:
        pid = int(host.stdout.readline())
        before = state(pid)
        host.send_signal(getattr(signal, name))
    assert before not in "XZ"
    assert_dies(pid)
