"""A cluster that is large only because of a node's name is announced, or refused at that name."""

from pathlib import Path

import pytest

from splitbrain._runtime.slow_run_notice import slow_run_notice
from splitbrain.cli.progress import progress

pytestmark = pytest.mark.moderate

SCENARIO = "protocol: gossip\nduration: 2s\nfaults:\n  - {at: 1s, crash: %s}\nchecks: auto\n"


@pytest.mark.parametrize(
    ("node", "options", "is_announced"),
    [("n60", [], True), ("n7", [], False), ("n60", ["--set", "nodes=60"], False)],
)
def test_large_cluster_is_announced_only_if_a_name_implies_it(
    splitbrain, node, options, is_announced
):
    Path("far.yaml").write_text(SCENARIO % node)
    done = splitbrain("run", "far.yaml", "--no-trace", *options)
    assert ("nodes, because it names" in done.stderr) == is_announced


@pytest.mark.parametrize(("vary", "is_announced"), [("latency=1ms", True), ("nodes=60", False)])
def test_sweep_announces_an_implied_size_unless_it_varies_it(splitbrain, vary, is_announced):
    Path("far.yaml").write_text(SCENARIO % "n60")
    done = splitbrain("sweep", "far.yaml", "--vary", vary, "--seeds", "1", "--workers=1")
    assert ("nodes, because it names" in done.stderr) == is_announced
    assert "verdicts" in done.stdout


def test_error_about_the_size_points_at_the_name(splitbrain):
    Path("far.yaml").write_text(SCENARIO % "n200000")
    done = splitbrain("validate", "far.yaml")
    assert "far.yaml:4:21: faults[0].crash: given 'n200000'" in done.stderr


def test_watchdog_can_describe_a_run_before_its_first_progress_report():
    with progress("slow seed 1", quiet=False) as report:
        (describe,) = slow_run_notice.runs
        assert describe(True).startswith("slow seed 1: 0% after")
        report(3, 100)
        assert describe(True).startswith("slow seed 1: 3% after")
    assert slow_run_notice.runs == []
