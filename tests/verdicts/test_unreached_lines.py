"""A pass names the lines of a user's subclass that no seed ran."""

import json
import subprocess
import sys
from contextlib import nullcontext

import pytest

import splitbrain as sb
from splitbrain._runtime.method_coverage import MethodCoverage
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.scenarios.process import user_methods
from splitbrain.scenarios.runner import run_scenario
from tests.caches import share_hypothesis_constants

pytest_plugins = ["pytester"]
pytestmark = pytest.mark.moderate

SETTINGS = {"nodes": 3, "duration": "600ms", "checks": ["one-leader-per-term"]}


def scenario(protocol, **settings):
    return sb.load({}, protocol=protocol, **SETTINGS | settings)


def notes_on(protocol, seeds=1, **options):
    campaign = sb.campaign(scenario(protocol), seeds=seeds, **{"workers": 1} | options)
    return campaign.summary.get("notes", [])


def line_of(function, offset):
    return function.__code__.co_firstlineno + offset


def note(lines, pronoun="it", file="tests/verdicts/test_unreached_lines.py"):
    return f"{lines} of {file} never ran, so the verdict says nothing about {pronoun}"


class Ambitious(RaftServer):
    """Seeds 1 to 6 elect each of the servers, but only in the first terms."""

    def become_leader(self, ctx):
        if self.me == "n1":
            super().become_leader(ctx)
        elif self.current_term > 50:
            self.step_down(ctx)
        else:
            super().become_leader(ctx)


NEVER_STEPS_DOWN = note(f"line {line_of(Ambitious.become_leader, 4)}")


def test_a_campaign_names_only_the_lines_that_none_of_its_seeds_ran():
    (after_one_seed,) = notes_on(Ambitious)
    assert after_one_seed.startswith("lines ")
    assert notes_on(Ambitious, seeds=6) == [NEVER_STEPS_DOWN]


@pytest.mark.slow
def test_workers_combine_their_lines():
    assert notes_on(Ambitious, seeds=6, workers=2) == [NEVER_STEPS_DOWN]


def test_a_single_run_names_no_lines():
    assert not sb.run(scenario(Ambitious)).notes


@sb.process(clock=True)
class ChangesLater(TwoPhaseCommit):
    def on_all_voted_yes(self, ctx, tx):
        if ctx.now() > 2 * sb.SECOND:
            getattr(self, "decide_" + "later")()
        super().on_all_voted_yes(ctx, tx)

    def decide_later(self):
        pass


@pytest.mark.parametrize("probing", ["copy", "in-place", "snapshot"])
def test_code_that_only_the_probe_of_recovers_runs_never_ran(probing):
    write = {"at": "100ms", "node": "n1", "invoke": "Transact", "with": {"write": {"n2/x": 1}}}
    checks = ["atomic-commit", {"recovers": {"tolerates": "auto"}}]
    loaded = scenario(ChangesLater, duration="2s", workload=[write], checks=checks)
    own_code = ChangesLater.decide_later.__code__
    run = run_scenario(loaded, 1, trace=False, probing=probing)
    assert run.passed and ChangesLater.decide_later.__code__ is own_code
    (entry,) = user_methods.unreached_lines(run.cluster).values()
    assert entry["lines"] == [line_of(ChangesLater.on_all_voted_yes, 2)]
    if probing != "copy":  # there, the probe has a cluster of its own
        assert [*user_methods.method_outcomes(run.cluster).values()] == [None, ""]
        assert len(user_methods.methods_called(run.cluster)) == 2


def test_probes_change_no_event(monkeypatch):
    run = run_scenario(scenario(Ambitious), 1)
    assert user_methods.unreached_lines(run.cluster)
    monkeypatch.setattr(user_methods.MethodCalls, "watch", lambda *_: nullcontext())
    assert run_scenario(scenario(Ambitious), 1).digest == run.digest


@pytest.mark.parametrize(("has_lines", "expected"), [(True, [NEVER_STEPS_DOWN]), (False, [])])
def test_a_resumed_campaign_names_lines_only_if_its_stored_rows_do(tmp_path, has_lines, expected):
    notes_on(Ambitious, seeds=5, out=tmp_path)
    if not has_lines:
        rows = [json.loads(line) for line in (tmp_path / "seeds.jsonl").read_text().splitlines()]
        for row in rows:
            row.pop("unreached_lines", None)
        (tmp_path / "seeds.jsonl").write_text("".join(f"{json.dumps(row)}\n" for row in rows))
    assert notes_on(Ambitious, seeds=6, out=tmp_path, resume=True) == expected


