"""An assignment of any release gets today's faults and checks, and keeps its meaning."""

from pathlib import Path

import pytest

from splitbrain.classroom.grading.assignment import (
    GradingError,
    bundled_names,
    load_assignment,
    write_files,
    write_handout,
)
from splitbrain.classroom.grading.stages import run_stage
from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.migrations.releases import CURRENT, release_of
from splitbrain.scenarios.reading.yaml import read_yaml

pytestmark = pytest.mark.moderate

SPEC = """\
name: register
title: A register
protocol: "{module}:Register"
{top}
defaults: {{nodes: 1, duration: 3s, {defaults}}}
limits: {{shrink_runs: 0}}
stages:
- name: restart
  title: Serve after a restart
  points: 1
  scenarios:
  - traffic: {{clients: 1, think: 100ms, client: {{timeout: 2s}}}}
    faults: [{{at: 1s, for: 100ms, crash: n1}}]
    checks: [linearizable]
    {scenario}
"""
REGISTER = """\
import splitbrain as sb
from splitbrain.protocols.machines import MACHINES

@sb.process
class Register:
    machine: sb.Machine = sb.durable(MACHINES["kv"]())
    starts: int = sb.durable(0)

    def on_start(self, ctx):
        self.starts += 1

    @sb.on(sb.Request)
    def answer(self, ctx, src, request):
        if self.starts <= LIVES:
            self.machine, result = self.machine.apply(request.command)
            ctx.send(src, sb.Response(request.session, request.sequence, sb.ok(result)))
"""
LEVELS = ("top", "defaults", "scenario")


@pytest.fixture(autouse=True)
def in_tmp_path(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)


def load(lives=2, **releases):
    keys = dict.fromkeys(LEVELS, "") | {key: f"release: {one}" for key, one in releases.items()}
    module = f"register_with_{lives}_lives"
    Path(f"{module}.py").write_text(REGISTER.replace("LIVES", str(lives)))
    files = {
        "assignment.yaml": SPEC.format(module=module, **keys),
        "README.md": "",
        "skeleton.txt": "",
    }
    write_files(Path("task"), {name: text.encode() for name, text in files.items()})
    return load_assignment("task")


@pytest.mark.parametrize("name", bundled_names())
def test_bundled_assignment_is_todays_and_its_handout_says_so(name):
    spec = load_assignment(name).spec
    assert not any("release" in one for stage in spec.stages for one in spec.scenarios(stage))
    assert not any("match_index_is_replicated" in stage.may_skip for stage in spec.stages)
    write_handout(load_assignment(name), Path("handout"))
    handout = read_yaml(Path("handout/assignment.yaml").read_bytes()).value
    assert release_of(handout["release"]) == CURRENT


@pytest.mark.parametrize("releases", [{}, {"top": 0.7}, {"defaults": 1.3}])
def test_solution_that_never_serves_again_after_a_restart_fails(releases):
    def outcome(lives):
        spec = load(lives, **releases).spec
        return [*run_stage(spec, spec.stages[0])][-1]

    assert outcome(lives=2).status == "passed"
    failed = outcome(lives=1)
    assert failed.status == "failed" and failed.property.startswith("recovers")
    assert release_of(read_yaml(failed.scenario.encode()).value["release"]) == CURRENT


@pytest.mark.parametrize("level", LEVELS)
@pytest.mark.parametrize(("release", "may_skip"), [(0.9, True), (1.0, False), ("null", True)])
def test_rule_that_is_younger_than_the_assignment_may_be_skipped(level, release, may_skip):
    assignment = load(**{level: release})
    assert ("match_index_is_replicated" in assignment.spec.stages[0].may_skip) == may_skip
    write_handout(assignment, Path("handout"))
    assert load_assignment("handout") == assignment


@pytest.mark.parametrize(
    ("releases", "deadline"),
    [*(({level: 0.5}, "5s") for level in LEVELS), ({"top": 0.5, "scenario": 0.6}, "10s")],
)
def test_scenario_keeps_the_defaults_of_the_nearest_release(releases, deadline):
    spec = load(**releases).spec
    (raw,) = spec.scenarios(spec.stages[0])
    assert from_value(raw).raw["traffic"]["client"].get("deadline") == deadline


def test_later_release_is_refused_with_its_line():
    with pytest.raises(GradingError, match=r"assignment.yaml:4:1: release: .*up to this one"):
        load(top=99.0)
