"""A subclass that misses a derived bound is told whose timing that bound assumes."""

import re

import pytest
from click.testing import CliRunner

import splitbrain as sb
from splitbrain.cli import main
from splitbrain.protocols.client import ok
from splitbrain.protocols.dissemination.rumor import RumorMongering
from splitbrain.protocols.seeded_bugs import commit
from splitbrain.scenarios.reading.yaml import read_yaml

pytestmark = pytest.mark.moderate


@sb.process(clock=True)
class GossipsRarely(RumorMongering):
    """Is correct, but contacts its partners only in every twentieth cycle."""

    def contact_partners(self, ctx, count):
        if self.cycle % 20 == 19:
            super().contact_partners(ctx, count)


@sb.process
class MyUnsafeCommit(commit.CountsSilenceAsYes):
    pass


def timing_notes(run):
    return [note for note in run.notes if "timing of the bundled protocol" in note]


@pytest.mark.parametrize("checks", ["auto", ["auto", "delivered-to-all"]])
def test_slower_design_holds_with_the_check_that_is_shown(checks):
    raw = {"protocol": GossipsRarely, "checks": checks}
    run = sb.run(raw, trace=False)
    (note,) = timing_notes(run)
    assert run.verdict.verdict == "violated" and "GossipsRarely" in note
    shown = read_yaml(re.search("`(checks: .*)`", note)[1].encode()).value
    assert len(shown["checks"]) == 2 and sb.run({**raw, **shown}, trace=False).passed


@pytest.mark.parametrize(
    "raw",
    [
        {"protocol": GossipsRarely, "checks": ["auto", {"delivered-to-all": {"bound": "5s"}}]},
        {"protocol": "heartbeat", "mistake": "never-trusts-again"},
        {"protocol": MyUnsafeCommit},
    ],
    ids=["written bound", "seeded bug", "safety rule"],
)
def test_other_violation_gets_no_such_note(raw):
    faults = [{"at": "2s", "for": "4s", "partition": {"minority": "n1"}}]
    run = sb.run({"checks": "auto", "faults": faults, **raw}, trace=False)
    assert run.verdict.verdict == "violated" and not timing_notes(run)


@pytest.mark.slow
def test_campaign_has_the_note(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "slow.yaml").write_text(f"protocol: {__name__}:GossipsRarely\nchecks: auto\n")
    words = ["fuzz", "slow.yaml", "--num-seeds", "1", "--workers", "1"]
    output = " ".join(CliRunner().invoke(main, words).stdout.split())
    assert (
        "(splitbrain derived this bound): --set checks." in output.partition("VIOLATED 1 seed")[2]
    )


class DiscardsRumors(RumorMongering):
    def publish(self, ctx, id, op):
        ctx.reply(id, ok())


def test_rumor_that_no_node_learned_gets_no_such_note():
    run = sb.run({"protocol": DiscardsRumors, "checks": "auto"}, trace=False)
    assert "no node ever learned it" in run.verdict.why and not timing_notes(run)


@pytest.mark.slow
def test_campaign_has_no_such_note_for_a_rumor_that_no_node_learned(tmp_path):
    path = tmp_path / "discards.yaml"
    path.write_text(f"protocol: {__name__}:DiscardsRumors\nchecks: auto\n")
    summary = sb.campaign(path, seeds=1).summary
    assert "no node ever learned it" in summary["failures"][0]["why"]
    assert not any("slower by design" in note for note in summary.get("notes", ()))
