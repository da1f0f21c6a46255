"""The short report of a campaign."""

import json
from pathlib import Path

import pytest

import splitbrain as sb
from splitbrain.report.campaign_brief import brief_report

STORED = sorted((Path(__file__).parents[1] / "compat").glob("*/stored/campaigns/*/summary.json"))


def text_of(summary):
    return " ".join(" ".join(brief_report(summary, Path("out"))).split())


@pytest.mark.parametrize("path", STORED, ids=lambda path: f"{path.parts[-5]}-{path.parts[-2]}")
def test_summaries_of_earlier_releases_are_reported(path):
    summary = json.loads(path.read_bytes())
    text = text_of(summary)
    assert text.startswith(summary["scenario"])
    assert all(failure["kind"] in text for failure in summary["failures"])


def test_warnings_and_a_doubt_about_the_whole_campaign_are_shown():
    summary = dict(sb.campaign("one-way-partition", seeds=1).summary)
    summary["warnings"] = [{"message": "the clock was read", "count": 1, "seed": 1}]
    summary |= {"verdict": "unknown", "why": "no fault took effect in any run"}
    text = text_of(summary)
    assert "the clock was read" in text and summary["why"] in text
    assert "may have been missed" not in text


def test_checked_row_counts_in_the_unit_of_its_rule():
    summary = dict(sb.campaign("two-phase-commit", seeds=1).summary)
    summary["evaluated"] = {"atomic-commit": {"decisions": 1234}}
    assert "checked 1,234 decided transactions" in text_of(summary)
    summary["evaluated"] = {"always[bank:balanced]": {"always[bank:balanced]": 7}}
    assert "checked 7 instances of always[balanced]" in text_of(summary)


def test_coverage_gaps_are_listed_only_after_a_pass():
    passing = dict(sb.campaign("one-way-partition", seeds=1).summary)
    failing = dict(sb.campaign("raft-figure-8", mistake="commits-old-terms", seeds=1).summary)
    for summary in (passing, failing):
        summary["coverage"] = {**summary["coverage"], "faults_never_bit": ["disk:torn"]}
    assert "disk:torn" in text_of(passing) and "disk:torn" not in text_of(failing)
    assert "run raft-figure-8 --mistake commits-old-terms --seed 1" in text_of(failing)


def test_a_kind_of_fault_that_took_effect_is_not_called_untried():
    summary = dict(sb.campaign("one-way-partition", seeds=1).summary)
    lacking = {"clock-drift": ["max_drift"], "slow-disk": ["max_fsync"]}
    summary["auto_nemesis"] = {"not_tried": lacking}
    assert "not tried: drift and disk faults" in text_of(summary)
    summary["coverage"] = {**summary["coverage"], "faults": {"clock_drift": {"bit": 1}}}
    assert "not tried: disk faults; add assumptions max_fsync" in text_of(summary)
