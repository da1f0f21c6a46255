"""A subclass that breaks a bundled protocol's fields gets a verdict, or is named in an error."""

import json

import pytest
from click.testing import CliRunner

import splitbrain as sb
from splitbrain.cli import main
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.sim.check.replicated_log import watcher

pytestmark = pytest.mark.moderate


class NeverStarts(RaftServer):
    def on_start(self, ctx):
        pass


class NeverRestarts(RaftServer):
    def on_start(self, ctx):
        if not self.current_term:
            super().on_start(ctx)


class LogIsNone(RaftServer):
    def on_start(self, ctx):
        super().on_start(ctx)
        self.log = None


class MatchIndexIsText(RaftServer):
    def become_leader(self, ctx):
        super().become_leader(ctx)
        self.match_index = self.match_index.set(self.others[0], "0")


class Unchanged(RaftServer):
    pass


def scenario(cls):
    return {
        "protocol": f"{cls.__module__}:{cls.__name__}",
        "nodes": 3,
        "faults": [{"at": "400ms", "for": "50ms", "crash": "n2"}],
        "checks": ["replicated-log"],
        "duration": "500ms",
    }


def run_command(cls, folder):
    path = folder / "scenario.yaml"
    path.write_text(json.dumps(scenario(cls)), encoding="utf-8")
    return CliRunner().invoke(main, ["run", str(path), "--no-trace"])


@pytest.mark.parametrize(("cls", "time_us"), [(NeverStarts, 0), (NeverRestarts, 450_000)])
def test_a_raft_that_skips_the_inherited_start_violates_a_rule(cls, time_us):
    verdict = sb.run(scenario(cls), trace=False).verdict
    assert verdict.rule == "servers use the latest configuration"
    assert verdict.counterexample.time_us == time_us


def test_the_explanation_points_to_the_start_that_does_nothing():
    location = sb.explain(sb.run(scenario(NeverStarts))).steps[-1].location
    assert (location.file.rpartition("/")[2], location.function) == (
        "test_broken_subclasses.py",
        "on_start",
    )


@pytest.mark.parametrize(
    ("cls", "problem", "method"),
    [
        (LogIsNone, "LogIsNone.log is None", "on_start"),
        (MatchIndexIsText, "match_index contains a value of type str", "become_leader"),
    ],
)
def test_a_mistyped_field_is_an_error_at_its_assignment(cls, problem, method):
    with pytest.raises(sb.RunError, match=problem) as raised:
        sb.run(scenario(cls))
    assert raised.value.place.startswith(__file__) and raised.value.place.endswith(method)
    assert raised.value.explanation is not None


def test_run_does_not_call_a_mistyped_field_a_bug_in_splitbrain(tmp_path):
    output = run_command(LogIsNone, tmp_path).output
    assert "LogIsNone.log is None" in output and "bug in splitbrain" not in output


@pytest.mark.parametrize(("cls", "is_ours"), [(RaftServer, True), (Unchanged, False)])
def test_a_failing_check_is_certainly_our_bug_only_on_a_bundled_class(
    cls, is_ours, tmp_path, monkeypatch
):
    monkeypatch.setattr(watcher, "check_lost_entries", len)  # raises TypeError
    output = run_command(cls, tmp_path).output
    assert "TypeError" in output
    assert ("This is a bug in splitbrain" in output) == is_ours
    assert ("could not read the state of Unchanged" in output) != is_ours
