"""Streams, crashes and misbehaviour, which must look the same in real and virtual time."""

import pickle
import sys
import time
from random import Random

import pytest

from splitbrain.sim.programs import children, program
from splitbrain.sim.programs.lifecycle import CannotRun
from splitbrain.sim.programs.maelstrom.runtimes import guest, realtime
from splitbrain.sim.programs.program import LineBuffer, ProgramError
from tests.sim.programs.maelstrom.runtimes.harness import native_runtimes, python, session

pytestmark = pytest.mark.moderate


COUNTER = python("for n, line in enumerate(sys.stdin): say(n, line.strip())")
linux_only = pytest.mark.skipif(sys.platform != "linux", reason="measures CPU time")


def failure(source, runtime, **limits):
    with pytest.raises(ProgramError) as caught, session(python(source), runtime, **limits) as node:
        node.read()
        node.ask()
        node.wait_for(lambda: False)
    return caught.value


@native_runtimes
def test_lines_larger_than_a_pipe_pass_in_both_directions(runtime):
    with session(COUNTER, runtime) as node:
        assert node.ask("é" * 200_000) == "0 " + "é" * 200_000
        assert node.ask("a\u2028b") == "1 a\u2028b"


def test_streams_work_without_selectable_pipes_as_on_windows(monkeypatch):
    monkeypatch.setattr(children, "_SELECTABLE_PIPES", False)
    with session(COUNTER, "real") as node:
        assert node.ask("x" * 500_000) == "0 " + "x" * 500_000


@pytest.mark.slow
def test_exit_report_waits_for_output_that_a_thread_is_still_copying(monkeypatch):
    copy = children._copy_stream
    monkeypatch.setattr(children, "_SELECTABLE_PIPES", False)
    monkeypatch.setattr(children, "_copy_stream", lambda *ends: (time.sleep(0.4), copy(*ends)))
    monkeypatch.setattr(realtime, "_DRAIN_US", 60_000_000)
    assert "stderr: gone" in str(failure("sys.exit('gone')", "real"))


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="needs fork")
def test_exit_is_reported_although_a_descendant_keeps_the_streams_open(monkeypatch):
    monkeypatch.setattr(realtime, "_DRAIN_US", 10_000)
    assert failure("sys.exit(3) if os.fork() else time.sleep(600)", "real").kind == "exit"


@native_runtimes
def test_recovery_starts_a_new_process(runtime):
    with session(COUNTER, runtime) as node:
        assert [node.ask("a"), node.ask("b")] == ["0 a", "1 b"]
        node.cluster.crash("n1")
        node.cluster.run_until(node.cluster.now + 20_000)
        node.cluster.recover("n1")
        assert node.ask("c") == "0 c"


@native_runtimes
def test_early_exit_names_the_node_and_quotes_the_output(runtime):
    error = failure("say('up'); input(); sys.stderr.write('\\x1b[2Jbye'); sys.exit(7)", runtime)
    assert str(error).startswith("node n1 exited with status 7")
    assert str(error).endswith("  stdout: up\n  stderr: \\x1b[2Jbye")
    assert pickle.loads(pickle.dumps(error)).kind == "exit"


@native_runtimes
def test_missing_newline_is_diagnosed(runtime):
    with session(python("print('{}', end='', flush=True)"), runtime) as node:
        node.wait_for(lambda: node.guest.unterminated_output)
        text = str(node.guest.make_overdue_reply_error("init_ok"))
    assert "lacks a newline" in text and text.endswith("stdout: {}")


@pytest.mark.slow
@native_runtimes
def test_missing_flush_is_diagnosed(runtime, monkeypatch):
    monkeypatch.setattr(realtime, "_BOOT_WALL_US", 0)
    with session(python("print('{}')"), runtime) as node:
        node.cluster.run_until(200_000)
        assert "flush stdout" in str(node.guest.make_overdue_reply_error("init_ok"))


@pytest.mark.slow
@linux_only
@native_runtimes
def test_spin_is_reported(runtime):
    error = failure("say('up')\nwhile True: pass", runtime, spin_ms=200)
    assert error.kind == "spin" and "stdout: up" in str(error)


@native_runtimes
@pytest.mark.parametrize(
    "statement",
    [
        "os.write(1, b'x' * 9999)",
        "os.write(2, b'x\\n' * 999)",
        "say('\\n' * 999); time.sleep(1e-3)",
    ],
)
def test_flood_is_reported_briefly(runtime, statement, monkeypatch):
    monkeypatch.setattr(program, "MAX_BUFFERED", 1 << 20)
    monkeypatch.setattr(guest, "_FLOOD_LINES", 2000)
    error = failure(f"while True: {statement}", runtime)
    assert error.kind == "flood" and len(str(error)) < 1000


@pytest.mark.slow
@linux_only
@native_runtimes
def test_cpu_budget_ends_a_run(runtime):
    source = "while True: sum(range(10**5)); say(); time.sleep(0.001)"
    assert failure(source, runtime, cpu_ms=100).kind == "budget"


@pytest.mark.slow
def test_simulated_time_waits_for_a_slow_starter():
    with session(python("time.sleep(0.5); say('up')"), "real") as node:
        assert node.read() == "up" and node.time_us < 300_000


def test_real_time_refuses_clock_faults_instead_of_ignoring_them():
    with session(COUNTER, "real") as node, pytest.raises(CannotRun, match="need virtual time"):
        node.cluster.nodes["n1"].ensure_clock().jump_by(0, 5)
        node.ask()


def test_lines_do_not_depend_on_chunks_line_endings_or_a_byte_order_mark():
    rng = Random(1)
    for _ in range(200):
        lines = ["".join(rng.choices("a é😀\u2028", k=rng.randrange(5))) for _ in range(6)]
        text = "".join(line + rng.choice(["\n", "\r\n"]) for line in lines) + "rest"
        data, buffer, found = text.encode(rng.choice(["utf-8", "utf-8-sig"])), LineBuffer(""), []
        while data:
            size = rng.randrange(9)
            buffer.add(data[:size])
            data = data[size:]
            found += buffer.take_lines() if rng.random() < 0.5 else []
        assert (found + buffer.take_lines(), buffer.data) == (lines, b"rest")
