"""Virtual time by tracing, and the fallback to real time."""

import os
import signal

import pytest

from splitbrain._api.errors import ArgumentError
from splitbrain._api.trace_reruns import rerun
from splitbrain._runtime import watchdog
from splitbrain.protocols.api import MS, SECOND
from splitbrain.scenarios.runner import run_scenario
from splitbrain.sim.programs.lifecycle import CannotRun, RestartRun
from splitbrain.sim.programs.linux.tracer import bindings, memory, monitor
from splitbrain.sim.programs.maelstrom.runtimes.guest import runtime_used_by_run
from splitbrain.sim.programs.maelstrom.runtimes.ptrace import self_test
from splitbrain.sim.programs.program import ProgramError
from splitbrain.sim.trace.read import read_trace
from tests.sim.programs.maelstrom.runtimes.harness import needs_ptrace, python, scenario, session

pytestmark = [pytest.mark.moderate, needs_ptrace]
IDLE_THREAD = "import _thread; _thread.start_new_thread(time.sleep, (999,))\n"


@pytest.mark.parametrize(
    "wait",
    [
        "time.sleep(7)",
        "assert select.select([0], [], [], 7) == ([], [], [])",
        "p = select.poll(); p.register(0); assert not p.poll(7000)",
        "p = select.epoll(); p.register(0); assert not p.poll(7)",
        "lock = _thread.allocate_lock(); lock.acquire(); assert not lock.acquire(timeout=7)",
        "import threading; t = threading.Timer(7, int); t.start(); t.join()",
        "while time.time() < start + 7: select.select([0], [], [], 0)",
        "while time.time() < start + 7: os.sched_yield()",
    ],
)
def test_waiting_takes_virtual_time(wait):
    source = f"import select, _thread\nstart = time.time()\n{wait}\nsay(int(time.time() - start))"
    with session(python(source), "ptrace") as node:
        assert node.read() == "7"
        assert 7 * SECOND <= node.time_us <= 7 * SECOND + 11 * MS  # a poll takes at most 10 ms


@pytest.mark.slow
def test_seed_determines_every_source_of_randomness():
    source = """
        say(os.urandom(8).hex(), open('/dev/urandom', 'rb').read(8).hex(), hash('a'), os.getpid())
    """

    def values(seed):
        with session(python(source), "ptrace", seed) as node:
            return node.read().split()

    assert values(1) == values(1)
    assert not set(values(1)) & set(values(2))


def test_clock_jumps_spare_the_monotonic_clock_and_drift_affects_both():
    source = "for _ in sys.stdin: say(round(time.time()) - 1_700_000_000, round(time.monotonic()))"
    with session(python(source), "ptrace") as node:
        clock = node.cluster.nodes["n1"].ensure_clock()
        clock.jump_by(0, -60 * SECOND)
        clock.add_drift(0, 500_000)
        assert node.ask() == "-60 1000"
        node.cluster.run_until(20 * SECOND)
        assert node.ask() == "-30 1030"


@pytest.fixture
def affinities(monkeypatch):
    """Simulate a machine with three cores, and list each change of a thread's affinity."""
    changes = []
    monkeypatch.setattr(os, "sched_getaffinity", lambda thread: {4, 5, 6})
    monkeypatch.setattr(os, "sched_setaffinity", lambda *change: changes.append(change))
    monkeypatch.setattr(bindings.libc(), "sched_getcpu", lambda: 5)
    return changes


def test_tracee_follows_the_tracer_which_is_pinned_only_during_a_step(affinities, monkeypatch):
    with session(python("for _ in sys.stdin: say(1)"), "ptrace") as node:
        pid = affinities[-2][0]
        assert pid and affinities[-3:] == [(0, {5}), (pid, {5}), (0, {4, 5, 6})]
        affinities.clear()
        node.ask()
        assert affinities == [(0, {5}), (0, {4, 5, 6})]
        monkeypatch.setattr(bindings.libc(), "sched_getcpu", lambda: 6)
        node.ask()
        assert affinities[2:] == [(0, {6}), (pid, {6}), (0, {4, 5, 6})]


def test_failed_step_restores_the_affinity(affinities):
    with pytest.raises(ProgramError, match="exited with status 5"):
        run_scenario(scenario(python("os._exit(5)"), "ptrace"), 1)
    assert [cores for thread, cores in affinities if not thread][-2:] == [{5}, {4, 5, 6}]


