"""The logic of the nemesis benchmark. No test here asserts on a measured time."""

import json
from itertools import count

import pytest
from click.testing import CliRunner

from benchmarks import _nemesis_search, nemesis
from benchmarks._nemesis_search import Failure, Result, Search, measure_in_process

pytestmark = pytest.mark.moderate


def result(bug, strategy, *times, false_positives=(), **options):
    failures = [Failure(seed, time, "agreement") for seed, time in enumerate(times, 1)]
    return Result(Search(bug, strategy, **options), 9, failures, list(false_positives))


def cells(text):
    rows = [[cell.strip(" *`") for cell in line.split("|")[1:-1]] for line in text.splitlines()]
    return {row[0]: row[1:] for row in rows if row}


@pytest.fixture
def ticking_clock(monkeypatch):
    """Advance the CPU time by a second at each reading, so that a cap allows only a few seeds."""
    monkeypatch.setattr(_nemesis_search, "process_time", count().__next__)


def test_a_miss_counts_as_infinite_and_the_ratio_omits_bugs_without_a_bundled_scenario():
    auto = [
        result("a", "auto", 1),
        result("b", "auto", 3),
        result("c", "auto", false_positives=[4]),
    ]
    rows = cells(nemesis.report([*auto, result("a", "hand", 0.25), result("b", "hand", 0.75)]))
    assert rows["c"] == ["– (1)", "n/a"]
    assert rows["found within 20 s"] == ["2 of 3", "2 of 2"]
    assert rows["found within 2 s"] == ["1", "2"]
    assert rows["median, s"] == ["3.00", "0.50"]
    assert rows["median / hand"] == ["4.00×", "1.00×"]  # median(1, 3) / median(0.25, 0.75)
    assert rows["false positives"] == ["1", "0"]


def test_counting_reports_the_cpu_time_per_failure():
    rows = cells(nemesis.report([result("a", "auto", 1, 2, 3, 4, cap_s=10, count=True)]))
    assert (rows["a"], rows["median, s per failure"]) == (["4"], ["2.50"])


@pytest.mark.usefixtures("ticking_clock")
def test_a_search_stops_at_the_first_failure_unless_it_counts():
    first = measure_in_process(Search("stops-nothing", "none", first_seed=7))
    assert ([one.seed for one in first.failures], first.seeds) == ([7], 1)
    counted = measure_in_process(Search("stops-nothing", "none", count=True))
    assert len(counted.failures) == counted.seeds > 1
    assert counted.failures[-1].cpu_s <= 20


@pytest.mark.usefixtures("ticking_clock")
def test_a_seed_that_the_correct_protocol_fails_too_is_a_false_positive(monkeypatch):
    broken_ring = {"faults": [{"at": "0s", "for": "1s", "link": "all", "loss": "100%"}]}
    monkeypatch.setitem(_nemesis_search._FAULTS, "naive", broken_ring)
    found = measure_in_process(Search("stops-nothing", "naive"))
    assert not found.failures
    assert len(found.false_positives) == found.seeds > 1


def test_an_interrupted_run_keeps_its_results_and_resumes(monkeypatch, tmp_path):
    measured = []

    def measure(search):
        measured.append(search.strategy)
        if len(measured) == 2:
            raise KeyboardInterrupt
        return result(search.bug, search.strategy, 1.5)

    monkeypatch.setattr(nemesis, "measure", measure)
    log = tmp_path / "results.jsonl"
    arguments = ["reads-at-once", "--json", str(log), "--resume"]
    assert cells(CliRunner().invoke(nemesis.main, arguments).stdout)["reads-at-once"] == ["1.50"]
    assert (
        cells(CliRunner().invoke(nemesis.main, arguments).stdout)["reads-at-once"] == ["1.50"] * 3
    )
    assert measured == ["naive", "auto", "auto", "hand"]
    stored = [json.loads(line)["search"]["strategy"] for line in log.read_text().splitlines()]
    assert stored == ["naive", "auto", "hand"]


@pytest.mark.parametrize(
    ("arguments", "text"),
    [
        (["trusts-its-clock"], "needs a clock fault"),
        (["no-such-bug"], "got 'no-such-bug'"),
        (["--size", "0"], "got 0"),
        (["--resume"], "needs --json"),
        (["begins-anew", "-s", "hand"], "needs a bundled scenario"),
    ],
)
def test_an_impossible_request_is_a_usage_error(arguments, text):
    done = CliRunner().invoke(nemesis.main, arguments)
    assert done.exit_code == 2
    assert text in done.output
