"""Processes that take given states and emit given observations, as a user's protocol might."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from functools import cache
from typing import Any
from unittest.mock import patch

import splitbrain as sb
from splitbrain.protocols.detectors.heartbeat import PushHeartbeat
from splitbrain.protocols.detectors.observations import Suspect
from splitbrain.report.explanation.explainer import explain
from splitbrain.report.run_summary import report
from splitbrain.scenarios.checks.violation_kinds import failures
from splitbrain.scenarios.loader import scenario_of
from splitbrain.scenarios.runner import run_scenario

Script = Sequence[tuple[str, Any]]
"""One step per 10 ms: a node, and either an observation or a dict of field values."""


@sb.timer
class Cue:
    number: int


@sb.process
class Actor:
    me: sb.NodeId

    def script(self) -> Script:
        return ()

    def on_start(self, ctx: sb.Context) -> None:
        for number, (node, _) in enumerate(self.script()):
            if node == self.me:
                ctx.set_timer(Cue(number), after=(number + 1) * 10 * sb.MS)

    @sb.on_timer(Cue)
    def act(self, ctx: sb.Context, cue: Cue) -> None:
        action = self.script()[cue.number][1]
        if isinstance(action, dict):
            for name, value in action.items():
                setattr(self, name, value)
        else:
            ctx.observe(action)


@sb.process
class Raft(Actor):
    current_term: Any = sb.durable(0)
    voted_for: Any = sb.durable(None)
    role: Any = sb.volatile("follower")
    log: Any = sb.durable(())
    commit_index: Any = sb.volatile(0)
    last_applied: Any = sb.volatile(0)
    match_index: Any = sb.volatile(None)
    next_index: Any = sb.volatile(None)
    leader: Any = sb.volatile(None)
    machine: Any = sb.volatile(None)
    sessions: Any = sb.volatile(None)
    snapshot: Any = sb.durable(None)


@sb.process
class ZeroBasedRaft(Raft):
    commit_index: Any = sb.volatile(-1)
    last_applied: Any = sb.volatile(-1)


@sb.process
class Mixed(Actor):
    promised: Any = sb.durable(None)
    accepted: Any = sb.durable(None)
    chosen: Any = sb.durable(())
    data: Any = sb.durable(None)
    balance: Any = sb.durable(5)
    detector: Any = sb.durable("mine")
    detectors: Any = sb.durable(())
    monitors: Any = sb.durable(None)


@sb.process(clock=True)
class Owner:
    me: sb.NodeId
    peers: tuple[sb.NodeId, ...]
    pulse: PushHeartbeat = sb.inner(lambda own: PushHeartbeat(me=own.me, peers=own.peers))


@sb.process(clock=True)
class SilentOwner(Owner):
    @sb.on_observation(Suspect)
    def swallow(self, ctx: sb.Context, suspicion: Suspect) -> None:
        pass


@sb.message
class Deposit: ...


@sb.process
class Depositor:
    me: sb.NodeId
    deposits: int = sb.durable(0)

    def on_start(self, ctx: sb.Context) -> None:
        if self.me in ("n2", "n3"):
            ctx.send("n1", Deposit())
        elif self.me == "n4":
            ctx.observe(value("Bystander"))

    @sb.on(Deposit)
    def receive_deposit(self, ctx: sb.Context, src: sb.NodeId, message: Deposit) -> None:
        self.deposits += 1


def one_deposit(state: Any) -> bool:
    return bool(state["n1"].deposits < 2)


@cache
def _value_class(name: str, fields: tuple[str, ...]) -> Any:
    return sb.observation(type(name, (), {"__annotations__": dict.fromkeys(fields, Any)}))


def value(name: str, /, **fields: Any) -> Any:
    """Build an instance of an observation class with the given name and fields."""
    return _value_class(name, tuple(fields))(**fields)


def play(cls: type, script: Script, *checks: str | Mapping[str, Any], **keys: Any) -> sb.RunResult:
    """Run a script on three nodes, and render every report of the run."""
    raw = {"name": "x", "title": "X", "nodes": 3, "duration": "1s", "checks": list(checks)}
    scenario = scenario_of({**raw, "protocol": f"{cls.__module__}:{cls.__name__}", **keys})
    with patch.object(Actor, "script", lambda self: script):
        run = run_scenario(scenario, 1)
    json.dumps([run.to_json(), *report(run, "x")])
    for kind, _ in failures(run):
        explain(run, kind)
    return run
