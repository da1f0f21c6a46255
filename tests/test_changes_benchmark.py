"""The logic of ``python -m benchmarks.changes``. No test here asserts on a measured time."""

import sys
from unittest.mock import Mock

import pytest

import splitbrain as sb
from benchmarks.changes import __main__ as command
from benchmarks.changes import all_cases
from benchmarks.changes.cases import Case
from benchmarks.changes.tables import bugs_of, comparison, share_within, summary
from benchmarks.changes.trials import UNLIMITED, Trial, follow_rows, fuzz_broken, read_trials

pytestmark = pytest.mark.moderate

CASES = {case.name: case for case in all_cases()}


def trial(name, start, cpu_s, verdict="violated", *, kind="safety", limit=30):
    return Trial(name, kind, start, limit, verdict, why="", seeds=5, cpu_s=cpu_s)


def test_rate_counts_the_time_of_misses():
    [bug] = bugs_of([trial("A", 1, 4), trial("A", 2, 30, "missed"), trial("A", 3, 6)])
    assert bug.rate == 2 / 40


def test_share_leaves_out_late_finds_and_early_misses():
    trials = [trial("A", 1, 9), trial("A", 2, 11), trial("B", 1, 2, "missed"), trial("B", 2, 1)]
    assert share_within(bugs_of(trials), 10) == 2 / 4


def test_summary_reports_safety_and_liveness_apart():
    lines = list(summary([trial("A", 1, 5), trial("B", 1, 30, "missed", kind="liveness")]))
    assert "| safety | 1 | 0 % | **100 %** | 1 | 0 | 100 % |" in lines
    assert "| liveness | 1 | 0 % | **0 %** | 0 | 1 | not run |" in lines


def test_default_campaign_counts_only_finds_within_its_seeds():
    missed = [trial(name, 1, 10, "missed") for name in "AB"]
    late = trial("C", 1, 9)._replace(seeds=1001)
    defaults = [trial("A", 1, 80, limit=UNLIMITED), trial("B", 1, 90, "missed", limit=UNLIMITED)]
    lines = list(summary([*missed, late, trial("D", 1, 2), *defaults]))
    assert "| safety | 4 | 25 % | **50 %** | 2 | 2 | 50 % |" in lines
    assert [line[-3] for line in lines if line.startswith("The default campaign")] == ["B", "C"]


def test_command_runs_the_default_campaign_only_of_a_missed_bug(monkeypatch):
    started = []

    def fuzz(case, start, limit):
        started.append((start, limit))
        return trial(case.name, start, 1, "missed" if start == 8 else "violated", limit=limit)

    monkeypatch.setattr(command, "fuzz_broken", fuzz)
    monkeypatch.setattr(sys, "argv", ["changes", "LeavesGaps", "--default", "--starts", "7", "8"])
    assert command.main() == 0
    assert started == [(7, 10), (8, 10), (8, UNLIMITED)]


def test_comparison_names_lost_and_gained_bugs_among_like_campaigns():
    before = [trial("Lost", 1, 2), trial("Gained", 1, 30, "missed"), trial("Shorter", 1, 20)]
    after = [
        trial("Lost", 1, 30, "missed"),
        trial("Gained", 1, 3),
        trial("Shorter", 1, 10, "missed", limit=10),
    ]
    text = "\n".join(comparison(before, after))
    assert "| `Lost` | **lost** | 2.0 | – |" in text
    assert "| `Gained` | **gained** | – | 3.0 |" in text
    assert "Shorter" not in text


def test_command_runs_only_the_campaigns_that_its_file_lacks(tmp_path, monkeypatch):
    rows, started = tmp_path / "rows.jsonl", []

    def fuzz(case, start, limit):
        started.append(start)
        return trial(case.name, start, 1, limit=limit)

    monkeypatch.setattr(command, "fuzz_broken", fuzz)
    for starts in (["7"], ["7", "8"]):
        arguments = ["changes", "LeavesGaps", "--rows", str(rows), "--starts", *starts]
        monkeypatch.setattr(sys, "argv", arguments)
        assert command.main() == 0
    assert started == [one.start for one in read_trials(rows)] == [7, 8]


def test_rows_are_followed_through_a_partial_line_and_a_replaced_file(tmp_path):
    path, replacement = tmp_path / "seeds.jsonl", tmp_path / "sorted.jsonl"
    path.write_bytes(b'{"seed": 1}\n{"se')
    rows = follow_rows(path, Mock(poll=Mock(side_effect=[None, None, 0])))
    assert next(rows) == {"seed": 1}
    path.write_bytes(b'{"seed": 1}\n{"seed": 2}\n')
    assert next(rows) == {"seed": 2}
    replacement.write_bytes(b'{"seed": 1, "new_states": 40}\n{"seed": 3}\n')
    replacement.replace(path)
    assert [row["seed"] for row in rows] == [1, 3]


@pytest.mark.slow
def test_broken_class_is_found_in_the_seed_in_which_a_campaign_fails():
    pytest.importorskip("resource")
    case = CASES["NoConfirmation"]
    [seed] = sb.campaign(case.search, range(11, 111), stop_after=1, **case.settings).failing_seeds
    found = fuzz_broken(case, 11, limit_s=120)
    assert (found.verdict, found.seeds) == ("violated", seed - 10)


@pytest.mark.slow
def test_campaign_that_reaches_its_limit_is_a_miss_but_one_that_cannot_start_is_not():
    pytest.importorskip("resource")
    assert fuzz_broken(CASES["CasPaxos"], 1, limit_s=1).verdict == "missed"
    with pytest.raises(RuntimeError, match="no_such_module"):
        fuzz_broken(Case("no_such_module:Server", "scratch", "safety", {}), 1, limit_s=120)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("broken", "correct"),
    [("CommitsEarlierTerms", "TextbookRaft"), ("AcceptsLateStartView", "Viewstamped")],
)
def test_deep_bug_loses_a_write_in_a_scenario_that_its_parent_passes(broken, correct):
    aimed = CASES[broken].aimed
    assert aimed is not None
    assert sb.run(dict(aimed), trace=False).verdict.verdict == "violated"
    assert sb.run({**aimed, "protocol": CASES[correct].path}, trace=False).passed
