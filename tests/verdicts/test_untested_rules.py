"""One run may hold without testing a required rule, but a campaign, a test or a stage may not."""

from itertools import product
from xml.etree import ElementTree

import pytest

import splitbrain as sb
from splitbrain._runtime.rule_coverage import RuleCoverage
from splitbrain.classroom.grading.assignment import Spec, Stage
from splitbrain.classroom.grading.stages import run_stage
from splitbrain.report.run_brief import brief_report
from splitbrain.scenarios.checks.registry import CHECKS
from splitbrain.scenarios.reading.yaml import yaml_text
from splitbrain.testing import check_regression
from tests.testing.pytest_process import run_pytest

MODULE = "tests.verdicts.degenerate"
CRASH = [{"at": "50ms", "crash": "n3"}]


def case(check="eventually-perfect", protocol="NeverSuspects", **more):
    return {
        "name": "trusting",
        "title": "A detector that never suspects",
        "protocol": f"{MODULE}:{protocol}",
        "nodes": 3,
        "duration": "300ms",
        "checks": [{check: {"bound": "100ms"}}],
        **more,
    }


@pytest.mark.parametrize(("premise", "first", "second"), [*product((0, 1), repeat=3)])
def test_check_needs_its_premises_and_any_one_standalone_rule(premise, first, second):
    rules = {
        sb.Obligation("activity", "steps", "nothing happened"): premise,
        sb.Obligation("first", "cases", "no first case", standalone=True): first,
        sb.Obligation("second", "cases", "no second case", standalone=True): second,
    }
    evidence = sb.Evidence(*rules)
    for rule, instances in rules.items():
        evidence.count(rule, instances)
    assert evidence.verdict() == ("ok" if premise and (first or second) else "unknown")
    assert evidence.undecided([*rules][1], "still owed") == "unknown"


def test_only_audited_checks_can_hold_without_a_required_rule():
    """The required rules of the others are premises, such as that some write was read back."""
    assert {
        name
        for name, check in CHECKS.items()
        if sum(rule.standalone for rule in check.obligations) > 1
    } == {"eventually-perfect", "timely-detection", "atomic-commit", "raft-logs"}


@pytest.mark.moderate
@pytest.mark.parametrize(
    ("check", "rule"),
    [("eventually-perfect", "strong-completeness"), ("timely-detection", "detection-time")],
)
def test_run_holds_and_lists_the_rule_but_its_campaign_is_inconclusive(check, rule):
    run = sb.run(case(check))
    assert run.passed and run.to_json()["checks"][0]["not_tested"] == [rule]
    report = "\n".join(brief_report(run)).replace("-", " ")
    assert f"not tested: {rule.replace('-', ' ')}" in report
    campaign = sb.campaign(case(check), seeds=3)
    assert campaign.verdict.rule == "rules-tested" and campaign.summary["verdict"] == "unknown"
    assert sb.campaign(case(check, faults=CRASH), seeds=1).verdict == "violated"


@pytest.mark.moderate
def test_adding_a_crash_as_advised_cures_the_campaign():
    assert "add a crash" in sb.campaign(case(protocol="Pinging"), seeds=2).verdict.why
    assert sb.campaign(case(protocol="Pinging", faults=CRASH), seeds=2).passed


@pytest.mark.moderate
def test_sweep_needs_one_run_that_tests_the_rule():
    raw = case(protocol="Pinging")
    assert sb.sweep(raw, {"nodes": [2, 3]}, seeds=1).verdict == "unknown"
    assert sb.sweep(raw, {"faults": [[], CRASH]}, seeds=1).passed


def test_second_entry_of_a_check_does_not_vouch_for_the_first():
    rules, gap = RuleCoverage(), {"check": "c", "rule": "r", "why": "no case"}
    rules.add({"evaluated": {"c": {"r": 2}}, "untested": [gap]})
    assert rules.gap
    rules.add({"evaluated": {"c": {"r": 2}}})  # as in the rows of earlier releases
    assert not rules.gap


