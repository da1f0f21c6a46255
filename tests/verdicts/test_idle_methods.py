"""Each front end names the methods that a user added to a bundled protocol and that never ran."""

import inspect
import re
import sys
from contextlib import nullcontext
from importlib import import_module

import pytest

import splitbrain as sb
from splitbrain._runtime.method_coverage import MethodCoverage
from splitbrain.protocols.consensus.raft.election import Election
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.consensus.raft.state import RaftState
from splitbrain.protocols.detectors.heartbeat import PushHeartbeat
from splitbrain.report.run_brief import brief_report
from splitbrain.scenarios.process import user_methods
from splitbrain.scenarios.process.seeded_bugs import SEEDED_BUGS
from splitbrain.scenarios.runner import run_scenario
from tests.caches import share_hypothesis_constants

pytest_plugins = ["pytester"]
pytestmark = pytest.mark.moderate


def scenario(protocol, **settings):
    defaults = {"nodes": 3, "duration": "600ms", "checks": ["one-leader-per-term"]}
    return sb.load({}, protocol=protocol, **defaults | settings)


def notes_on(protocol, **settings):
    """Return the notes of a run, without the line numbers."""
    notes = run_scenario(scenario(protocol, **settings), 1, trace=False).notes
    return [re.sub(r" \(test_idle_methods.py:\d+\)", "", note) for note in notes]


class Misspelled(RaftServer):
    def becomeleader(self, ctx):
        super().becomeleader(ctx)


def test_a_misspelled_override_is_the_reason_of_an_inconclusive_run():
    run = sb.run(scenario(Misspelled))
    line = inspect.getsourcelines(Misspelled)[1] + 1  # to name the method would be to use it
    note = (
        f"Misspelled.becomeleader (test_idle_methods.py:{line}) never ran: it overrides nothing, "
        "and no method calls it; did you mean 'become_leader'?"
    )
    assert (run.verdict.verdict, run.verdict.why, run.notes) == ("unknown", note, [])
    assert note in " ".join(" ".join(brief_report(run)).split())


class Outdated(RaftServer):
    def lay_down(self, ctx):
        super().lay_down(ctx)


def test_an_override_under_a_documented_former_name_gets_its_replacement():
    assert sb.run(scenario(Outdated)).verdict.why.endswith("is now called 'step_down'")


class Generous(RaftState):
    def can_vote_for(self, term, candidate):
        return True


class Hidden(RaftServer, Generous):
    pass


class Listed(Generous, RaftServer):
    pass


def test_the_verdict_on_a_hidden_method_gives_the_order_of_bases_that_runs_it():
    assert sb.run(scenario(Hidden)).verdict.why.endswith(
        "never ran: Election.can_vote_for hides it; list Generous first among the bases of Hidden"
    )
    assert notes_on(Listed) == []


class Relenting(RaftServer):
    def step_down(self, ctx):
        super().step_down(ctx)


CUT_OFF = [{"at": "400ms", "partition": {"isolate": "leader"}}]


def test_an_override_is_named_only_by_a_run_that_does_not_reach_it():
    assert notes_on(Relenting) == [
        "Relenting.step_down never ran, so the verdict says nothing about it"
    ]
    assert notes_on(Relenting, faults=CUT_OFF, duration="1200ms") == []


class Parent(RaftServer):
    def can_vote_for(self, term, candidate):
        return False


class Child(Parent):
    """Has every kind of method that runs outside the simulation, or is not meant to run."""

    def can_vote_for(self, term, candidate):
        return self.voted_for in (None, candidate) or term > self.current_term

    @staticmethod
    def check_parameters(server):
        assert server.members

    def abstract_state(self):
        return (self.stage(),)

    def stage(self):
        return self.role

    def __str__(self):
        return self.me

    def for_my_plot(self):  # splitbrain: ignore
        return self.current_term

    def is_sane(self):
        return self.current_term >= 0

    def committed_entries(self):
        yield from self.log


def all_sane(state):
    return all(process.is_sane() for process in state.processes)


def test_methods_that_serve_something_other_than_the_run_get_no_note():
    assert notes_on(Child, checks=[{"always": {"that": all_sane}}]) == []


def test_only_the_edited_methods_of_a_copied_class_are_named(tmp_path, monkeypatch):
    source = inspect.getsource(import_module(Election.__module__))
    edited, count = re.subn(r"(def can_vote_for.*\n)", r"\1        term += 0\n", source)
    assert count == 1
    edited += (
        "from splitbrain.protocols.consensus.raft.server import RaftServer\n"
        "class Mine(RaftServer, Election): pass\n"
    )
    (tmp_path / "copied_election.py").write_text(edited)
    monkeypatch.syspath_prepend(tmp_path)
    try:
        run = run_scenario(scenario("copied_election:Mine"), 1, trace=False)
    finally:
        sys.modules.pop("copied_election", None)
    assert run.verdict.why.startswith("Election.can_vote_for (copied_election.py:")
    assert not run.notes


