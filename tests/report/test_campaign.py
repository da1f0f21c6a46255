"""Tests for the text report of a campaign."""

from __future__ import annotations

from pathlib import Path

import click
import pytest

from splitbrain._runtime import shell
from splitbrain.report.campaign import report
from splitbrain.search.campaign.campaign import Campaign
from tests.search.campaign.conftest import FIRST_BAD, campaign, run, tiny

pytestmark = pytest.mark.moderate


__all__ = ["campaign", "tiny"]  # fixtures


def test_report_lists_failures_and_coverage_gaps(campaign: Campaign, folder: Path) -> None:
    summary = run(campaign, folder / "out", range(FIRST_BAD - 2, FIRST_BAD + 1))[2]
    lines = [click.unstyle(line) for line in report(summary, folder / "out")]
    assert f"seeds {FIRST_BAD - 2}..{FIRST_BAD}: 2 ok, 1 violated" in lines
    assert f"converged: 1 seed ({FIRST_BAD})" in lines
    assert any(line.startswith("  repeat: splitbrain run ") for line in lines)
    assert any(line.startswith("faults never drawn: ") for line in lines)
    assert f"folder: {folder / 'out'}" in lines
    assert lines[-1].endswith(shell.join(("splitbrain", "shrink", str(folder / "out"))))


def test_report_of_an_empty_campaign_says_that_no_seed_ran(
    campaign: Campaign, folder: Path
) -> None:
    summary = run(campaign, folder / "out", [])[2]
    assert next(report(summary, folder)) == "tiny: no seed was run"
