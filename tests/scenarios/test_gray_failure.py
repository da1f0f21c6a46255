"""The incidents in which a node's disk hangs while its heartbeats go on, and their remedies."""

from __future__ import annotations

import json

import pytest

import splitbrain as sb
from splitbrain._api.single_run import save_run
from splitbrain.report.run_timeline import stored_timeline, timeline
from splitbrain.report.run_timeline.record import record_trace

pytestmark = pytest.mark.moderate


SHORT = {"duration": "4s", "checks": ["replicated-log"], "traffic__until": "4s"}


def stalls(entries):
    return [one.text for one in entries.entries if one.kind == "stall"]


def terms(run):
    return [one["term"] for one in run.metrics["elections"]["leaderships"]]


@pytest.mark.slow
def test_hung_leader_is_replaced_only_once_its_keep_alives_end():
    hung = sb.run("robustirc-2022-04-19", trace=False)
    assert [name for name, one in hung.checks if one.verdict == "violated"] == ["progress"]
    assert terms(hung) == [1]
    cured = sb.run("robustirc-2022-04-19", parameters__keep_alive="1s", trace=False)
    assert cured.verdict.verdict == "ok"
    assert len(terms(cured)) == 2


@pytest.mark.parametrize(("keep_alive", "leaders"), [("1s", 1), ("0s", 2)])
def test_keep_alives_spare_an_election_in_a_short_stall(keep_alive, leaders):
    stall = {"at": "2s", "for": "600ms", "disk": "leader", "fault": "slow", "delay": "1h"}
    changes = {**SHORT, "faults": [stall], "parameters__keep_alive": keep_alive}
    run = sb.run("robustirc-2022-04-19", trace=False, **changes)
    assert len(terms(run)) == leaders
    assert len(stalls(timeline(run))) == (leaders == 1)


def test_timeline_does_not_call_writes_stuck_that_end_within_a_heartbeat_interval():
    slow = {"at": "2s", "for": "1s", "disk": "leader", "fault": "slow", "delay": "20ms"}
    run = sb.run("robustirc-2022-04-19", trace=False, faults=[slow], **SHORT)
    assert stalls(timeline(run)) == []


def test_timeline_says_that_the_leaders_writes_are_stuck_also_from_a_stored_run(tmp_path):
    run = sb.run("robustirc-2022-04-19", **SHORT)
    leader = run.metrics["elections"]["leaderships"][0]["node"]
    (text,) = stalls(timeline(run))
    assert text.startswith(f"the writes of {leader} (leader) are stuck, but its heartbeats go on")
    save_run(run, tmp_path / "run", view=False)
    result = json.loads((tmp_path / "run" / "result.json").read_text())
    record = record_trace([*run.cluster.recorder.lines()], run.end_us, result)
    assert stalls(stored_timeline(record, result)) == [text]


def test_detectors_suspect_a_hung_disk_only_if_heartbeats_wait_for_it():
    trusted = sb.run("cockroachdb-disk-stall", trace=False)
    assert "n3 has 201 writes pending, but n1 trusts it (fixed and phi)" in trusted.verdict.why
    cured = sb.run("cockroachdb-disk-stall", parameters__heartbeats_wait=True, trace=False)
    assert cured.verdict.verdict == "ok"
    assert cured.cluster.nodes["n1"].process.suspected == {("fixed", "n3"), ("phi", "n3")}
