"""The stacks of threads in an explanation."""

import queue
import socket
import threading
import time

import pytest

import splitbrain as sb
from splitbrain.report.explanation.explainer import explain

pytestmark = pytest.mark.moderate


def waits_in_every_way(node):
    lock = threading.Lock()
    with lock:
        for wait in threading.Event().wait, queue.Queue().get, lock.acquire:
            threading.Thread(target=wait, daemon=True).start()
        time.sleep(0.5)
        node.app = "done"
        time.sleep(9)


def is_not_done(state):
    return all(one.app is None for one in state.processes)


def test_only_the_long_form_shows_idle_threads_and_names_their_waits():
    checks = [{"always": {"that": f"{__name__}:is_not_done"}}]
    scenario = {"protocol": f"{__name__}:waits_in_every_way", "nodes": 1, "checks": checks}
    found = sb.explain(sb.run(scenario, duration="1s"))
    short, long = "\n".join(found.brief_lines()), str(found)
    assert short.count("waiting for a lock") == long.count("waiting for a lock") == 1
    for wait in "Event.wait()", "Queue.get()", "time.sleep()":
        assert wait in long and wait not in short


def times_out(node):
    with socket.socket(type=socket.SOCK_DGRAM) as sock:
        sock.bind(("", 7000))
        sock.settimeout(0.1)
        sock.recv(1)


def test_a_thread_may_raise_in_the_step_that_resumes_it():
    """On Python 3.15, this crashes unless the suspended thread's code is instrumented."""
    run = sb.run({"protocol": times_out, "nodes": 1, "duration": "1s"}, raises=False)
    assert isinstance(run.error.__cause__, TimeoutError)
    assert explain(run).steps
