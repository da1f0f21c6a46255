"""WebAssembly modules, written in the text format so that no compiler is needed."""

import sys
import threading

import pytest

from splitbrain.protocols.api import SECOND
from splitbrain.scenarios.runner import run_scenario
from splitbrain.sim.programs.lifecycle import CannotRun
from splitbrain.sim.programs.maelstrom.runtimes.selection import choose_runtime
from splitbrain.sim.programs.program import Program, ProgramError
from tests.sim.programs.maelstrom.runtimes.harness import scenario, session

pytestmark = pytest.mark.moderate


wasmtime = pytest.importorskip("wasmtime")
ARITIES = {
    "fd_read": 4,
    "fd_write": 4,
    "poll_oneoff": 4,
    "random_get": 2,
    "fd_sync": 1,
    "sched_yield": 0,
}


def call(name, *arguments):
    return f"(drop (call ${name} {' '.join(f'(i32.const {one})' for one in arguments)}))"


def store(address, value):
    return f"(i64.store (i32.const {address}) (i64.const {value}))"


# Address 0 has an iovec for 64 bytes at 70,000, in a page that is added at run time.
READ = store(0, 64 << 32 | 70_000) + call("fd_read", 0, 0, 1, 4)
WRITE = call("fd_write", 1, 0, 1, 8)
GROW = call("random_get", 8, 1) + "(drop (memory.grow (i32.const 1)))"


@pytest.fixture
def module(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))

    def build(body, interface="wasi_snapshot_preview1"):
        imports = "".join(
            f'(import "{interface}" "{name}" (func ${name} (param {"i32 " * count}) (result i32)))'
            for name, count in ARITIES.items()
        )
        text = f'{imports} (memory (export "memory") 1) (func (export "_start") {GROW} {body})'
        (path := tmp_path / "node.wasm").write_bytes(wasmtime.wat2wasm(f"(module {text})"))
        return (str(path),)

    yield build
    assert "wasm" not in [thread.name for thread in threading.enumerate()]


def test_sleep_takes_virtual_time(module):
    sleep = store(128 + 24, 7 * 10**9) + call("poll_oneoff", 128, 256, 1, 8)
    with session(module(f"(loop {READ} {sleep} {WRITE} (br 0))")) as node:
        assert (node.ask("hello"), node.time_us) == ("hello", 7 * SECOND)
        assert str(node.guest.runtime) == "virtual time (wasm)"


def test_seed_determines_random_bytes(module):
    argv = module(READ + call("random_get", 70_000, 30) + WRITE + READ)

    def answer(seed):
        with session(argv, seed=seed) as node:
            return node.ask("x" * 30)

    assert answer(1) == answer(1) != answer(2)


@pytest.mark.parametrize(
    ("body", "error", "message"),
    [
        ("", ProgramError, "exited with status 0"),
        ("unreachable", ProgramError, "crashed: .*unreachable"),
        ("(loop (br 0))", ProgramError, "endless loop"),
        (call("random_get", -8, 4), ProgramError, "out-of-bounds"),
        (f"(loop {call('sched_yield')} (br 0))", CannotRun, "yields without ever waiting"),
        (call("fd_sync", 4), CannotRun, "fd_sync, which is not simulated"),
    ],
)
def test_failure_is_explained(module, body, error, message):
    with pytest.raises(error, match=message):
        run_scenario(scenario(module(body), spin_ms=200 if "endless" in message else 3000), 1)


def test_module_for_a_browser_is_refused(module):
    with pytest.raises(CannotRun, match=r"imports gojs.*GOOS=wasip1"):
        choose_runtime(Program(module("", interface="gojs")))


@pytest.mark.parametrize("content", [b"", b"\0asm\1", b"\x7fELF\xff"])
def test_damaged_module_is_refused(tmp_path, content):
    (path := tmp_path / "node.wasm").write_bytes(content)
    with pytest.raises(CannotRun, match="not a WebAssembly module"):
        choose_runtime(Program((str(path),)))


def test_missing_extra_is_named(module, monkeypatch):
    argv = module("")
    monkeypatch.setitem(sys.modules, "wasmtime", None)
    with pytest.raises(CannotRun, match="install the extra 'wasm'"):
        choose_runtime(Program(argv))
