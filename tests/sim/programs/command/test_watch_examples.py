"""The scripts of docs/test-your-raft.md. Their own log lines are the oracle for `watch`."""

import re
from collections import defaultdict

import click
import pytest

import splitbrain as sb
from splitbrain.protocols.contract import kind_of
from splitbrain.report.run_brief import brief_report
from splitbrain.scenarios.loader import scenario_of
from splitbrain.scenarios.runner import run_scenario
from splitbrain.sim.programs.output import Output
from tests.sim.programs.command import watched_scripts
from tests.sim.programs.command.watched_scripts import EXAMPLES, ROOT, repaired_raft_log

pytestmark = pytest.mark.moderate


SEEDS = [
    pytest.param(range(1, 7), marks=pytest.mark.slow, id="few"),
    pytest.param(range(30, 50), marks=[pytest.mark.slow, pytest.mark.long], id="many"),
]


@pytest.fixture(autouse=True)
def trusted(monkeypatch):
    monkeypatch.setenv("SPLITBRAIN_TRUST", "1")


def random_runs(name, seeds, **changes):
    changes = {"faults": None, "nemesis": "auto", "parameters.preemption": 0.1, **changes}
    scenario = scenario_of(EXAMPLES / f"{name}.yaml", changes)
    return (run_scenario(scenario, seed) for seed in seeds)


def logged(run, pattern):
    lines = ((node, seen.text) for _, node, seen, _ in run.observations if type(seen) is Output)
    return [(node, *match.groups()) for node, text in lines if (match := re.match(pattern, text))]


def emitted(run, *kinds):
    return [(at, node, seen) for at, node, seen, _ in run.observations if kind_of(seen) in kinds]


def has_conflict(pairs):
    values = defaultdict(set)
    for key, value in pairs:
        values[key].add(value)
    return any(len(found) > 1 for found in values.values())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "rule"),
    [
        ("raft", "one-leader-per-term"),
        ("raft_log", "state-machine-safety"),
        ("members", None),
        ("commit", "AC1"),
    ],
)
def test_guide_shows_the_example_and_its_verdict(name, rule):
    path = EXAMPLES / f"{name}.yaml"
    assert f"```yaml\n{path.read_text()}```" in (ROOT / "docs/test-your-raft.md").read_text()
    run = run_scenario(sb.load(path), 1, trace=False)
    assert run.passed if rule is None else run.verdict.rule == rule


@pytest.mark.parametrize("loss", ["del log[1]", "log.clear()"])
def test_dict_that_loses_its_first_entries_holds_with_the_line_that_the_guide_shows(project, loss):
    script = (
        "role, term, log, commit = 'follower' if me else 'leader', 1, {}, 0\n"
        "time.sleep(0.1)\n"
        "log, commit = {1: (1, 'cmd1x'), 2: (1, 'cmd2x')}, 2\n"
        "time.sleep(0.1)\n"
        f"if me == 2: {loss}"
    )
    watch = {name: name for name in ("role", "term", "log", "commit")}
    run = watched_scripts.run(project, script, watch, checks=["raft-logs"], duration="1s")
    guide = (ROOT / "docs/test-your-raft.md").read_text()
    (shown,) = re.findall(r"^not tested: .*", guide, re.MULTILINE)
    assert run.passed
    assert shown in click.unstyle("\n".join(brief_report(run)))


@pytest.mark.parametrize("seeds", SEEDS)
def test_leaders_are_those_of_the_log(seeds):
    verdicts = set()
    for run in random_runs("raft", seeds, checks=["one-leader-per-term"], duration="6s"):
        won = [(int(term), node) for node, term in logged(run, r"leads term (\d+)")]
        assert sorted((o.term, node) for _, node, o in emitted(run, "BecameLeader")) == sorted(won)
        verdict = run.checks[0][1].verdict
        assert verdict == ("violated" if has_conflict(won) else "ok"), run.seed
        verdicts.add(verdict)
    assert verdicts == {"ok", "violated"}


@pytest.mark.parametrize("seeds", SEEDS)
def test_suspicions_are_those_of_the_log(seeds):
    words, total = {"Trust": "up", "Suspect": "down"}, 0
    for run in random_runs("members", seeds, duration="6s"):
        expected = logged(run, r"10\.0\.0\.(\d) is (\w+)")
        found = [
            (node, seen.peer[1:], words[kind_of(seen)])
            for at, node, seen in emitted(run, *words)
            if (at, node) not in run.cluster.boots
        ]
        assert sorted(found, key=lambda one: one[:2]) == sorted(expected, key=lambda one: one[:2])
        assert run.checks[0][1].verdict == "ok", run.seed
        total += sum(word == "down" for _, _, word in found)
    assert total > len(seeds)


@pytest.mark.parametrize("seeds", SEEDS)
def test_decisions_are_those_of_the_log(seeds):
    verdicts = set()
    for run in random_runs(
        "commit", seeds, checks=["atomic-commit"], assumptions=None, duration="4s"
    ):
        lines = logged(run, r"(\d+) (COMMITTED|ABORTED)")
        expected = {(node, tx, state == "COMMITTED") for node, tx, state in lines}
        assert {(node, o.tx, o.commit) for _, node, o in emitted(run, "Decided")} == expected
        is_violated = run.checks[0][1].verdict == "violated"
        assert is_violated == has_conflict((tx, commit) for _, tx, commit in expected), run.seed
        verdicts.add(run.checks[0][1].verdict)
    assert verdicts >= {"ok", "violated"}


@pytest.mark.slow
def test_repaired_example_holds_after_the_last_leader_overwrites_the_first_one_s_entries(tmp_path):
    run = run_scenario(repaired_raft_log(tmp_path), 1)
    assert run.passed and not run.checks[1][1].not_tested
    (first, _), _, (last, _) = [(node, o.term) for _, node, o in emitted(run, "BecameLeader")][:3]
    assert re.search(rf"{last} overwrites entries \d+–\d+ of term 1 at {first}", str(run.timeline))


@pytest.mark.slow
def test_guide_s_recipe_finds_a_leader_that_ignores_refusals(tmp_path):
    scenario = repaired_raft_log(tmp_path)
    script = tmp_path / "raft_log.py"
    script.write_text(script.read_text().replace("self.next_index[sender] = next_index", "pass"))
    assert run_scenario(scenario, 1, trace=False).verdict.rule == "followers-catch-up"


@pytest.mark.slow
def test_launcher_of_the_guide_starts_the_example(project):
    guide = (ROOT / "docs/test-your-raft.md").read_text()
    (launcher,) = re.findall(r"```py\n(.*?)```", guide, re.DOTALL)
    project.write({"launch.py": launcher, "raft.py": (EXAMPLES / "raft.py").read_text()})
    changes = {
        "parameters.directory": str(project.folder),
        "parameters.command": "python launch.py {port} {peers:{port}| }",
        "faults": None,
        "duration": "4s",
    }
    assert run_scenario(scenario_of(EXAMPLES / "raft.yaml", changes), 1, trace=False).passed
