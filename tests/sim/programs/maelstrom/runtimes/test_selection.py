"""Finding a program and choosing its runtime."""

import os
import sys

import pytest

from splitbrain.scenarios.runner import run_scenario
from splitbrain.sim.programs.lifecycle import CannotRun
from splitbrain.sim.programs.maelstrom.runtimes import selection
from splitbrain.sim.programs.maelstrom.runtimes.selection import choose_runtime, resolve_command
from splitbrain.sim.programs.program import Program
from tests.sim.programs.maelstrom.runtimes.harness import python, scenario, session

pytestmark = pytest.mark.moderate


posix_only = pytest.mark.skipif(os.name == "nt", reason="needs #! lines")


def write(path, content, mode=0o755):
    path.parent.mkdir(exist_ok=True)
    path.write_bytes(content)
    path.chmod(mode)
    return str(path)


def test_failed_self_test_falls_back_with_its_reason(monkeypatch):
    monkeypatch.setattr(selection, "why_unavailable", lambda: "no tracing")
    with session(python("say('up')")) as node:
        assert node.read() == "up"
        assert str(node.guest.runtime) == "real time, not replayable (no tracing)"
        assert b'"not_replayable":"no tracing"' in next(iter(node.cluster.recorder.lines()))
    with pytest.raises(CannotRun, match="no tracing"):
        choose_runtime(Program((sys.executable,), "ptrace"))


@pytest.mark.parametrize(
    ("program", "message"),
    [
        (Program(()), "is empty"),
        (Program(("./no-such-node",)), "was not found"),
        (Program(("./node --flag",)), "with its arguments as separate words"),
        (Program((".",)), "is a directory"),
        (Program((sys.executable,), "fast"), "got 'fast'"),
        (Program((sys.executable,), "wasm"), "expects a .wasm file"),
    ],
)
def test_invalid_program_is_explained(program, message):
    with pytest.raises(CannotRun, match=message):
        choose_runtime(program)


@posix_only
@pytest.mark.parametrize("runtime", ["auto", "real"])
@pytest.mark.parametrize(
    ("content", "mode", "message"),
    [
        (b"#!/bin/sh\n", 0o644, "chmod"),
        (b"#!/bin/sh\r\n", 0o755, "CRLF"),
        (b"\xef\xbb\xbf#!/bin/sh\n", 0o755, "byte order mark"),
        (b"#!/no/such/interpreter\n", 0o755, "installed interpreter"),
        (b"package main\n", 0o755, "binary for this platform"),
    ],
)
def test_file_that_cannot_start_gives_no_verdict(tmp_path, runtime, content, mode, message):
    path = write(tmp_path / "node", content, mode)
    with pytest.raises(CannotRun, match=message):
        run_scenario(scenario([path], runtime), 1, raises=False)


def test_plain_python_file_runs_with_our_interpreter(tmp_path):
    path = write(tmp_path / "node.py", b"pass\n", 0o644)
    assert resolve_command(Program((path, "-x"))).argv == (sys.executable, path, "-x")


@posix_only
def test_version_manager_shim_is_replaced_by_its_interpreter(tmp_path, monkeypatch):
    write(tmp_path / "shims/python3", f'#!/bin/sh\n"{sys.executable}" "$@"\n'.encode())
    monkeypatch.setenv("PATH", str(tmp_path / "shims"))
    path = write(tmp_path / "node", b"#!/usr/bin/env python3\n")
    for argv in ((path,), ("python3", path)):
        assert resolve_command(Program(argv)).argv == (sys.executable, path)