class Excused(RaftServer):
    def become_leader(self, ctx):
        if self.current_term > 50:  # splitbrain: ignore
            self.step_down(ctx)

            return
        if self.current_term > 40:
            self.step_down(ctx)  # splitbrain: ignore
            return
        super().become_leader(ctx)

    def on_start(self, ctx):  # splitbrain: ignore
        if self.current_term > 50:
            return
        super().on_start(ctx)


def test_the_comment_silences_a_method_a_block_or_a_line():
    assert notes_on(Excused) == [note(f"line {line_of(Excused.become_leader, 7)}")]


class Iterating(RaftServer):
    def on_start(self, ctx):
        assert all(self.peers_to_greet())
        super().on_start(ctx)

    def peers_to_greet(self):
        yield from self.others
        if self.current_term > 50:
            yield self.me

    def step_down(self, ctx):
        if self.current_term > 50:
            return
        super().step_down(ctx)


def test_a_generator_has_lines_and_a_method_that_never_ran_is_named_only_once():
    method, lines = notes_on(Iterating)
    assert method.startswith("Iterating.step_down ")
    assert lines == note(f"line {line_of(Iterating.peers_to_greet, 3)}")


def row(*lines, method="Mine.step"):
    entry = {"file": "mine.py", "lines": [*lines]}
    return {"methods": {method: None}, "unreached_lines": {method: entry}}


GENERATOR = {"unreached_lines": row(7)["unreached_lines"]}


@pytest.mark.parametrize(
    ("rows", "lines"),
    [
        ([row(3, 4, 5, 7), row(4, 5, 7, 9)], "lines 4-5 and 7"),
        ([row(3), row(8, method="Mine.other")], "lines 3 and 8"),
        ([{"methods": {"Mine.step": ""}}, row(3, 4)], "lines 3-4"),
        ([row(*range(2, 30, 2))], "lines 2, 4, 6, 8, 10, 12, 14, 16, 18, 20, 22 and 3 more places"),
        ([row(3), row(4)], None),
        ([row(3), {"methods": {"Mine.step": None}}], None),
        ([{"methods": {"Mine.step": None}}, row(3)], None),
        ([GENERATOR, {}], None),
    ],
)
def test_a_line_is_named_if_each_run_that_may_have_reached_it_says_it_did_not(rows, lines):
    expected = [note(lines, "them", "mine.py")] if lines else []
    assert MethodCoverage(rows).notes(has_failed=False) == expected


def test_a_failure_names_no_lines():
    assert MethodCoverage([row(3)]).notes(has_failed=True) == []


MINE = """\
from splitbrain.protocols.consensus.raft.server import RaftServer


class Mine(RaftServer):
    def become_leader(self, ctx):
        assert self.current_term > 0
        if self.current_term > 50:
            self.step_down(ctx)
            return
        super().become_leader(ctx)
"""


@pytest.mark.slow
def test_the_command_and_coverage_py_name_the_same_lines(tmp_path):
    pytest.importorskip("coverage")
    (tmp_path / "mine.py").write_text(MINE)
    (tmp_path / "mine.yaml").write_text(json.dumps({"protocol": "mine:Mine", **SETTINGS}))

    def coverage(arguments):
        command = [sys.executable, "-m", "coverage", *arguments.split()]
        done = subprocess.run(command, cwd=tmp_path, check=True, capture_output=True, text=True)
        assert "Warning" not in done.stderr
        return done.stdout

    # Unlike `fuzz`, this simulates in the process that coverage.py measures.
    text = coverage("run --branch --include=mine.py -m splitbrain run mine.yaml --seeds 1..2")
    assert f"note: {note('lines 8-9', 'them', 'mine.py')}" in text
    report = json.loads(coverage("json -o -"))["files"]["mine.py"]
    assert (report["missing_lines"], report["missing_branches"]) == ([8, 9], [[7, 8]])


TESTS = f"""{MINE}

import pytest
import splitbrain as sb
from splitbrain.testing import check

SCENARIO = sb.load({SETTINGS}, protocol=Mine)


def test_checked():
    check(SCENARIO, 1)


@pytest.mark.splitbrain(seeds=2)
def test_marked(simulate):
    simulate(SCENARIO)
"""


@pytest.mark.slow
def test_pytest_passes_and_names_the_lines_of_a_class_in_the_test_file(pytester):
    pytester.makepyfile(test_mine=TESTS)
    share_hypothesis_constants(pytester.path)
    result = pytester.runpytest_subprocess("-W", "error")
    result.assert_outcomes(passed=3)
    expected = note("lines 8-9", "them", "test_mine.py")
    noted = [line.split(": ")[1] for line in result.outlines if line.endswith(expected)]
    assert sorted(noted) == ["test_mine.py::test_checked", "test_mine.py::test_marked"]