def test_program_runs_if_the_system_refuses_to_pin_it(affinities, monkeypatch):
    def refuse(thread, cores):
        raise PermissionError

    monkeypatch.setattr(os, "sched_setaffinity", refuse)
    with session(python("say(1)"), "ptrace") as node:
        assert node.read() == "1"


def test_pinning_is_invisible_to_the_program_and_to_the_caller():
    allowed = os.sched_getaffinity(0)
    source = "import ctypes; say(*os.sched_getaffinity(0), ctypes.CDLL(None).sched_getcpu())"
    with session(python(source), "ptrace") as node:
        assert node.read() == "0 1 2 3 0"
        assert os.sched_getaffinity(0) == allowed


def test_wrapper_that_execs_keeps_virtual_time_and_the_environment(monkeypatch):
    monkeypatch.setenv("FANOUT", "3")
    inner = python("say(int(time.time()), os.environ['FANOUT'])")
    with session(["sh", "-c", 'exec "$@"', "sh", *inner], "ptrace") as node:
        assert node.read() == "1700000000 3"


@pytest.mark.parametrize(
    ("statement", "signal"), [("os.abort()", 6), ("import ctypes; ctypes.string_at(1)", 11)]
)
def test_fatal_signal_with_several_threads_is_an_exit(statement, signal, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)  # for a core file
    with pytest.raises(ProgramError, match=f"killed by signal {signal}"):
        run_scenario(scenario(python(IDLE_THREAD + statement)), 1)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("statement", "reason"),
    [
        (
            "os.fork()",
            "starts another process; virtual time needs a single process that is not a JVM",
        ),
        ("import _signal; _signal.setitimer(0, 5)", "sets a signal timer"),
        ("import _socket; _socket.socket()", "opens a network socket"),
        (IDLE_THREAD + "os.execv('/bin/sh', ['sh'])", "calls exec"),
        ("os.kill(os.getpid(), 10)", "sends signal 10"),
        ("os.write(os.pipe()[1], bytes(1 << 21))", "blocks in system call 1 .write.,"),
        (IDLE_THREAD + "while True: pass", "has a thread that used 0.2 s"),
    ],
)
def test_unsupported_behaviour_asks_for_real_time(statement, reason, monkeypatch):
    monkeypatch.setattr(monitor, "_BLOCKED_S", 0.1)
    spin_ms = 200 if "while" in statement else 3000
    with pytest.raises(RestartRun, match=reason), session(python(statement), spin_ms=spin_ms):
        pass


def test_exit_from_another_thread_ends_the_program():
    with pytest.raises(ProgramError, match="exited with status 5"):
        run_scenario(scenario(python(IDLE_THREAD + "_thread.start_new_thread(os._exit, (5,))")), 1)


LATE_FORK = python("for _ in range(200): time.sleep(1e-4)\nos.system('true'); say('done')")


@pytest.mark.slow
def test_unsupported_call_mid_run_restarts_in_real_time_and_marks_the_trace(tmp_path):
    run = run_scenario(scenario(LATE_FORK, duration="300ms"), 1)
    assert [line.text for _, _, line, _ in run.observations] == ["done"]
    assert runtime_used_by_run(run.cluster).name == "real"
    run.cluster.recorder.write(path := tmp_path / "trace.jsonl", run.end_us)
    with pytest.raises(ArgumentError, match=r"real time \(node n1 starts another process"):
        rerun(read_trace(path), path)


def test_explicit_ptrace_gives_no_verdict_for_an_unsupported_program():
    with pytest.raises(CannotRun, match="starts another process"):
        run_scenario(scenario(LATE_FORK, "ptrace"), 1, raises=False)


@pytest.mark.slow
def test_self_test_notices_a_real_clock(monkeypatch):
    assert self_test.why_unavailable() == ""
    monkeypatch.setattr(memory, "_vdso_offset", lambda symbol: 0)
    assert "did not see virtual time" in self_test.why_unavailable.__wrapped__()


def test_self_test_notices_that_tracing_is_denied(monkeypatch):
    monkeypatch.setattr(bindings, "child_setup", lambda *_: lambda: os.close(-1))
    assert "is denied ptrace" in self_test.why_unavailable.__wrapped__()


def test_ctrl_c_while_a_fork_stops_the_watchdog_is_not_lost(monkeypatch):
    def interrupt(*, for_ever=False):
        if for_ever:  # as the at-fork hook calls it
            signal.raise_signal(signal.SIGINT)

    watchdog.start_watchdog()
    monkeypatch.setattr(watchdog, "_reset_kill_timer", interrupt)
    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt), session(python("say(1)"), "ptrace"):
            pass
    finally:
        signal.signal(signal.SIGINT, before)
