"""Scenarios on real processes: faults, checks, run directory, trace and replay."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

import splitbrain as sb
from splitbrain._runtime.limits import HANDLER_TIME
from splitbrain.cli import run_plots
from splitbrain.sim.trace.read import read_trace
from tests.cli.conftest import Splitbrain, environment, folder, splitbrain, start

pytestmark = pytest.mark.moderate


__all__ = ["environment", "folder", "splitbrain", "start"]  # fixtures

SHORT = """\
name: short
title: A partition and a crash, in four seconds
protocol: raft
parameters: {election_timeout: [300ms, 600ms], heartbeat: 60ms}
nodes: 3
link: {latency: 1ms..3ms}
traffic: {clients: 2, loop: closed, think: 10ms, machine: kv, keys: 2, from: 700ms, until: 4500ms}
faults:
  - {at: 1500ms, for: 1s, partition: {isolate: leader}}
  - {at: 3s, for: 1500ms, crash: leader}
checks: [replicated-log, linearizable]
metrics: [elections, operations]
duration: 5s
"""


@pytest.fixture(autouse=True)
def no_figures(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(run_plots, "_installed", lambda: False)


def processes_of(folder: Path) -> list[str]:
    """Return the node processes whose files are under a directory."""
    shown = subprocess.run(
        ["ps", "-ww", "-eo", "pid,args"], capture_output=True, text=True, check=True
    )
    return [
        x
        for x in shown.stdout.splitlines()
        if "splitbrain.grpc_demo.node" in x and str(folder) in x
    ]


@pytest.mark.slow
def test_nodes_start_from_the_initial_durable_state_of_the_scenario():
    scenario = {"protocol": "raft", "nodes": 1, "duration": "500ms"}
    run = sb.run(scenario, on="grpc", parameters={"logs": {"n1": [1, 1, 4]}})
    assert [entry.term for entry in run.cluster.nodes["n1"].process.log][:3] == [1, 1, 4]
    assert len(repr(run)) < 200


@pytest.mark.slow
@pytest.mark.realtime
def test_trace_is_readable_if_faults_end_with_the_run(splitbrain: Splitbrain, folder: Path) -> None:
    scenario = {
        "protocol": "raft",
        "nodes": 3,
        "faults": [
            {"at": "400ms", "until": "1s", "partition": {"isolate": "n1"}},
            {"at": "500ms", "until": "1s", "pause": "n2"},
            {"at": "600ms", "until": "1s", "crash": "n3"},
        ],
        "duration": "1s",
    }
    (folder / "late.yaml").write_text(json.dumps(scenario))
    splitbrain("run", "late.yaml", "--on", "grpc", "--out", "kept")
    trace = read_trace(folder / "kept" / "trace.jsonl.gz")
    assert trace.end_us == trace.events[-1]["t"] >= 1_000_000
    for command in ("replay kept", "trace kept", "diff kept kept"):
        done = splitbrain(*command.split())
        assert done.exit_code == 0, done.output


@pytest.mark.slow
@pytest.mark.realtime
def test_an_operation_at_a_crashed_node_is_refused_and_a_failure_at_a_live_one_is_not():
    ask = {"invoke": "Ask", "at": "500ms"}
    scenario = {
        "protocol": "tests.views.plots.refuser:Refuser",
        "nodes": 2,
        "workload": [{**ask, "node": "n1"}, {**ask, "node": "n2"}],
        "faults": [{"at": "0s", "crash": "n2"}],
        "duration": "1500ms",
    }
    run = sb.run(scenario, on="grpc")
    assert {one.node: one.outcome.kind for one in run.history} == {"n1": "fail", "n2": "fail"}
    assert [run.history[number].node for number in run.cluster.refused_operations] == ["n2"]


@pytest.mark.slow
@pytest.mark.realtime
def test_default_grace_detects_a_real_node_that_crashes_at_once():
    """The grace is 600 ms here. As a fixed default of 10 s, it would miss the bound."""
    scenario = {
        "protocol": "heartbeat",
        "parameters": {"interval": "200ms", "detectors": {"fixed": {"timeout": "400ms"}}},
        "nodes": 2,
        "faults": [{"at": "0s", "crash": "n2"}],
        "checks": [{"strong-completeness": {"bound": "2500ms"}}],
        "duration": "3s",
    }
    assert sb.run(scenario, on="grpc").passed


@pytest.mark.slow
@pytest.mark.long
@pytest.mark.realtime
def test_real_nodes_detect_a_crash_by_gossip_and_route_around_a_broken_link():
    """The default timeout of three members is 26.7 intervals, or 1.3 s."""
    scenario = {
        "protocol": "gossip-heartbeat",
        "parameters": {"interval": "50ms", "mode": "push-pull"},
        "nodes": 3,
        "faults": [
            {"at": "0s", "until": "2s", "partition": {"from": "n1", "to": "n2"}},
            {"at": "2500ms", "crash": "n3"},
        ],
        "checks": ["strong-accuracy", {"strong-completeness": {"bound": "2500ms"}}],
        "metrics": ["qos"],
        "duration": "5500ms",
    }
    run = sb.run(scenario, on="grpc")
    assert run.passed, run.verdict
    assert run.metrics["qos"]["gossip"]["t_d"]["value"] > 1_000_000


@pytest.mark.slow
@pytest.mark.long
@pytest.mark.realtime
def test_the_same_scenario_runs_on_real_processes(splitbrain: Splitbrain, folder: Path) -> None:
    """Isolate the leader, kill its successor, and apply the simulator's checks."""
    (folder / "short.yaml").write_text(SHORT)
    done = splitbrain("run", "short.yaml", "--on", "grpc", "--out", "kept", "--json")
    assert done.exit_code == 0, done.output
    reported = json.loads(done.stdout)
    assert (reported["verdict"], reported["on"]) == ("ok", "grpc"), reported["why"]
    checks = {check["check"]: check for check in reported["checks"]}
    assert list(checks) == ["replicated-log", "linearizable", "runs-unchanged"]
    assert checks["runs-unchanged"]["evidence"]["steps"] > 300
    assert checks["replicated-log"]["evidence"]["committed"] > 30
    assert reported["metrics"]["elections"]["elected"] >= 3
    assert reported["metrics"]["operations"]["ok"] > 50
    cut, crash = reported["faults"]
    assert cut["touched"] > 0 and crash["touched"] == 1
    assert reported["messages"]["dropped"]["partition"] > 0
    trace = read_trace(folder / "kept" / "trace.jsonl.gz")
    kinds = {event["kind"] for event in trace.events}
    assert kinds >= {"start", "message", "timer", "operation", "drop", "crash", "fault", "heal"}
    votes = [e for e in trace.events if (e.get("value") or {}).get("$") == "VoteReply"]
    assert votes and all(vote["cause"] is not None for vote in votes)
    assert splitbrain("check", "kept/history.jsonl").exit_code == 0
    again = splitbrain("replay", "kept")
    assert (again.exit_code, again.stdout[:9]) == (0, "IDENTICAL"), again.output
    assert processes_of(folder) == []  # that it finds them is seen below
    assert not list((folder / "runs").glob(".real-*"))


