"""Renaming a store's fields loses no bug, or the pass says what the search did not find."""

import re
from importlib import invalidate_caches

import pytest
import yaml

import splitbrain as sb
from splitbrain.scenarios.nemesis_auto.generator import auto_settings
from tests.laws.renamed_stores import RAFT, RAFT_BUGS, SCRATCH, write_store

NAMINGS = {
    "state": {"role": "state", "chosen": "decisions"},
    "camel case": {
        "role": "currentRole",
        "current_term": "currentTerm",
        "voted_for": "votedFor",
        "commit_index": "commitLength",
        "last_applied": "lastApplied",
        "match_index": "ackedLength",
    },
    "primary": {'"leader"': '"primary"', '"follower"': '"backup"'},
    "unlisted spellings": {"current_term": "currTerm", "voted_for": "vote", "chosen": "learned"},
    "unknown roles": {"role": "mode", '"leader"': '"boss"', '"follower"': '"worker"'},
}
LINE = re.compile("no log was compared|no leader was found|as a safe variant of Raft may")
SEEDS = 60

_CASES = yaml.safe_load((SCRATCH.parent / "scratch_cases.yaml").read_text(encoding="utf-8"))
_STORES = [one for one in _CASES["protocols"] if one["family"] == "replicated key-value store"]
BUGS = {
    **{name: (RAFT, "Server", [edit]) for name, edit in RAFT_BUGS.items()},
    **{
        bug["class"]: (SCRATCH / f"{store['module']}.py", bug["class"], [])
        for store in _STORES
        for bug in store["bugs"]
    },
}


@pytest.fixture
def search(tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(tmp_path)

    def load(bug, names):
        source, cls, edits = BUGS[bug]
        module = write_store(tmp_path, source, names, *edits)
        invalidate_caches()
        return sb.load("fuzz-store", protocol=f"{module}:{cls}")

    return load


def strength(scenario):
    checks = [spec.id for spec in scenario.checks]
    return checks, scenario.time_scale_us, bool(auto_settings(scenario).pilot.leader_role)


@pytest.mark.slow
@pytest.mark.parametrize("bug", ["figure 8", "LeavesGaps"])
def test_renamed_store_keeps_its_checks_time_scale_and_leader_or_says_so(search, bug):
    documented = strength(search(bug, {}))
    for naming, names in NAMINGS.items():
        renamed = search(bug, names)
        if strength(renamed) != documented:
            assert LINE.search(" ".join(sb.run(renamed, 1, trace=False).notes)), naming


def runs_until_violation(scenario, seeds):
    runs = []
    for seed in seeds:
        runs.append(sb.run(scenario, seed, trace=False))
        if runs[-1].verdict.verdict == "violated":
            break
    return runs


@pytest.mark.parametrize(
    "bug",
    [
        pytest.param(bug, marks=pytest.mark.slow if bug == "volatile vote" else pytest.mark.long)
        for bug in BUGS
    ],
)
def test_renaming_loses_no_bug_or_the_pass_says_so(search, bug):
    found = runs_until_violation(search(bug, {}), range(1, SEEDS + 1))[-1]
    if found.verdict.verdict != "violated":
        pytest.skip(f"the documented names do not find it in {SEEDS} seeds either")
    for naming, names in NAMINGS.items():
        renamed = search(bug, names)
        first = sb.run(renamed, found.seed, trace=False)
        if first.verdict.verdict != "violated" and not LINE.search(" ".join(first.notes)):
            # A leader that is known by its acknowledgements gives a seed other events.
            last = runs_until_violation(renamed, range(1, 5 * SEEDS + 1))[-1]
            assert last.verdict.verdict == "violated", naming
