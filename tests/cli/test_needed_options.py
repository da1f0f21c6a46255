"""A failure in a core ``fuzz-*`` names the options that it needs, and what switches them off."""

from __future__ import annotations

import json
import shlex
import sys

import pytest

import splitbrain as sb
from splitbrain.report.needed_options import needs_lines, reported_needs
from splitbrain.search import needed_options

pytestmark = pytest.mark.slow

CLASSES = """
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit
from splitbrain.protocols.consensus.raft.server import RaftServer


class Uncooperative(TwoPhaseCommit):
    def must_log_participants(self):
        assert not self.cooperative
        return super().must_log_participants()


class Unfinished(TwoPhaseCommit):
    def must_log_participants(self):
        raise NotImplementedError


class WholeLog(RaftServer):
    def advance_commit_index(self, ctx):
        assert self.snapshot is None or self.snapshot.last_index == 0
        super().advance_commit_index(ctx)


class FixedVoters(RaftServer):
    def advance_commit_index(self, ctx):
        assert len(self.configuration.voters) == len(self.members)
        assert not self.configuration.voters_outgoing
        super().advance_commit_index(ctx)
"""
FINDING = "In the runs tried, the failure occurred only with cooperative termination."
NO_FIX = "Switching an option off is no fix."
NEEDS = {
    "class": "Uncooperative",
    "options": [
        {
            "option": "cooperative termination",
            "evidence": "strong",
            "off": ["parameters.cooperative=false"],
        }
    ],
}


@pytest.fixture(autouse=True)
def _classes(folder, monkeypatch):
    (folder / "limited.py").write_text(CLASSES)
    monkeypatch.syspath_prepend(folder)
    yield
    sys.modules.pop("limited", None)


def fuzz(splitbrain, cls, *more):
    return splitbrain("fuzz", f"limited:{cls}", "--workers", "1", *more)


def first_cooperative_seed() -> str:
    scenario = sb.load("limited:Uncooperative")
    seeds = (s for s in range(1, 50) if scenario.for_seed(s).drawn["parameters.cooperative"])
    return str(next(seeds))


@pytest.mark.parametrize(
    ("cls", "option"),
    [
        ("Uncooperative", "cooperative termination"),
        ("WholeLog", "snapshots"),
        ("FixedVoters", "membership changes or learners"),
    ],
)
def test_a_class_holds_with_the_settings_that_its_failure_prints(splitbrain, cls, option) -> None:
    failed = fuzz(splitbrain, cls, "--until-failure")
    assert f"only with {option}. {NO_FIX} If {cls} " in " ".join(failed.stdout.split())
    (offer,) = [line for line in failed.stdout.splitlines() if line.startswith(f"If {cls} ")]
    settings = shlex.split(offer.partition("fuzz it with ")[2])
    passed = fuzz(splitbrain, cls, "--num-seeds", "10", *settings)
    assert passed.exit_code == 0, passed.output


def test_a_bug_that_needs_no_option_names_none(splitbrain) -> None:
    summary = json.loads(fuzz(splitbrain, "Unfinished", "--until-failure", "--json").stdout)
    (failure,) = summary["failures"]
    assert "needs" not in failure


def test_json_and_shrink_have_the_finding_of_a_campaign(splitbrain) -> None:
    result = fuzz(splitbrain, "Uncooperative", "--stop-after", "3", "--json", "--out", "found")
    assert json.loads(result.stdout)["failures"][0]["needs"] == NEEDS
    assert FINDING in splitbrain("shrink", "found", "--runs", "2").stdout


def test_run_and_shrink_find_what_one_seed_needs(splitbrain) -> None:
    arguments = ("limited:Uncooperative", "--seed", first_cooperative_seed())
    assert FINDING in splitbrain("run", *arguments, "--no-trace").output
    assert json.loads(splitbrain("run", *arguments, "--json").stdout)["needs"] == NEEDS
    assert FINDING in splitbrain("shrink", *arguments, "--runs", "2").stdout


def test_the_result_of_the_api_shows_the_finding() -> None:
    result = sb.campaign("limited:Uncooperative", seeds=8)
    assert FINDING in str(result)
    assert FINDING in result._repr_html_()


def test_a_seeded_bug_gets_a_finding_but_no_offer_and_no_rerun(monkeypatch) -> None:
    monkeypatch.delattr(needed_options._Reruns, "run")
    failure = {"kind": "linearizable", "check": "linearizable"}
    stale = {"drawn": {"parameters.reads": "lease"}, "verdict": "violated", "failures": [failure]}
    fresh = {"drawn": {"parameters.reads": "index"}, "verdict": "ok", "failures": []}
    rows = [{"seed": seed, **row} for seed, row in enumerate([stale, fresh] * 10)]
    scenario = sb.load("fuzz-raft", mistake="votes-twice")
    found = needed_options.needs_of_failures(scenario, ["linearizable"], rows)
    lines = needs_lines([{"needs": found["linearizable"]}])
    assert [*lines] == ["In the runs tried, the failure occurred only with lease reads."]


def test_offers_for_several_failures_do_not_contradict_each_other() -> None:
    members = {"option": "learners", "evidence": "strong", "off": ["draw.membership=off"]}
    five = {"option": "five nodes", "evidence": "weak", "off": ["nodes=3"]}
    three = {"option": "three nodes", "evidence": "strong", "off": ["nodes=5"]}
    failures = [
        {"kind": "linearizable", "needs": {"class": "Mine", "options": [members, five]}},
        {"kind": "recovers", "needs": {"class": "Mine", "options": [three]}},
    ]
    assert [*needs_lines(failures)] == [
        'In the runs tried, the failure "linearizable" occurred only with learners, '
        "and only with five nodes,",
        "  perhaps by chance.",
        'In the runs tried, the failure "recovers" occurred only with three nodes.',
        NO_FIX,
        "If Mine does not support three nodes, fuzz it with --set nodes=5",
        "If Mine does not support learners, fuzz it with --set draw.membership=off",
    ]


def test_the_default_report_has_only_strong_evidence_and_one_offer() -> None:
    members = {"option": "learners", "evidence": "strong", "off": ["draw.membership=off"]}
    leases = {"option": "lease reads", "evidence": "strong", "off": ["parameters.reads=index"]}
    five = {"option": "five nodes", "evidence": "weak", "off": ["nodes=3"]}
    failures = [
        {"kind": "linearizable", "needs": {"class": "Mine", "options": [members, leases, five]}},
        {"kind": "recovers", "needs": {"class": "Mine", "options": [five]}},
    ]
    assert reported_needs(failures) == [
        'In the runs tried, the failure "linearizable" occurred '
        "only with learners and lease reads.",
        NO_FIX,
        "If Mine does not support learners, fuzz it with --set draw.membership=off",
    ]
    verbose = reported_needs(failures, verbose=True)
    assert verbose[:3] == reported_needs(failures) and verbose.count(NO_FIX) == 1
    assert "only with five nodes, perhaps by chance" in " ".join(verbose)
