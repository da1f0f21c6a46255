"""The cases of wait_cases.c give the same output under the tracer as on Linux."""

import shutil
import subprocess
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow


CASES = {
    "restart_beside_a_busy_thread": ["1"],
    "main_thread_takes_the_signal": ["-1"],
    "socket_timeout_is_not_restarted": ["Interrupted system call"],
    "read_obeys_the_socket_timeout": ["Resource temporarily unavailable"],
    "polling_is_not_interrupted": ["Resource temporarily unavailable"],
    "select_counts_down": ["1"],
    "invalid_times_are_refused": ["11111111"] * 3 + ["0 4", "0"],
    "pselect_unblocks_a_signal": ["Interrupted system call"],
    "timers_pass_their_value": ["1 7", "thread 8"],
    "robust_mutex_outlives_its_owner": ["1"],
    "clock_survives_exit": ["1"],
    "clock_survives_exec": ["1"],
    "futex_wakes_by_bitset": ["2"],
    "wait_selects_a_process_group": ["2", "1", "No child processes"],
    "write_end_cannot_be_read": ["Bad file descriptor"],
    "child_dies_with_its_parent": ["0"],
    "daemon_inherits_signalfd": ["14"],
    "busy_threads_let_a_timer_fire": ["done"],
}


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    if not shutil.which("cc"):
        pytest.skip("there is no C compiler")
    path, source = (
        tmp_path_factory.mktemp("waits") / "main",
        Path(__file__).with_name("wait_cases.c"),
    )
    subprocess.run(["cc", "-w", "-pthread", "-o", path, source, "-lrt"], check=True)
    return path


@pytest.mark.parametrize("name", CASES)
def test_case_ends_as_on_linux(traced, program, name):
    shutil.copy(program, traced.folder)
    run = traced.shell(f"/project/main {name}; sleep 9", {"preemption": 0.3})
    assert traced.output(run) == CASES[name]


@pytest.mark.parametrize(("jump", "seconds"), [("-2s", 5), ("60s", 2)])
def test_wall_clock_deadlines_follow_a_jump(traced, program, jump, seconds):
    shutil.copy(program, traced.folder)
    faults = [{"at": "1s", "clock_step": "n1", "by": jump}]
    run = traced.shell(
        "/project/main wait_for_the_wall_clock; sleep 9", faults=faults, duration="6s"
    )
    assert sorted(traced.output(run)) == [
        f"{kind} {seconds}" for kind in ("futex", "sleep", "timer")
    ]
