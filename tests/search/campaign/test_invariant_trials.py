"""Which invariants and runs get a trial on corrupted states."""

import os
import threading
from importlib.resources import files

import pytest

import splitbrain as sb
from splitbrain.search.campaign import invariant_trials
from splitbrain.search.campaign.invariant_trials import MIN_RUNS, InvariantTrials

pytestmark = [
    pytest.mark.moderate,
    pytest.mark.skipif(not hasattr(os, "fork"), reason="trials need fork"),
]


def trials_of(scenario):
    trials = InvariantTrials()
    for seed in range(1, MIN_RUNS + 1):
        trials.add(scenario, seed)
    return trials


@pytest.mark.slow
def test_no_bundled_predicate_gets_a_trial(monkeypatch):
    monkeypatch.setattr(invariant_trials, "call_in_child", lambda *_: ["a note"])
    folders = [files("splitbrain.scenarios") / name for name in ("library", "hunts", "lessons")]
    paths = [path for folder in folders for path in folder.iterdir() if path.suffix == ".yaml"]
    with_predicates = [path for path in paths if b"that:" in path.read_bytes()]
    assert with_predicates
    assert [path.name for path in with_predicates if trials_of(sb.load(path)).notes()] == []


def no_suspicion_of_a_stranger(state):
    return all(("heartbeat", "n0") not in p.suspected for p in state.processes)


def fails(state):
    return not state.processes


def test_there_is_no_note_once_a_run_has_had_a_violation(monkeypatch):
    def scenario_with(predicate):
        checks = [{"always": {"that": predicate}}]
        return sb.load({"protocol": "heartbeat", "nodes": 2, "duration": "2s", "checks": checks})

    monkeypatch.setattr(threading, "active_count", lambda: 1)  # an earlier test may have left one
    trials = trials_of(scenario_with(no_suspicion_of_a_stranger))
    assert trials.notes()
    trials.add_run(sb.run(scenario_with(fails)))
    assert trials.notes() == []