EVERY = """\
name: every-fault
title: Each kind of fault once, one after the other
protocol: raft
parameters: {election_timeout: [300ms, 600ms], heartbeat: 75ms}
nodes: 3
link: {latency: 1ms..3ms}
traffic: {clients: 2, loop: closed, think: 10ms, machine: kv, keys: 2, from: 700ms, until: 27s}
faults:
  - {at: 1s, for: 1s, slow: n2, factor: 4}
  - {at: 2s, for: 1s, clock_offset: n1, by: 5s}
  - {at: 2500ms, for: 1s, clock_drift: n2, ppm: 50000}
  - {at: 3s, clock_step: n3, by: -2s}
  - {at: 4s, for: 1s, message: {from: leader, to: all}, does: drop, type: AppendEntries}
  # Holding heartbeats may cause an election, so no later fault relies on a leader.
  - {at: 4500ms, for: 300ms, hold: {from: leader, to: all}}
  - {at: 5s, for: 1s, link: all, loss: 10%, delay: 5ms, jitter: 5ms, duplicate: 10%, reorder: 10%}
  - {at: 6200ms, for: 1s, disk: n3, fault: slow, delay: 50ms}
  - {at: 7500ms, for: 1500ms, disk: n3, fault: torn}
  - {at: 8200ms, for: 1s, crash: n3}
  - {at: 10s, for: 1s, disk: n2, fault: full}
  - {at: 12s, recover: n2}
  - {at: 13s, for: 2s, crash: n1}
  - {at: 14s, disk: n1, fault: wipe}
  - {at: 16s, for: 3s, disk: n3, fault: corrupt}
  - {at: 16500ms, for: 1s, crash: n3}
  - {at: 20s, for: 3s, crash_loop: n2, up: 1s, down: 800ms}
  - {at: 24s, for: 2s, disk: n1, fault: lose-unsynced}
  - {at: 24500ms, for: 1500ms, crash: n1}
  - {at: 27s, for: 500ms, pause: n2}
  - {at: 28500ms, for: 200ms, restart: n2, parameters: {heartbeat: 50ms}}
checks: [replicated-log, linearizable]
metrics: [elections, operations]
duration: 32s
"""


