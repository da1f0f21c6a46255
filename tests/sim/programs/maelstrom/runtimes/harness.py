"""A minimal node for testing runtimes: operations are input lines, and output is observed."""

import sys
from contextlib import closing, contextmanager
from textwrap import dedent

import pytest

from splitbrain.protocols.api import (
    MS,
    SECOND,
    NodeId,
    message,
    on_operation,
    on_timer,
    process,
    timer,
)
from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.runner import begin
from splitbrain.sim.programs.lifecycle import ProgramNode, get_or_create_guest
from splitbrain.sim.programs.maelstrom.runtimes.guest import ExternalGuest
from splitbrain.sim.programs.maelstrom.runtimes.ptrace.self_test import why_unavailable
from splitbrain.sim.programs.program import Program

# Only a system that forbids tracing is a reason to skip: any other failed self-test is a bug.
needs_ptrace = pytest.mark.skipif(
    any(cause in why_unavailable() for cause in ("needs Linux", "denied", "pidfd")),
    reason=why_unavailable(),
)
native_runtimes = pytest.mark.parametrize(
    "runtime", ["real", pytest.param("ptrace", marks=needs_ptrace)]
)


@message
class Line:
    text: str


@timer
class Wake:
    pass


@process(clock=True)
class Terminal(ProgramNode):
    me: NodeId
    argv: tuple[str, ...] = ()
    runtime: str = "auto"
    spin_ms: int = 3000
    cpu_ms: int = 600_000

    def on_start(self, ctx):
        self.step(ctx, "")

    @on_timer(Wake)
    def wake(self, ctx, _):
        self.step(ctx, "")

    @on_operation(Line)
    def enter(self, ctx, id, line):
        self.step(ctx, line.text)

    def step(self, ctx, line):
        program = Program(self.argv, self.runtime, self.cpu_ms / 1000, self.spin_ms / 1000)
        guest = get_or_create_guest(ctx, lambda node: ExternalGuest(node, program, Wake()))
        stdout, _, wake_us = guest.step(ctx.now(), line)
        for text in stdout:
            ctx.observe(Line(text))
        if wake_us is None:
            ctx.cancel_timer(Wake())
        else:
            ctx.set_timer(Wake(), after=wake_us - ctx.now())


def python(source):
    """Return a command that runs the source and then waits for the end of its input."""
    code = "import os, sys, time\ndef say(*x): print(*x, flush=True)\n" + dedent(source)
    return [sys.executable, "-I", "-S", "-X", "utf8", "-c", code + "\nsys.stdin.read()"]


def scenario(argv, runtime="auto", duration="1s", **limits):
    return from_value(
        {
            "name": "terminal",
            "title": "A program",
            "protocol": f"{__name__}:Terminal",
            "parameters": {"argv": list(map(str, argv)), "runtime": runtime, **limits},
            "nodes": ["n1"],
            "link": {"latency": "1ms"},
            "duration": duration,
        }
    )


class Session:
    def __init__(self, run):
        self.run, self.cluster, self._read = run, run.cluster, 0

    @property
    def guest(self):
        return self.cluster.nodes["n1"].guest

    def wait_for(self, condition):
        while not condition():
            assert self.cluster.now < 120 * SECOND, "the condition was never met"
            self.cluster.run_until(self.cluster.now + 5 * MS)

    def read(self):
        self.wait_for(lambda: len(self.run.observations) > self._read)
        self._read += 1
        self.time_us, _, line, _ = self.run.observations[self._read - 1]
        return line.text

    def ask(self, text="?"):
        self.cluster.invoke("n1", Line(text))
        return self.read()


@contextmanager
def session(argv, runtime="auto", seed=1, **limits):
    run = begin(scenario(argv, runtime, **limits), seed, start=False)
    with closing(run.cluster):
        run.cluster.start()
        yield Session(run)
