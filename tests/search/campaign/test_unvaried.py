"""A subclass that passes a campaign of ``checks: auto`` is told what no seed varied."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

import splitbrain as sb
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.dissemination.rumor import RumorMongering

pytestmark = pytest.mark.moderate


class Raft(RaftServer):
    pass


class Commit(TwoPhaseCommit):
    pass


class Silent(RumorMongering):
    def rumors_to_spread(self):
        return ()


SHORT = {"protocol": Raft, "nodes": 3, "checks": "auto", "duration": "3s"}
ALL_TOPICS = {"options", "nodes", "operations", "clocks", "disks"}


def test_note_says_what_all_seeds_had_in_common_and_ends_with_the_command():
    summary = sb.campaign(SHORT, 1).summary
    assert set(summary["unvaried"]) == ALL_TOPICS
    [note] = summary["notes"]
    assert "3 nodes" in note
    assert "ChangeMembership" in note
    assert note.endswith(f"splitbrain fuzz {__name__}:Raft")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("topic", "keys"),
    [
        ("options", {"draw": {"parameters.pre_vote": [True, False]}}),
        ("nodes", {"draw": {"nodes": [3, 4]}}),
        ("clocks", {"clocks": {"n1": {"offset": "1s"}}}),
        ("clocks", {"faults": [{"at": "100ms", "clock_step": "n1", "by": "1ms"}]}),
        ("clocks", {"nemesis": "auto", "assumptions": {"max_clock_skew": "1s"}}),
        ("disks", {"disk": {"sync": "1ms"}}),
        (
            "disks",
            {"faults": [{"at": "0s", "for": "1s", "disk": "n1", "fault": "slow", "delay": "1ms"}]},
        ),
    ],
)
def test_what_the_file_varies_is_left_out(topic, keys):
    summary = sb.campaign({**SHORT, "duration": "8s", **keys}, 1).summary
    assert set(summary["unvaried"]) == ALL_TOPICS - {topic}


def test_operation_that_was_called_is_left_out():
    workload = [{"at": "1s", "node": "n1", "invoke": "TakeSnapshot"}]
    operations = sb.campaign(SHORT, 1, workload=workload).summary["unvaried"]["operations"]
    assert "ChangeMembership" in operations
    assert "TakeSnapshot" not in operations


@pytest.mark.parametrize(
    ("keys", "passes"),
    [
        ({"protocol": "raft"}, True),
        ({"checks": ["replicated-log"], "traffic": {"clients": 1}}, True),
        ({"protocol": Silent, "duration": None}, False),
    ],
)
def test_only_a_subclass_that_passes_auto_checks_gets_the_note(keys, passes):
    result = sb.campaign({**SHORT, **keys}, 1)
    assert result.passed == passes
    assert "unvaried" not in result.summary


@pytest.mark.slow
@pytest.mark.parametrize(
    ("protocol", "command"),
    [("2pc", "fuzz fuzz-two-phase-commit"), (Commit, f"fuzz {__name__}:Commit")],
)
def test_two_phase_commit_gets_one_note_about_its_options(protocol, command):
    result = sb.campaign({"protocol": protocol, "nemesis": "auto", "checks": "auto"}, 2)
    report = " ".join(str(result).split())
    assert report.count("the same options") == 1
    assert command in report


@pytest.mark.slow
def test_command_finds_a_module_that_lies_beside_the_scenario(tmp_path):
    (tmp_path / "sub").mkdir()
    (tmp_path / "sub" / "short.yaml").write_text("protocol: idea:Gossip\nchecks: auto\n")
    (tmp_path / "sub" / "idea.py").write_text(
        "from splitbrain.protocols.dissemination.rumor import RumorMongering\n"
        "class Gossip(RumorMongering): pass\n"
    )
    path = os.pathsep.join([str(Path(sys.executable).parent), os.environ["PATH"]])

    def fuzz(command):
        return subprocess.run(
            f"{command} --num-seeds 1 --workers 1",
            shell=True,
            cwd=tmp_path,
            env={**os.environ, "PATH": path},
            capture_output=True,
            text=True,
            check=True,
        ).stdout

    lines = fuzz("splitbrain fuzz sub/short.yaml").splitlines()
    [command] = [line for line in lines if line.endswith("splitbrain fuzz idea:Gossip")]
    assert fuzz(command).startswith("fuzz-rumor with protocol=idea:Gossip")