class Watchful(PushHeartbeat):
    def send_heartbeats(self, ctx, t):
        super().send_heartbeats(ctx, t)

    def on_suspicion_deadline(self, ctx, t):
        super().on_suspicion_deadline(ctx, t)

    def suspect_peer_or_postpone(self, ctx, name, peer):
        super().suspect_peer_or_postpone(ctx, name, peer)

    def receive_heartbeat(self, ctx, src, m):
        super().receive_heartbeat(ctx, src, m)


@pytest.mark.parametrize(
    "settings",
    [
        {"duration": "5s"},
        {"duration": "5s", "link": {"loss": "100%"}},
        {"duration": "20s", "faults": [{"at": "3s", "crash": "n1"}]},
    ],
)
def test_the_record_agrees_with_a_profiler_and_changes_no_event(settings, monkeypatch):
    watched = scenario(Watchful, checks=[], **settings)
    run = run_scenario(watched, 1)
    outcomes = user_methods.method_outcomes(run.cluster)
    monkeypatch.setattr(user_methods.MethodCalls, "watch", lambda *_: nullcontext())
    profiled = set()
    sys.setprofile(lambda frame, event, _: profiled.add(frame.f_code.co_qualname))
    try:
        unwatched = run_scenario(watched, 1)
    finally:
        sys.setprofile(None)
    assert len(outcomes) == 4
    ran = {label.split()[0] for label, outcome in outcomes.items() if outcome is None}
    assert ran == {name for name in profiled if name.startswith("Watchful.")}
    assert run.digest == unwatched.digest


@pytest.mark.slow
def test_no_method_of_a_seeded_bug_is_said_to_be_unable_to_run(monkeypatch):
    is_bundled = user_methods.is_bundled
    monkeypatch.setattr(
        user_methods, "is_bundled", lambda one: is_bundled(one) and "seeded" not in one.__module__
    )
    obstacles = {}
    for bug in SEEDED_BUGS.values():
        variant = vars(import_module(bug.module))[bug.path.partition(":")[2]]
        classes = [variant] if isinstance(variant, type) else []  # not an estimator's factory
        for method in user_methods._find_methods(classes):
            obstacles[method.label] = user_methods._find_obstacle(method, classes)
    assert len(obstacles) > 150
    assert {label: why for label, why in obstacles.items() if why} == {}


def test_a_method_that_any_run_called_is_not_named():
    rows = [{"methods": {"a": "", "b": None, "c": ""}}, {"methods": {"a": None, "b": "", "c": ""}}]
    assert MethodCoverage(rows).notes(has_failed=False) == [
        "c never ran, so the verdict says nothing about it"
    ]


class Raising(RaftServer):
    def step_down(self, ctx):
        raise NotImplementedError

    def stepdown(self, ctx):
        pass


@pytest.mark.slow
def test_a_campaign_does_not_name_a_method_whose_only_calls_raised():
    cut = [{**CUT_OFF[0], "at": "200ms", "optional": True}]  # some seeds have no leader yet
    campaign = sb.campaign(scenario(Raising, faults=cut, duration="1s"), seeds=6, workers=1)
    assert campaign.summary["verdicts"]["unknown"]  # because of the misspelt method
    assert campaign.summary["verdicts"]["error"]
    (note,) = campaign.summary["notes"]
    assert note.startswith("Raising.stepdown ")


TESTS = """
import pytest
from hypothesis import given, settings, strategies

import splitbrain as sb
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.testing import check


class Mine(RaftServer):
    def step_down(self, ctx):
        super().step_down(ctx)


def scenario(faults):
    checks = ["one-leader-per-term"]
    return sb.load({}, protocol=Mine, nodes=3, duration="1500ms", checks=checks, faults=faults)


@settings(max_examples=2, database=None, deadline=None)
@given(strategies.integers(1, 9))
def test_generated(seed):
    check(scenario([]), seed)


@pytest.mark.splitbrain(seeds=2)
def test_marked(simulate):
    simulate(scenario([]))


def test_reached():
    check(scenario([]), 1)
    check(scenario([{"at": "400ms", "partition": {"isolate": "leader"}}]), 1)
"""


@pytest.mark.slow
def test_pytest_passes_and_prints_the_note_once_for_each_test(pytester):
    pytester.makepyfile(test_mine=TESTS)
    share_hypothesis_constants(pytester.path)
    result = pytester.runpytest_subprocess("-W", "error::UserWarning")
    result.assert_outcomes(passed=4)
    noted = [line.split(": ")[1] for line in result.outlines if "Mine.step_down" in line]
    assert sorted(noted) == ["test_mine.py::test_generated", "test_mine.py::test_marked"]