@pytest.mark.parametrize(
    ("scenarios", "status"),
    [
        ([case()], "failed"),
        ([case(protocol="Pinging", faults=one) for one in ([], CRASH)], "passed"),
    ],
)
def test_stage_needs_one_run_that_tests_the_rule(scenarios, status):
    stage = Stage("all", "All", 1, scenarios)
    spec = Spec(name="fd", title="Detector", protocol=scenarios[0]["protocol"], stages=[stage])
    *_, last = run_stage(spec, stage)
    assert last.status == status


@pytest.mark.slow
def test_fixed_counts_only_seeds_that_test_the_rule_which_failed():
    sometimes = case(draw={"faults": [[], CRASH]})
    before = sb.campaign(sometimes, seeds=20)
    result = sb.fixed(before, protocol=f"{MODULE}:Pinging")
    assert result.passed and result.inconclusive > 0
    assert result.seeds - result.inconclusive >= result.needed


@pytest.mark.slow
def test_detector_that_never_suspects_is_no_fix_for_false_suspicions():
    before = sb.campaign(case(protocol="Pinging", link={"loss": "90%"}), seeds=5)
    result = sb.fixed(before, protocol=f"{MODULE}:NeverSuspects")
    assert result.verdict == "unknown" and "strong completeness" in result.verdict.why


def test_regression_test_warns_of_an_untested_rule():
    with pytest.warns(UserWarning, match="did not test strong-completeness"):
        check_regression(yaml_text(case()), 1)


USER = f"""
import pytest
from hypothesis import Phase, given, settings, strategies as st
from splitbrain.testing import check

FEW = settings(max_examples=4, deadline=None, database=None, phases=[Phase.generate])
TRUSTING = {case()!r}
CALM, CRASHING = {case(protocol="Pinging")!r}, {case(protocol="Pinging", faults=CRASH)!r}

@pytest.mark.splitbrain(seeds=3)
def test_fails_with_seeds(simulate):
    simulate(TRUSTING)

def test_fails_with_one_seed(simulate):
    simulate(TRUSTING, seed=7)

@pytest.mark.splitbrain(seeds=3)
def test_fails_although_a_seed_is_skipped(simulate, splitbrain_seed):
    if splitbrain_seed == 2:
        pytest.skip()
    simulate(TRUSTING)

@pytest.mark.splitbrain(seeds=3)
def test_passes_if_one_seed_crashes(simulate, splitbrain_seed):
    simulate(CRASHING if splitbrain_seed == 1 else CALM)

def test_passes_with_its_own_assertions(simulate):
    simulate(TRUSTING, must_pass=False)

@FEW
@given(st.integers(1, 9))
def test_fails_under_hypothesis(seed):
    check(TRUSTING, seed)

@FEW
@given(st.integers(1, 9))
def test_fails_although_it_asserts_a_pass(seed):
    assert check(TRUSTING, seed).passed

@FEW
@given(st.sampled_from([CALM, CRASHING]))
def test_passes_if_one_example_crashes(scenario):
    check(scenario)
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    "options", [(), pytest.param(("-n", "2"), marks=pytest.mark.long)], ids=["one process", "xdist"]
)
def test_pytest_and_hypothesis_need_one_run_that_tests_the_rule(tmp_path, options):
    (tmp_path / "test_user.py").write_text(USER)
    done = run_pytest(tmp_path, "--junitxml=report.xml", *options)
    cases = ElementTree.parse(tmp_path / "report.xml").iter("testcase")
    outcomes = [(one.get("name").partition("[")[0], one.find("failure")) for one in cases]
    failed = {name: failure.text for name, failure in outcomes if failure is not None}
    assert len(outcomes) == 14, done.stdout
    assert failed.keys() == {name for name, _ in outcomes if "fails" in name}, done.stdout
    assert all("strong completeness" in text for text in failed.values())
    assert done.returncode == 1
