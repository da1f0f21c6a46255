"""The logic of the mutation benchmark. No test here asserts on a measured time."""

import json
import shutil
from dataclasses import replace

import pytest
from click.testing import CliRunner

from benchmarks import _mutants, mutation
from benchmarks._mutants import Mutant, control, harmless, mutants_of, sample
from benchmarks.compare.trees import ROOT, BenchmarkError
from benchmarks.mutation import Limits, Result

pytestmark = pytest.mark.moderate


VOTER = """\
def helper(a):
    return a < 1

@sb.process
class Voter:
    term: int = sb.durable(0)

    def vote(self, ctx, m):
        "A docstring is not deleted, nor is a local variable."
        φ = m.term < self.term
        if m.late or m.lost:
            return ctx.send(m)
        if φ:
            self.term = m.term
"""


def test_the_operators_change_only_process_classes():
    mutants = mutants_of(Mutant("voter", 0, VOTER))
    assert sorted(mutant.change for mutant in mutants) == [
        "line 10: m.term < self.term → m.term <= self.term",
        "line 10: m.term < self.term → m.term >= self.term",
        "line 11: m.late or m.lost → False",
        "line 11: m.late or m.lost → m.late",
        "line 11: m.late or m.lost → m.lost",
        "line 12: return ctx.send(m) → return",
        "line 13: φ → True",
        "line 14: self.term = m.term → pass",
        "line 6: sb.durable → sb.volatile",
    ]
    assert VOTER.replace("m.term < self", "m.term <= self") in [one.source for one in mutants]


def test_the_sample_has_80_distinct_programs_that_differ_from_the_originals():
    assert len({one.source for one in mutation.select(())}) == 80 + 4


def test_the_labels_are_current():
    assert set(harmless().values()) == {"equivalent", "slower"}


def test_an_edit_of_a_protocol_invalidates_the_labels(tmp_path, monkeypatch):
    textbook = shutil.copytree(_mutants.TEXTBOOK, tmp_path / "textbook")
    (textbook / "gossip.py").write_text(
        control("gossip").source.replace("k: int = 2", "k: int = 3"), encoding="utf-8"
    )
    monkeypatch.setattr(_mutants, "TEXTBOOK", textbook)
    with pytest.raises(BenchmarkError, match=r"written for gossip\.py"):
        harmless()


def test_a_label_does_not_pass_to_another_mutant_with_the_same_number(monkeypatch):
    renumbered = [replace(one, number=one.number - 1) for one in sample()]
    monkeypatch.setattr(_mutants, "sample", lambda: renumbered)
    with pytest.raises(BenchmarkError, match="expects raft-15 to be"):
        harmless()


def test_controls_and_labelled_mutants_do_not_count_towards_the_score():
    results = [
        Result("raft-0", "", "pass", 9, 3.0, ""),
        Result("raft-1", "a → b", "violation", 1, 0.5, ""),
        Result("raft-2", "a → c", "violation", 1, 0.5, ""),
        Result("raft-3", "a → d", "hang", 0, 11.0, ""),
        Result("raft-4", "a → e", "pass", 9, 3.0, ""),
        Result("raft-5", "a → f", "pass", 9, 3.0, ""),
        Result("raft-6", "a → g", "exception", 1, 0.5, "KeyError"),
    ]
    labels = {"raft-5": "slower", "raft-6": "equivalent"}
    assert {row.name.strip(): (row.value, row.unit) for row in mutation.score(results, labels)} == {
        "real bugs noticed": (3, "of 4"),
        "violation": (2, "of 4"),
        "exception": (0, "of 4"),
        "inconclusive": (0, "of 4"),
        "hang": (1, "of 4"),
        "CPU time on real bugs": (15, "s"),
        "real bugs noticed per CPU second": (0.2, "/s"),
        "noticed, although labelled harmless": (1, "of 2"),
    }
    assert mutation.report(results, labels).splitlines()[-2:] == [
        "raft-4 survived 9 seeds; a → e",
        "raft-6 is labelled harmless, but got exception: KeyError",
    ]


def test_finished_mutants_are_stored_and_reported_after_an_interrupt(tmp_path, monkeypatch):
    def search(*_):
        yield Result("raft-1", "a → b", "pass", 9, 3.0, "")
        raise KeyboardInterrupt

    monkeypatch.setattr(mutation, "search", search)
    done = CliRunner().invoke(mutation.main, ["--json", str(tmp_path / "rows.jsonl")])
    assert done.exit_code == 1
    assert "raft-1 survived" in done.stdout
    assert json.loads((tmp_path / "rows.jsonl").read_bytes())["mutant"] == "raft-1"


@pytest.mark.parametrize("arguments", [["raft-999"], ["--checkout", "nowhere"]])
def test_a_usage_error_names_what_was_given(arguments):
    done = CliRunner().invoke(mutation.main, arguments)
    assert done.exit_code == 2
    assert f"got {arguments[-1]!r}" in done.output


@pytest.mark.slow
def test_each_outcome_is_told_apart_and_a_failing_control_ends_the_benchmark():
    pytest.importorskip("resource")
    original, raises, violates, silent = mutation.select(
        ["two_phase_commit-1", "two_phase_commit-7", "two_phase_commit-42"]
    )
    # Each handler returns, so the watchdog does not end this run.
    floods = original.source.replace("after=self.timeout_us)", "after=1)").replace(
        "ctx.send(self.coordinator,", "sum(range(100_000)), ctx.send(self.coordinator,"
    )
    hangs = Mutant("two_phase_commit", 999, floods, "flood")
    broken_control = replace(violates, number=0)
    limits = Limits(budget_s=60, hang_s=3, max_seeds=8)
    results = mutation.search([raises, violates, silent, hangs, broken_control], ROOT, limits)
    outcomes = [next(results).outcome for _ in range(4)]
    assert outcomes == ["exception", "violation", "inconclusive", "hang"]
    with pytest.raises(BenchmarkError, match=r"two_phase_commit\.py to pass, got violation"):
        next(results)


@pytest.mark.slow
def test_the_worker_refuses_to_measure_another_tree_than_the_checkout(tmp_path, capfd):
    pytest.importorskip("resource")
    with pytest.raises(BenchmarkError, match="without a result for gossip-0"):
        list(mutation.search([control("gossip")], tmp_path, Limits()))
    assert f"in {tmp_path}, but it was imported from" in capfd.readouterr().err
