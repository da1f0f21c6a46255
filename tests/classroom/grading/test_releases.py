"""An assignment draws the same faults, and applies the same checks, in every release."""

from pathlib import Path

import pytest
from click.testing import CliRunner

import splitbrain as sb
from splitbrain.classroom.grading import stages
from splitbrain.classroom.grading.assignment import (
    GradingError,
    bundled_names,
    load_assignment,
    write_files,
    write_handout,
)
from splitbrain.cli import main
from splitbrain.scenarios.loader import read_raw
from splitbrain.scenarios.nemesis_auto.generator import auto_settings
from tests.scenarios.nemesis_auto.askers import Asker
from tests.sim.faults.greeter import Greeter

pytestmark = pytest.mark.moderate


SPEC = """\
name: ordered
title: Receive in order
protocol: "ordered:Node"
stages:
- name: pauses
  title: Pauses
  points: 1
  scenarios:
  - nodes: 3
    link: 1ms
    nemesis: {mode: liveness, kinds: [pause], stop: 2s, intensity: 100%}
    checks: [always: {that: "ordered:is_in_order"}]
    duration: 3s
    seeds: 1..5
"""
SOLUTION = """\
import splitbrain as sb

@sb.message
class Stamp:
    sent_us: int

@sb.timer
class Send:
    pass

@sb.process(clock=True)
class Node:
    me: sb.NodeId
    latest_us: int = sb.volatile(0)
    inversions: int = sb.volatile(0)

    def on_start(self, ctx):
        if self.me != "n1":
            ctx.set_timer(Send(), 50 * sb.MS)

    @sb.on_timer(Send)
    def send(self, ctx, timer):
        ctx.send("n1", Stamp(ctx.now()))
        ctx.set_timer(Send(), 50 * sb.MS)

    @sb.on(Stamp)
    def receive(self, ctx, src, stamp):
        self.inversions += stamp.sent_us < self.latest_us
        self.latest_us = stamp.sent_us

def is_in_order(state):
    return not any(process.inversions for process in state.processes)
"""


@pytest.fixture(autouse=True)
def in_tmp_path(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def load(spec):
    files = {"assignment.yaml": spec, "README.md": "", "skeleton.txt": SOLUTION}
    write_files(Path("task"), {name: text.encode() for name, text in files.items()})
    return load_assignment("task")


def releases_of(assignment):
    spec = assignment.spec
    return {one["release"] for stage in spec.stages for one in spec.scenarios(stage)}


@pytest.mark.parametrize("name", bundled_names())
def test_bundled_assignment_and_its_handout_name_their_release(name):
    write_handout(load_assignment(name), Path("handout"))
    for assignment in map(load_assignment, (name, "handout")):
        assert not assignment.spec.uses_default_release
        assert releases_of(assignment) == {"0.6" if name == "raft" else "0.7"}


def test_handout_names_the_release_that_its_assignment_gets_by_default():
    assignment = load(SPEC)
    assert releases_of(assignment) == {"0.7"}
    write_handout(assignment, Path("handout"))
    assert read_raw(Path("handout/assignment.yaml"))["release"] == "0.7"


@pytest.mark.parametrize(
    ("line", "release", "probing"),
    [
        ("", "0.7", "never"),
        ("release: 0.6\n", "0.6", "never"),
        ('defaults: {release: "0.6"}\n', "0.6", "copy"),
        ('release: "0.5"\ndefaults: {release: "0.7"}\n', "0.7", "copy"),
    ],
)
def test_only_a_scenarios_own_release_adds_the_check_recovers(line, release, probing, monkeypatch):
    calls, run_scenario = set(), stages.run_scenario

    def spy(scenario, seed, **options):
        calls.add((str(scenario.release), options["probing"]))
        return run_scenario(scenario, seed, **options)

    monkeypatch.setattr(stages, "run_scenario", spy)
    scenario = "{protocol: raft, nodes: 1, duration: 1s, checks: [one-leader-per-term], seeds: [1]}"
    spec = load(line + SPEC[: SPEC.index("  - nodes")] + f"  - {scenario}\n").spec
    list(stages.run_stage(spec, spec.stages[0]))
    assert calls == {(release, probing)}


@pytest.mark.parametrize("line", ["", 'release: "1.1"\n'], ids=["by default", "named"])
def test_assignment_keeps_its_one_way_partitions_and_its_time_scale(line):
    partition = "{at: 0s, partition: {from: n1, to: all}}"
    call = "at: 0s, every: 900ms, times: 6, invoke: Query"
    calls = f"{{{call}, node: n1}}, {{{call}, node: n2}}"
    scenarios = (
        f"  - {{nodes: 2, duration: 1s, faults: [{partition}]}}\n"
        f"  - {{nodes: 3, link: 1ms, duration: 6s, workload: [{calls}], nemesis: auto}}\n"
    )
    defaults = "defaults: {checks: [progress: {bound: 1s}]}\n"
    spec = load(line + defaults + SPEC[: SPEC.index("  - nodes")] + scenarios).spec
    partitioned, called = spec.scenarios(spec.stages[0])
    assert sb.run(partitioned | {"protocol": Greeter}).cluster.nodes["n1"].process.heard == {"n2"}
    scenario = sb.load(called | {"protocol": Asker})
    assert auto_settings(scenario).time_scale_us == 700 * sb.MS


def test_unknown_release_is_refused_with_its_line():
    with pytest.raises(GradingError, match=r"assignment.yaml:1:1: release: .*up to this one"):
        load('release: "99.0"\n' + SPEC)


def test_advice_of_the_grader_restores_the_pauses_of_an_earlier_release():
    Path("ordered.py").write_text(SOLUTION)
    load("limits: {shrink_runs: 0}\n" + SPEC)
    unnamed = CliRunner().invoke(main, ["grade", "task", "ordered.py"])
    assert "score: 0/1" in unnamed.stdout
    assert '`release: "0.6"`' in unnamed.stderr
    assert read_raw(Path("grades/ordered/feedback/ordered/pauses.yaml"))["release"] == "0.7"

    load('release: "0.6"\n' + SPEC)
    named = CliRunner().invoke(main, ["grade", "task", "ordered.py"])
    assert "score: 1/1" in named.stdout
    assert "release" not in named.stderr
