"""Go's monitor thread sleeps, and still hands on the processor of a goroutine that holds it."""

import os
import shutil
import subprocess

import pytest

from splitbrain.sim.programs.linux.syscalls.container import Container
from splitbrain.sim.programs.linux.tracer.executable import Executable, is_built_by_go

pytestmark = pytest.mark.moderate


SOURCE = """
package main

import (
    "os"
    "sync/atomic"
    "syscall"
    "time"
    "unsafe"
)

// Repeat an action until another goroutine has run, and print the rounds and the microseconds.
func hold(name string, action func()) {
    time.Sleep(time.Millisecond)
    var done atomic.Bool
    go done.Store(true)
    began, rounds := time.Now(), 0
    for ; !done.Load(); rounds++ {
        action()
    }
    println(name, rounds, time.Since(began).Microseconds())
}

func main() {
    if len(os.Args) > 1 {
        for range time.Tick(10 * time.Millisecond) {
            syscall.Close(-1) // any call wakes an idle sysmon
        }
    }
    file, _ := os.Create("/data/file")
    hold("fsync", func() { file.Sync() })
    hold("sleep", func() { syscall.Nanosleep(&syscall.Timespec{Nsec: 5000000}, nil) })
    hold("naps", func() { syscall.Nanosleep(&syscall.Timespec{Nsec: 100000}, nil) })
    hold("clock", func() { time.Now() })
    poller, _ := syscall.EpollCreate1(0)
    hold("poll", func() {
        syscall.Syscall6(syscall.SYS_EPOLL_PWAIT, uintptr(poller), 0, 8, 0, 0, 0)
    })
    word, limit := int32(2), syscall.Timespec{Nsec: 5000000}
    hold("mutex", func() { // as pthread_mutex_lock waits
        syscall.Syscall6(syscall.SYS_FUTEX, uintptr(unsafe.Pointer(&word)), 128, 2,
            uintptr(unsafe.Pointer(&limit)), 0, 0)
    })
    time.Sleep(time.Hour)
}
"""


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    if shutil.which("go") is None:
        pytest.skip("Go is not installed")
    folder = tmp_path_factory.mktemp("go")
    (folder / "main.go").write_text(SOURCE)
    env = {**os.environ, "CGO_ENABLED": "0"}
    subprocess.run(["go", "build", "-o", "main", "main.go"], cwd=folder, env=env, check=True)
    return folder / "main"


@pytest.mark.slow
def test_other_goroutines_run_while_one_holds_the_processor(traced, program):
    shutil.copy(program, traced.folder)
    runs = [traced.run("./main", {"preemption": 0.0}, disk={"sync": "100us"}) for _ in range(2)]
    assert runs[0].digest == runs[1].digest
    lines = [line.split() for line in traced.output(runs[0], "stderr")]
    rounds = {name: int(count) for name, count, _ in lines}
    waited_us = {name: int(time_us) for name, _, time_us in lines}
    assert rounds["fsync"] == rounds["sleep"] == rounds["mutex"] == 1
    assert rounds["naps"] <= 5  # they add up to 500 µs
    assert rounds["poll"] < 100  # a poll takes time from the 33rd on
    assert waited_us["clock"] < 20_000  # Go preempts after 10 ms


@pytest.mark.slow
def test_ticks_of_an_idle_program_wake_no_other_thread(program):
    env = {"GOMAXPROCS": "1", "GODEBUG": "asyncpreemptoff=1"}
    executable = Executable("/project/main", ("main", "tick"), env, str(program.parent))
    container, now_ns, stops = Container(executable, "n1", {}, 0, print), 0, []
    try:
        container.start()
        for end_ns in (10**9, 2 * 10**9):
            while now_ns < end_ns:
                now_ns = container.run_until_idle(now_ns, 0)
            stops.append(container.tracer.stops)
    finally:
        container.close()
    # In the second second, each of 100 ticks ends a wait, or two as epoll rounds down to whole ms.
    assert 100 <= stops[1] - stops[0] < 250


@pytest.mark.parametrize("content", [b"", b"#!/bin/sh\n", b"\x7fELF\2" + b"\xff" * 100])
def test_script_or_damaged_executable_is_not_go(tmp_path, content):
    (tmp_path / "file").write_bytes(content)
    assert not is_built_by_go(tmp_path / "file")