@pytest.mark.slow
@pytest.mark.timeout(400)
@pytest.mark.realtime
def test_every_fault_takes_effect_on_real_processes(splitbrain: Splitbrain, folder: Path) -> None:
    """Raft tolerates all these faults, because a majority always keeps its data."""
    (folder / "every.yaml").write_text(EVERY)
    done = splitbrain("run", "every.yaml", "--on", "grpc", "--out", "kept", "--json")
    assert done.stdout, done.stderr
    reported = json.loads(done.stdout)
    assert {check["check"]: check["verdict"] for check in reported["checks"]} == {
        "replicated-log": "ok",
        "linearizable": "ok",
        "runs-unchanged": "ok",
    }
    assert reported["unused_faults"] == []
    events = read_trace(folder / "kept" / "trace.jsonl.gz").events
    assert any("is damaged" in event.get("why", "") for event in events if event["kind"] == "disk")
    assert any(event.get("why") == "disk full" for event in events if event["kind"] == "crash")


@pytest.mark.slow
def test_unsupported_scenario_is_rejected_before_starting(
    splitbrain: Splitbrain, folder: Path
) -> None:
    (folder / "short.yaml").write_text(SHORT)
    done = splitbrain("run", "short.yaml", "--on", "grpc", "--set", "nodes=30")
    assert done.exit_code == 2
    assert "nodes: given 30, allowed: at most 25 nodes on a real cluster" in done.stderr
    done = splitbrain("run", "short.yaml", "--network", "namespaces")
    assert (done.exit_code, "add --on grpc" in done.stderr) == (2, True)


