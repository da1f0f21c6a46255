"""The logic of the comparative benchmarks. No test here asserts on a measured time."""

import json
import subprocess
import sys
from itertools import count, pairwise

import pytest
from click.testing import CliRunner

from benchmarks._paired import Comparison, Sample, alternate
from benchmarks.compare import __main__ as compare
from benchmarks.compare import cases, trees
from benchmarks.peers import __main__ as peers
from benchmarks.peers.raft_faults import WRITES_MS, fault_plan, library_raft

pytestmark = pytest.mark.moderate


def against_one_second(*times: float) -> Comparison:
    return Comparison([Sample(1, 1, {})] * len(times), [Sample(t, t, {}) for t in times])


@pytest.mark.parametrize(
    ("times", "expected"),
    [
        ((1.2, 1.3, 1.05), "SLOWER"),
        ((1.2, 1.3, 0.95), "noisy"),
        ((1.05, 1.05, 3), "same"),
        ((0.8, 0.7, 0.95), "faster"),
        ((0.8, 0.7, 1.05), "noisy"),
        ((2, 2), "too few rounds"),
    ],
)
def test_a_change_must_exceed_the_threshold_and_the_spread(times, expected):
    assert compare.verdict(against_one_second(*times), 0.1) == expected


def test_doing_less_work_is_not_a_speedup():
    sides = ([Sample(n, n, {"messages": n})] * 3 for n in (200, 100))
    assert compare.verdict(Comparison(*sides), 0.1) == "unequal work"


def test_the_sides_take_turns_to_go_first():
    samples = (Sample(n, n, {}) for n in count(1))
    result = alternate(samples.__next__, samples.__next__, 3)
    assert [sample.cpu_s for sample in result.baseline] == [1, 4, 5]


def test_unequal_work_is_shown_for_both_sides():
    sides = ([Sample(1, 1, {"events": 1200, "files": files})] for files in (9, 4))
    assert Comparison(*sides).work() == "1,200 events, 9 / 4 files"


@pytest.mark.parametrize(
    ("seconds", "error", "status"),
    [(1, None, 0), (2, None, 1), (1, trees.BenchmarkError, 2), (1, KeyboardInterrupt, 130)],
)
def test_finished_cases_are_printed_with_every_exit_status(monkeypatch, seconds, error, status):
    def measured(*_):
        yield "demo", against_one_second(*[seconds] * 3)
        if error:
            raise error

    monkeypatch.setattr(compare, "resolve", str)
    monkeypatch.setattr(compare, "_compare", measured)
    result = CliRunner().invoke(compare.main, ["main", "--json"])
    assert result.exit_code == status
    assert json.loads(result.stdout)["cases"]["demo"]["cpu_speedup"]["median"] == 1 / seconds


def test_a_case_refuses_to_measure_the_installed_package(tmp_path):
    command = [sys.executable, "-P", cases.__file__, tmp_path, "version"]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode == 1
    assert f"in {tmp_path}, but it was imported from" in done.stderr


@pytest.mark.slow
@pytest.mark.parametrize(("case", "unit"), [("start-up", "events"), ("hunt-swim", "messages")])
def test_a_case_counts_its_work(case, unit):
    pytest.importorskip("resource")
    assert trees.measure(trees.ROOT, case, trees.ROOT).work[unit] > 0


def test_the_common_fault_plan_has_three_partitions_and_lets_every_write_commit():
    plan = fault_plan(1)
    assert [fault.kind for fault in plan].count("partition") == 3
    assert all(a.end_ms < b.start_ms for a, b in pairwise(plan))
    assert library_raft(1)["writes"] == len(WRITES_MS)


@pytest.mark.parametrize(
    ("folder", "status", "text"), [("", 0, "Skipped simloop-raft"), ("nowhere", 2, "got 'nowhere'")]
)
def test_simloop_raft_needs_a_checkout(folder, status, text):
    result = CliRunner().invoke(peers.main, ["simloop-raft"], env={"SIMLOOP_RAFT": folder})
    assert result.exit_code == status
    assert text in result.output
