"""Each front end reports a property that cannot fail, under its verdict."""

import pytest

import splitbrain as sb
from splitbrain.report import run_summary
from splitbrain.report.run_brief import brief_report
from splitbrain.search.campaign.tally import Tally, evidence_fields

pytest_plugins = ["pytester"]


def node_among_pairs(state):
    return all(node not in p.suspected for p in state.processes for node in state.nodes)


def dead_are_suspected(state):
    dead = [node for node, p in state.items() if p is None]
    return all(("heartbeat", node) in p.suspected for p in state.processes for node in dead)


def run_with(predicate, seed=1):
    faults, checks = [{"at": "1s", "crash": "n1"}], [{"always": {"that": predicate}}]
    raw = {"protocol": "heartbeat", "nodes": 3, "faults": faults, "checks": checks}
    return sb.run(raw | {"duration": "8s"}, seed)


def summary_of(predicate):
    rows = ({"seed": seed, **evidence_fields(run_with(predicate, seed))} for seed in (1, 2))
    return Tally(rows).to_json()


def test_a_run_holds_and_names_the_comparison_under_its_verdict():
    run = run_with(node_among_pairs)
    assert run.passed and run.to_json()["notes"] == run.notes
    for report in (brief_report(run), run_summary.report(run, "runs")):
        _, _, below = "\n".join(report).partition("HOLDS")
        words = " ".join(below.partition("\n")[2].split())
        assert words.startswith("note: ") and "py:14: `node not in p.suspected`" in words
        assert "str with tuple" in words


def test_several_runs_are_inconclusive():
    summary = summary_of(node_among_pairs)
    assert summary["verdict"] == "unknown" and "cannot fail" in summary["why"]


def test_a_test_that_never_ran_is_one_note_of_several_runs_and_none_of_a_single_run():
    summary = summary_of(dead_are_suspected)
    assert summary["verdict"] == "ok" and len(summary["notes"]) == 1
    assert run_with(dead_are_suspected).notes == []


TESTS = """
import pytest
from hypothesis import given, settings, strategies as st
from splitbrain.testing import check

def vacuous(state):
    return all(node not in p.suspected for p in state.processes for node in state.nodes)

def unreached(state):
    return all(p.suspected for p in state.processes if p is None)

def scenario(*checks):
    faults = [{"at": "1s", "crash": "n1"}]
    return dict(protocol="heartbeat", nodes=3, duration="8s", faults=faults, checks=list(checks))

DETECTS = {"strong-completeness": {"bound": "6s"}}

@settings(max_examples=2, database=None)
@given(st.integers(0, 5))
def test_vacuous(seed):
    check(scenario({"always": {"that": vacuous}}, DETECTS), seed)

def test_unreached():
    check(scenario({"always": {"that": unreached}}, DETECTS))

@pytest.mark.splitbrain(seeds=2)
def test_marked(simulate):
    simulate(scenario({"always": {"that": vacuous}}))
"""


@pytest.mark.slow
def test_pytest_fails_a_vacuous_test_and_notes_the_rest(pytester):
    pytester.makepyfile(test_mine=TESTS)
    result = pytester.runpytest_subprocess("-W", "error::UserWarning")
    result.assert_outcomes(passed=2, failed=2)
    result.stdout.fnmatch_lines_random(
        [
            "splitbrain: *test_vacuous: *cannot fail: test_mine.py:6: *str with tuple",
            "splitbrain: *test_marked: *cannot fail: *",
            "splitbrain: *test_unreached: test_mine.py:9: `p.suspected` was never evaluated*",
            "splitbrain: *test_unreached passed with these deadlines: strong-completeness 6s",
        ]
    )
