"""A user's scenario keeps its verdicts, unless the changelog says why one of them was wrong.

The scenarios are 0.6's starters, and edits of them. Like a user's file, they name no release.
"""

from __future__ import annotations

import pytest

from tests.compat.support import HERE, read_json
from tests.compat.tools.verdicts import edited_starter, run_quietly, verdicts_of

RELEASE = "6e3e0986"
RECORDED = read_json(HERE / RELEASE / "verdicts.json")

CORRECTED: dict[tuple[str, str], tuple[dict[str, str], str]] = {}
"""By starter and edit: the verdicts now, and the changelog's words on why the old were wrong."""


def expected_verdicts(protocol, edit, corrected=CORRECTED):
    if (protocol, edit) not in corrected:
        return RECORDED[protocol][edit]["verdicts"]
    verdicts, reason = corrected[protocol, edit]
    changelog = (HERE.parents[1] / "CHANGELOG.md").read_text(encoding="utf-8")
    since_0_6 = " ".join(changelog.partition("## [0.6.0]")[0].split())
    assert reason.strip() and reason in since_0_6, f"the changelog does not say: {reason}"
    return verdicts


def changed_verdicts(protocol, edits):
    changed = {}
    for edit in edits:
        scenario = edited_starter(RELEASE, protocol, RECORDED[protocol][edit]["changes"])
        verdicts, expected = verdicts_of(run_quietly(scenario)), expected_verdicts(protocol, edit)
        if verdicts != expected:
            changed[edit] = {"expected": expected, "now": verdicts}
    return changed


@pytest.mark.slow
@pytest.mark.parametrize("protocol", RECORDED)
def test_starters_and_their_edits_keep_their_verdicts(protocol):
    assert changed_verdicts(protocol, RECORDED[protocol]) == {}


def test_the_recorded_runs_have_every_verdict():
    runs = [one["verdicts"]["(run)"] for edits in RECORDED.values() for one in edits.values()]
    assert len(runs) >= 100
    assert set(runs) == {"ok", "violated", "unknown"}


def test_a_correction_needs_its_reason_in_the_changelog():
    corrected = {("raft", "unedited"): ({"(run)": "unknown"}, "A system must serve again")}
    with pytest.raises(AssertionError, match="the changelog does not say"):
        expected_verdicts("raft", "unedited", corrected)  # those words are from 0.6's own entry