CARELESS = """\
import random
from splitbrain.protocols.api import MS, on_timer, process, timer, volatile

@timer
class Go:
    pass

@process
class Careless:
    does: str
    drawn: float = volatile(0.0)

    def on_start(self, ctx):
        ctx.set_timer(Go(), after=MS)

    @on_timer(Go)
    def go(self, ctx, t):
        ctx.set_timer(Go(), after=20 * MS)  # again: the state is not written down at every step
        getattr(self, self.does)()

    def raises(self):
        return {}["nope"]

    def waits(self):
        import time
        time.sleep(1000)

    def draws(self):
        self.drawn = random.random()
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("does", "code", "says"),
    [
        ("raises", 3, "KeyError: 'nope'\n  at {}:22, in raises"),
        ("waits", 3, "the handler has not ended after 1 s\n  at {}:26, in waits"),
        ("draws", 1, "left a different value in drawn on replay"),
    ],
)
@pytest.mark.realtime
def test_protocol_contract_violations_are_detected(
    splitbrain: Splitbrain,
    folder: Path,
    monkeypatch: pytest.MonkeyPatch,
    does: str,
    code: int,
    says: str,
) -> None:
    monkeypatch.setenv(HANDLER_TIME, "1")
    monkeypatch.delitem(sys.modules, "careless", raising=False)
    (folder / "careless.py").write_text(CARELESS)
    (folder / "careless.yaml").write_text(
        "{name: careless, title: One node, protocol: 'careless:Careless', nodes: 1, "
        f"link: {{latency: 1ms}}, parameters: {{does: {does}}}, duration: 500ms}}"
    )
    done = splitbrain("run", "careless.yaml", "--on", "grpc")
    assert done.exit_code == code, done.output
    assert says.format(folder / "careless.py") in done.output


@pytest.mark.parametrize("missing", ["grpc", "grpc_health"])
def test_missing_grpc_extra_gives_an_install_hint(
    splitbrain: Splitbrain, folder: Path, monkeypatch: pytest.MonkeyPatch, missing: str
) -> None:
    monkeypatch.setattr("splitbrain._api.extras.find_spec", lambda name: name != missing)
    (folder / "short.yaml").write_text(SHORT)
    done = splitbrain("run", "short.yaml", "--on", "grpc")
    assert done.exit_code == 2
    assert "install the extra 'grpc'" in done.stderr


Start = Callable[..., subprocess.Popen[str]]


def left_of(folder: Path) -> list[Any]:
    """Return the leftovers of a run under this directory."""
    return [*processes_of(folder), *(folder / "runs").glob(".real-*")]


def when_serving(folder: Path) -> None:
    until = time.monotonic() + 60
    while len([p for p in folder.glob("runs/.real-*/n?.log") if p.read_text()]) < 3:
        assert time.monotonic() < until
        time.sleep(0.05)


@pytest.mark.slow
@pytest.mark.timeout(400)
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL])
def test_no_process_is_left_whatever_ends_the_run(
    number: signal.Signals, start: Start, folder: Path
) -> None:
    """Killing the runner kills its nodes, even paused ones, and leaves no private keys."""
    endless = SHORT.replace("duration: 5s", "duration: 300s")
    (folder / "short.yaml").write_text(endless.replace("crash: leader", "pause: n1"))
    child = start("run", "short.yaml", "--on", "grpc", cwd=folder)
    when_serving(folder)
    os.kill(int(processes_of(folder)[0].split()[0]), signal.SIGSTOP)
    child.send_signal(number)
    child.communicate(timeout=30)
    assert child.returncode == (130 if number == signal.SIGINT else -number)
    until = time.monotonic() + 60
    while left_of(folder) and time.monotonic() < until:
        time.sleep(0.05)
    assert left_of(folder) == []


@pytest.mark.slow
@pytest.mark.timeout(400)
@pytest.mark.skipif(os.geteuid() != 0, reason="network namespaces need root")
@pytest.mark.realtime
def test_namespace_partitions_are_enforced_by_the_kernel(start: Start, folder: Path) -> None:
    (folder / "short.yaml").write_text(SHORT)
    child = start(
        "run", "short.yaml", "--on", "grpc", "--network", "namespaces", "--json", cwd=folder
    )
    out, error = child.communicate(timeout=100)
    if "network namespaces: " in error:  # it says what is missing
        pytest.skip(error)
    reported = json.loads(out)
    assert (child.returncode, reported["verdict"]) == (0, "ok"), reported["why"]
    assert reported["faults"][0]["touched"] > 0


@pytest.mark.slow
@pytest.mark.timeout(400)
@pytest.mark.realtime
def test_seeded_bug_is_detected_on_real_processes(splitbrain: Splitbrain, folder: Path) -> None:
    """A partitioned leader acknowledges a write before committing it, so the write is lost."""
    (folder / "short.yaml").write_text(SHORT)
    done = splitbrain(
        *("run", "short.yaml", "--on", "grpc", "--mistake", "answers-before-commit", "--json"),
        *("--set", "traffic.clients=6", "--set", "traffic.keys=1"),
    )
    reported = json.loads(done.stdout)
    verdicts = {check["check"]: check["verdict"] for check in reported["checks"]}
    assert verdicts["linearizable"] == "violated"
    assert verdicts["runs-unchanged"] == "ok"
