"""A call in a forked child has no effect on its parent."""

import os
import signal
import threading
import time

import pytest

from splitbrain._runtime.forked_call import call_in_child

pytestmark = [
    pytest.mark.moderate,
    pytest.mark.skipif(not hasattr(os, "fork"), reason="needs fork"),
]


@pytest.fixture
def only_thread(monkeypatch):
    """Let the call fork, although an earlier test may have left an idle thread."""
    monkeypatch.setattr(threading, "active_count", lambda: 1)


def test_the_child_changes_no_variable_and_writes_to_no_open_file(only_thread, tmp_path, capfd):
    calls = []
    with (tmp_path / "log").open("w") as log:
        log.write("before\n")  # still in the buffer, which the child inherits

        def noisy():
            calls.append(1)
            print("child", file=log, flush=True)
            os.write(2, b"child")
            return "x" * 100_000

        assert call_in_child(noisy, 60) == "x" * 100_000
    assert calls == [] and (tmp_path / "log").read_text() == "before\n"
    assert capfd.readouterr() == ("", "")


@pytest.mark.parametrize("function", [lambda: 1 / 0, lambda: os._exit(3), threading.Event().wait])
def test_a_child_that_raises_exits_or_hangs_has_no_result(only_thread, function):
    assert call_in_child(function, 0.1) is None


def test_the_call_does_not_count_against_an_alarm(only_thread):
    def sleep_past_the_alarm():
        time.sleep(1.5)
        return "awake"

    def time_out(*_):
        raise TimeoutError

    previous_handler = signal.signal(signal.SIGALRM, time_out)
    previous_timer = signal.setitimer(signal.ITIMER_REAL, 1)
    try:
        assert call_in_child(sleep_past_the_alarm, 60) == "awake"
        assert signal.getitimer(signal.ITIMER_REAL)[0] > 0
    finally:
        signal.setitimer(signal.ITIMER_REAL, *previous_timer)
        signal.signal(signal.SIGALRM, previous_handler)


def test_nothing_is_called_while_another_thread_runs():
    release = threading.Event()
    thread = threading.Thread(target=release.wait)
    thread.start()
    try:
        assert call_in_child(lambda: "called", 60) is None
    finally:
        release.set()
        thread.join()
