"""A test has the same verdict whether or not its runs are in subtests."""

import json

import pytest

from tests.testing.pytest_process import run_pytest

pytestmark = pytest.mark.slow

CONFTEST = """
import json
from collections import Counter, defaultdict
from contextlib import nullcontext

import pytest

@pytest.fixture(params=["plain", "subtests"])
def block(request, subtests):
    return subtests.test if request.param == "subtests" else nullcontext

def pytest_terminal_summary(terminalreporter):
    outcomes = defaultdict(lambda: defaultdict(Counter))
    for outcome in ("passed", "failed", "skipped"):
        for report in terminalreporter.stats.get(outcome, ()):
            if not isinstance(report, pytest.SubtestReport):
                test, _, ids = report.nodeid.partition("::")[2].partition("[")
                outcomes["subtests" if "subtests" in ids else "plain"][test][outcome] += 1
    with open("outcomes.json", "w") as file:
        json.dump(outcomes, file)
"""

USER = """
import pytest
import splitbrain as sb

CALM = dict(name="calm", title="Calm", protocol="heartbeat", nodes=2, duration="15s",
            checks=["eventually-perfect"])
CRASH = CALM | dict(faults=[{"at": "2s", "crash": "n1"}])

@sb.process
class Quiet:
    value: int = sb.volatile(0)

def active(run, idle=0):
    rule = sb.Obligation("acts", "steps", if_none="nothing happened")
    evidence = sb.Evidence(rule)
    evidence.count(rule, run.seed > idle)
    return evidence

def quiet(idle):
    return dict(name="quiet", title="Quiet", protocol=Quiet, nodes=1, duration="1s",
                nemesis="auto", checks=[{"test_user:active": {"idle": idle}}])

def test_untested_rule(simulate, block):
    with block():
        pass
    simulate(CALM)

@pytest.mark.splitbrain(seeds=2)
def test_rule_tested_by_a_later_run(simulate, block):
    for scenario in CALM, CALM, CRASH:
        with block():
            simulate(scenario)

@pytest.mark.splitbrain(seeds=[1, 2, 4, 5])
def test_one_idle_seed(simulate, block):
    for _ in range(2):
        with block():
            simulate(quiet(1))

@pytest.mark.splitbrain(seeds=[1, 2, 4, 5])
def test_two_idle_seeds(simulate, block):
    with block():
        simulate(quiet(2))

@pytest.mark.splitbrain(seeds=[1, 2, 4, 5])
def test_failure_before_an_idle_run(simulate, block, splitbrain_seed):
    with block():
        assert splitbrain_seed != 1
    with block():
        simulate(quiet(1))
"""


def test_subtests_change_no_verdict(tmp_path):
    (tmp_path / "conftest.py").write_text(CONFTEST)
    (tmp_path / "test_user.py").write_text(USER)
    printed = run_pytest(tmp_path).stdout
    outcomes = json.loads((tmp_path / "outcomes.json").read_text())
    expected = {
        "test_untested_rule": {"failed": 1},
        "test_rule_tested_by_a_later_run": {"passed": 2},
        "test_one_idle_seed": {"passed": 3, "skipped": 1},
        "test_two_idle_seeds": {"passed": 2, "skipped": 1, "failed": 1},
        "test_failure_before_an_idle_run": {"passed": 3, "failed": 1},
    }
    assert outcomes == {"plain": expected, "subtests": expected}, printed
    assert "SUBFAILED(<subtest>) test_user.py::test_rule_tested" not in printed
