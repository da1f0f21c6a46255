"""A name or an option that means something else than a user may expect says so in time."""

from __future__ import annotations

import shlex

import pytest

from splitbrain.scenarios.loader import load
from splitbrain.scenarios.process.core_protocols import STARTER_PROTOCOLS

pytestmark = pytest.mark.moderate


@pytest.fixture
def interrupted_fuzz(splitbrain, monkeypatch):
    """Return a function that gives what ``fuzz`` prints on stderr before its first seed."""

    def interrupt(*args, **kwargs):
        raise KeyboardInterrupt

    monkeypatch.setattr("splitbrain.cli.campaign.run_seeds", interrupt)
    return lambda *words: splitbrain("fuzz", *words, "--workers", 1).stderr


@pytest.mark.parametrize("core", STARTER_PROTOCOLS, ids=lambda core: core.name)
def test_fuzzing_a_demo_names_the_fuzzing_scenario_before_the_first_seed(interrupted_fuzz, core):
    assert f"scenario {core.fuzz} " in interrupted_fuzz(core.short)
    assert load(core.fuzz).raw.keys() & {"nemesis", "draw"}


@pytest.mark.parametrize(
    "words", ["raft --set nemesis=auto", "raft --quiet", "raft --json", "fuzz-raft"]
)
def test_fuzz_is_silent_if_faults_are_generated_or_notes_are_off(interrupted_fuzz, words):
    assert "fixed list of faults" not in interrupted_fuzz(*words.split())


def test_file_with_the_name_of_a_protocol_is_not_taken_for_its_demo(interrupted_fuzz, tiny):
    tiny.rename("raft")
    assert "fuzz-raft" not in interrupted_fuzz("raft")


@pytest.mark.parametrize("command", ["run --no-trace --set workload=[]", "show"])
def test_two_phase_commit_keeps_its_scenario_and_names_the_demo(splitbrain, command):
    result = splitbrain(*command.split(), "two-phase-commit")
    assert "give 2pc" in result.stderr.splitlines()[0]
    assert result.stdout.startswith("two-phase-commit")  # the demo is demo-two-phase-commit


@pytest.mark.parametrize("words", ["2pc", "raft", "two-phase-commit --json"])
def test_unambiguous_name_or_json_gets_no_note(splitbrain, words):
    assert "demo, give" not in splitbrain("show", *words.split()).stderr


@pytest.mark.parametrize(
    ("words", "remedy"),
    [
        ("run raft --nodes 7", "--set nodes=7"),
        ("run --nodes=7 raft", "--set nodes=7"),
        ("run raft --nodes", "--set nodes=VALUE"),
        ("fuzz raft --time-scale 1s", "--set time_scale=1s"),
        ("run raft nodes=7", "--set nodes=7"),
        ("run raft gossip", "`simulate`"),
        ("run raft --sed 7", "--seed"),
    ],
)
def test_usage_error_shows_what_to_type(splitbrain, words, remedy):
    result = splitbrain(*shlex.split(words))
    assert result.exit_code == 2 and remedy in result.stderr


@pytest.mark.parametrize(("word", "is_named"), [("bug", True), ("Bugs", True), ("debug", False)])
def test_listing_bugs_names_the_command_mistakes(splitbrain, word, is_named):
    assert ("splitbrain mistakes" in splitbrain("list", word).stderr) == is_named
