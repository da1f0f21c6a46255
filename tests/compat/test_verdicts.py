"""A user's scenario keeps its verdicts, unless the changelog says why one of them was wrong.

The scenarios are the starters of each release since 0.6, and edits of them. Like a user's file,
they name no release.
"""

from __future__ import annotations

import pytest

from tests.compat.support import HERE, RELEASES, VERSIONS, read_json, since
from tests.compat.tools.verdicts import edited_starter, run_quietly, verdicts_of

pytestmark = pytest.mark.moderate


FIRST = "6e3e0986"
RECORDED = {
    release: read_json(HERE / release / "verdicts.json")
    for release in RELEASES[RELEASES.index(FIRST) :]
}

CORRECTED: dict[tuple[str, str], tuple[dict[str, str], str]] = {}
"""By starter and edit: the verdicts now, and the changelog's words on why the old were wrong."""


def expected_verdicts(release, protocol, edit, corrected=CORRECTED):
    if (protocol, edit) not in corrected:
        return RECORDED[release][protocol][edit]["verdicts"]
    verdicts, reason = corrected[protocol, edit]
    changelog = (HERE.parents[1] / "CHANGELOG.md").read_text(encoding="utf-8")
    later_entries = " ".join(changelog.partition(f"## [{VERSIONS[release]}.0]")[0].split())
    assert reason.strip() and reason in later_entries, f"the changelog does not say: {reason}"
    return verdicts


def changed_verdicts(release, protocol):
    changed = {}
    for edit, recorded in RECORDED[release][protocol].items():
        scenario = edited_starter(release, protocol, recorded["changes"])
        verdicts = verdicts_of(run_quietly(scenario))
        expected = expected_verdicts(release, protocol, edit)
        if verdicts != expected:
            changed[edit] = {"expected": expected, "now": verdicts}
    return changed


@pytest.mark.slow
@since(FIRST)
@pytest.mark.parametrize("protocol", RECORDED[FIRST])
def test_starters_and_their_edits_keep_their_verdicts(release, protocol):
    assert changed_verdicts(release, protocol) == {}


def test_the_recorded_runs_have_every_verdict():
    starters = RECORDED[FIRST].values()
    runs = [one["verdicts"]["(run)"] for edits in starters for one in edits.values()]
    assert len(runs) >= 100
    assert set(runs) == {"ok", "violated", "unknown"}


def test_a_correction_needs_its_reason_in_the_changelog():
    corrected = {("raft", "unedited"): ({"(run)": "unknown"}, "A system must serve again")}
    with pytest.raises(AssertionError, match="the changelog does not say"):
        expected_verdicts(FIRST, "raft", "unedited", corrected)  # words from 0.6's own entry
