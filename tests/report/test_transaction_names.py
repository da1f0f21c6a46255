"""A transaction has one name in a run's verdict, timeline and explanation."""

import pytest

import splitbrain as sb
from splitbrain.report.explanation.explainer import explain
from splitbrain.report.run_timeline import timeline
from splitbrain.scenarios.loader import from_value

pytestmark = pytest.mark.moderate


WRITE = {"node": "n1", "invoke": "Transact", "with": {"write": {"n2/x": 1, "n3/y": 1}}}
READ = {"node": "n1", "invoke": "Transact", "with": {"read": ["n2/x", "n3/y"]}}
CLUSTER = {"protocol": "2pc", "nodes": 3, "link": "10ms", "duration": "4s"}


def test_verdict_counts_a_transaction_that_never_began_as_the_timeline_does():
    scenario = {
        **CLUSTER,
        "mistake": "aborts-in-doubt",
        "workload": [{"at": "100ms", **WRITE}, {"at": "500ms", **WRITE}],
        # n1 is down for the first transaction, and its decision on the second does not reach n3.
        "faults": [
            {"at": "50ms", "for": "100ms", "crash": "n1"},
            {"at": "525ms", "partition": [["n3"]]},
        ],
        "checks": ["atomic-commit"],
    }
    run = sb.run(from_value(scenario))
    lines = [entry.text for entry in timeline(run).entries]
    assert "T1 does not begin: n1 is down" in lines
    assert any(line.startswith("T2 commits") for line in lines)
    assert run.verdict.why.endswith("(transaction T2)")
    explanation = explain(run)
    assert "(transaction T2)" in explanation.happened
    assert "In messages and state, T2 has the id [n1, 2, 1]" in explanation.notes


def test_wrong_read_is_blamed_on_its_transaction():
    scenario = {
        **CLUSTER,
        "mistake": "vote-not-forced",
        "workload": [{"at": "100ms", **WRITE}, {"at": "2s", **READ}],
        "faults": [{"at": "115ms", "for": "1ms", "crash": "n3"}],
        "checks": ["atomic-transactions"],
    }
    happened = explain(sb.run(from_value(scenario))).happened
    assert happened.startswith("n1's transaction T2 returned n2/x=1, n3/y=None; expected")
