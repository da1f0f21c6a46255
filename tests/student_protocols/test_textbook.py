"""The scenarios in examples/textbook hold, catch classic bugs, and do what the documents say."""

import re
import shlex
import shutil
import subprocess
import sys

import pytest

import splitbrain as sb
from tests.student_protocols.textbook_examples import TEXTBOOK, edited

EXAMPLES = ("phi_accrual", "gossip", "two_phase_commit", "raft")
README = (TEXTBOOK / "README.md").read_text(encoding="utf-8")
EDITS = re.findall(r"^\| `(\w+)\.py` \| `(.+?)` \| `(.+?)` \| `(.+?)` \|", README, re.MULTILINE)


def splitbrain(folder, *arguments):
    command = [sys.executable, "-m", "splitbrain", *arguments]
    return subprocess.run(command, cwd=folder, capture_output=True, encoding="utf-8")


@pytest.mark.slow
@pytest.mark.parametrize("example", EXAMPLES)
def test_scenario_holds(example):
    """A scripted fault that had no effect would make the verdict unknown."""
    for seed in (1, 2, 3):
        assert sb.run(TEXTBOOK / f"{example}.yaml", seed, trace=False).passed


@pytest.mark.moderate
def test_two_phase_commit_holds_while_it_blocks():
    # The vote requests take at least 40 ms, so no vote reaches the coordinator.
    scenario = sb.load(TEXTBOOK / "two_phase_commit.yaml", faults=[{"at": "570ms", "crash": "n1"}])
    assert sb.run(scenario, trace=False).verdict.facts()["blocked"] == 1


@pytest.mark.moderate
@pytest.mark.parametrize(
    ("example", "bug", "checks"),
    [
        ("phi_accrual", "NeverTrustsAgain", {"eventual-strong-accuracy"}),
        ("phi_accrual", "WaitsForFirstHeartbeat", {"strong-completeness"}),
        (
            "gossip",
            "NoAntiEntropy",
            {"delivered-to-all[news]", "delivered-to-all[memo]", "converged"},
        ),
        ("two_phase_commit", "AbortsInDoubt", {"atomic-commit"}),
        ("two_phase_commit", "NeverAsks", {"atomic-commit"}),
        ("raft", "NoElectionRestriction", {"replicated-log", "linearizable"}),
        ("raft", "NoDeduplication", {"linearizable"}),
        ("raft", "NoElectionAfterRestart", {"progress", "eventual-leader"}),
    ],
)
def test_bug_violates_the_expected_checks(example, bug, checks):
    mistake = f"tests.student_protocols.textbook_bugs:{bug}"
    run = sb.run(sb.load(TEXTBOOK / f"{example}.yaml", mistake=mistake), trace=False)
    assert {name for name, result in run.checks if isinstance(result, sb.Violated)} == checks


def test_two_phase_commit_aborts_only_the_refused_and_the_interrupted_transaction():
    """AC4 is not evaluated under faults, so a coordinator that always aborts would pass."""
    metric = sb.run(TEXTBOOK / "two_phase_commit.yaml", trace=False).metrics["in-doubt"]
    assert (metric["committed"], metric["aborted"]) == (3, 2)


@pytest.mark.moderate
def test_rumor_mongering_reaches_most_nodes_without_anti_entropy():
    """Anti-entropy would hide broken rumor mongering. The residue for k = 2 is about 4 %."""
    scenario = sb.load(
        TEXTBOOK / "gossip.yaml", nodes=100, faults=[], parameters={"anti_entropy_period": "1000h"}
    )
    sites = [node.process for node in sb.run(scenario, trace=False).cluster.nodes.values()]
    assert 85 <= sum("news" in site.database for site in sites) < 100
    assert not any(site.hot for site in sites)


def test_phi_follows_the_normal_distribution():
    sb.load(TEXTBOOK / "phi_accrual.yaml")
    from phi_accrual import Detector

    detector = Detector(peers=("n2",))
    sb.step(detector, sb.Start())
    # The initial guess has mean 100 ms and σ 50 ms, and P(X > mean + 2σ) = 0.02275.
    assert 10 ** -detector.phi("n2", 100 * sb.MS) == pytest.approx(0.5)
    assert 10 ** -detector.phi("n2", 200 * sb.MS) == pytest.approx(0.02275, rel=1e-4)


@pytest.mark.slow
@pytest.mark.parametrize("example", EXAMPLES)
def test_readme_edits_are_caught(example, tmp_path):
    edits = [edit[1:] for edit in EDITS if edit[0] == example]
    assert edits
    scenario = (TEXTBOOK / f"{example}.yaml").read_text(encoding="utf-8")
    for number, (old, new, reported) in enumerate(edits):
        assert edited(example).count(old) == 1
        module = f"edited_{example}_{number}"  # Python imports each name only once
        folder = tmp_path / module
        folder.mkdir()
        (folder / f"{module}.py").write_text(edited(example, (old, new)), encoding="utf-8")
        path = folder / "scenario.yaml"
        path.write_text(scenario.replace(f"{example}:", f"{module}:"), encoding="utf-8")
        verdict = sb.run(path, trace=False).verdict
        assert isinstance(verdict, sb.Violated) and reported in verdict.why


@pytest.mark.slow
@pytest.mark.long
def test_readme_commands_succeed(tmp_path):
    shutil.copytree(TEXTBOOK, tmp_path / "examples" / "textbook")
    commands = re.findall(r"^\$ splitbrain (.+)", README.replace("\\\n", ""), re.MULTILINE)
    assert len(commands) >= len(EXAMPLES)
    for command in commands:
        result = splitbrain(tmp_path, *shlex.split(command))
        assert result.returncode == 0, (command, result.stdout, result.stderr)


TUNED_DETECTOR = [
    ("window_size: int = 50", "window_size: int = 100"),
    ("period_us: int = 100", "period_us: int = 500"),
    ("min_sigma_us: int = 5", "min_sigma_us: int = 200"),
]
RENAMED_GOSSIP = [("class Site", "class Gossip"), ("database", "rumors")]
RAFT_WITH_PARAMETERS = [
    ("after=(150 * sb.MS, 300 * sb.MS)", "after=self.election_timeout_us"),
    ("after=50 * sb.MS", "after=self.heartbeat_us"),
    (
        "class Server:",
        "class Raft:\n"
        "    election_timeout_us: sb.Delay = (150 * sb.MS, 300 * sb.MS)\n"
        "    heartbeat_us: int = 50 * sb.MS",
    ),
]


@pytest.mark.slow
@pytest.mark.long
@pytest.mark.parametrize(
    ("assignment", "example", "replacements", "score"),
    [
        ("failure-detector", "phi_accrual", [], 50),
        ("failure-detector", "phi_accrual", TUNED_DETECTOR, 100),
        ("gossip", "gossip", RENAMED_GOSSIP, 100),
        ("raft", "raft", RAFT_WITH_PARAMETERS, 100),
    ],
)
def test_example_earns_the_score_that_the_manual_gives(
    assignment, example, replacements, score, tmp_path
):
    (tmp_path / "submission.py").write_text(edited(example, *replacements), encoding="utf-8")
    result = splitbrain(tmp_path, "grade", assignment, "submission.py")
    assert f"score: {score}/100" in result.stdout
