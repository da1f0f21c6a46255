"""An unedited copy of a bundled protocol behaves like the original."""

from __future__ import annotations

import re
import sys
from dataclasses import replace

import pytest

from splitbrain.classroom.lessons.scene import Scene
from splitbrain.classroom.site.browser_backend import load_user_scenario
from splitbrain.classroom.site.build import items
from splitbrain.classroom.site.opening import SCENARIO
from splitbrain.classroom.site.protocol_source import editable_copy
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.runner import run_scenario
from splitbrain.sim.validation import FieldError

pytestmark = pytest.mark.moderate


@pytest.fixture(autouse=True)
def import_path(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "path", [*sys.path])


def outcome(scenario: Scenario) -> object:
    short = replace(scenario, metrics=(), duration_us=min(scenario.duration_us, 2_000_000))
    run = run_scenario(short, 1)
    return [result.verdict for _, result in run.checks], Scene(run).events


def copy_matches(text: str) -> bool:
    original = load_user_scenario(text)
    copy = load_user_scenario(*editable_copy(original, text))
    assert all(name.startswith("modified:") for name in copy.kinds.protocols)
    return outcome(copy) == outcome(original)


@pytest.mark.slow
def test_copy_of_raft_gives_the_same_events() -> None:
    assert copy_matches(SCENARIO)


@pytest.mark.slow
def test_copy_is_recognized_by_the_checks_of_the_original() -> None:
    """Some checks select nodes with isinstance, and would hold vacuously."""
    original = load_user_scenario(SCENARIO)
    (copy,) = load_user_scenario(*editable_copy(original, SCENARIO)).kinds.classes
    assert issubclass(copy, *original.kinds.classes)


@pytest.mark.slow
def test_edited_handler_replaces_the_original() -> None:
    text, source = editable_copy(load_user_scenario(SCENARIO), SCENARIO)
    silent = re.sub(
        r"(@on\(RequestVote\)\n.*?-> None:\n)", r"\1        return\n", source, flags=re.S
    )
    assert "BecameLeader" in str(outcome(load_user_scenario(text, source)))
    assert "BecameLeader" not in str(outcome(load_user_scenario(text, silent)))


def test_scenario_with_a_seeded_bug_is_refused() -> None:
    with pytest.raises(FieldError, match="delete the mistake line"):
        copy_matches(f"{SCENARIO}mistake: wins-by-half\n")


@pytest.mark.slow
@pytest.mark.long
def test_copy_of_every_protocol_gives_the_same_events() -> None:
    texts = {
        item["topic"]: item["scenario"]
        for item in items()
        if "scenario" in item and "\nmistake:" not in item["scenario"]
    }
    assert [topic for topic, text in texts.items() if not copy_matches(text)] == []
