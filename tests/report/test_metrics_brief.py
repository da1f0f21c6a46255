"""The short form of a run's metrics."""

import pytest

import splitbrain as sb
from splitbrain.report.metrics_brief import brief_metric_lines, describe_transactions
from splitbrain.scenarios.checks.measurement.metrics import _BUNDLED

pytestmark = pytest.mark.moderate


HEARTBEAT = {
    "name": "brief",
    "protocol": "heartbeat",
    "parameters": {"detectors": {"quick": {"use": "fixed", "timeout": "3s"}}},
    "nodes": 3,
    "metrics": ["qos"],
    "duration": "30s",
}


def lines_of(raw):
    return list(brief_metric_lines(sb.run(raw).to_json()))


def test_unfinished_mistakes_and_missed_crashes_stay_visible():
    # n1 and n2 suspect each other until the end. n1 has long suspected n3; n2 has no time to.
    faults = [{"at": "10s", "partition": [["n1"]]}, {"at": "29500ms", "crash": "n3"}]
    header, row = lines_of({**HEARTBEAT, "faults": faults})
    assert header.startswith("detector  ")
    assert row.startswith("quick") and "1 missed" in row and "≥" in row and "4 unfinished" in row


def test_the_detector_table_gives_the_seeds_and_the_range():
    faults = [{"at": "10s", "crash": "n3"}]
    raw = {**HEARTBEAT, "faults": faults, "metrics": ["qos-over-seeds"], "seeds": [1, 2, 3]}
    header, row = lines_of(raw)
    assert "3 seeds" in header
    assert "s to " in row and "missed" not in row


def test_a_doubt_that_never_ends_is_no_upper_bound():
    raw = {
        "name": "brief",
        "protocol": "two-phase-commit",
        "parameters": {"shards": ["n2"]},
        "nodes": 2,
        "link": {"latency": "10ms"},
        "workload": [
            {"at": "1s", "node": "n1", "invoke": "Transact", "with": {"write": {"n2/x": 1}}}
        ],
        "metrics": ["in-doubt"],
        "duration": "3010ms",
    }
    assert lines_of(raw) == ["transactions: 1 committed; in doubt for at most 20ms"]
    blocked = lines_of({**raw, "faults": [{"at": "1015ms", "crash": "n1"}]})
    assert blocked == ["transactions: 1 undecided; 1 participant still in doubt, the longest ≥ 2s"]


@pytest.mark.parametrize("family", _BUNDLED)
def test_every_family_says_something_about_a_run_that_does_not_suit_it(family):
    lines = lines_of({**HEARTBEAT, "metrics": [family], "duration": "2s"})
    assert lines and not lines[0].startswith(" ")
    assert all(0 < len(line) <= 100 and "None" not in line for line in lines)


def test_a_users_family_gets_two_safe_lines_at_most():
    found = {"wait_us": 2_500_000, "name": "a\nb\x1b[2J", "many": list(range(99))}
    line, rest = brief_metric_lines({"metrics": {"mine:queue": found}})
    assert line.startswith("mine:queue: wait 2.50s, name a b\\x1b[2J, many 0, 1")
    assert len(line) <= 100 and len(rest) <= 100 and rest.endswith(", …")


def test_a_skipped_metric_says_why():
    result = {"metrics": {"gossip": {}}, "skipped_metrics": {"gossip": "Learned(rumor)"}}
    assert [*brief_metric_lines(result)] == ["gossip: not measured; expected Learned(rumor)"]


def test_split_transaction_is_not_counted_as_committed():
    run = sb.run("two-phase-partition", mistake="aborts-in-doubt")
    text = describe_transactions(run.metrics["in-doubt"])
    assert text.startswith("transactions: 2 committed, 1 split;")
