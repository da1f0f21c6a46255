"""A guess about an override is repeated beside the verdict."""

import pytest

import splitbrain as sb
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.report import run_brief, run_summary

pytestmark = pytest.mark.slow


def test_reports_repeat_the_guess(monkeypatch):
    with pytest.warns(UserWarning, match="This is a guess") as warned:

        @sb.process
        class Eager(RaftServer):
            __qualname__ = "Eager"

            def become_leader(self, ctx):
                pass

            def helper(self, ctx):
                self.become_leader(ctx)

    monkeypatch.setitem(globals(), "Eager", Eager)  # a scenario imports its protocol by name
    guess = str(warned[0].message)
    scenario = sb.load({}, protocol=Eager, nodes=3, checks=["replicated-log"], duration="500ms")
    run = sb.run(scenario)
    assert run.to_json()["warnings"] == [{"message": guess}]
    for report in (run_brief.brief_report(run), run_summary.report(run, "folder")):
        assert guess in " ".join(" ".join(report).split())
    with pytest.warns(UserWarning, match="This is a guess"):
        summary = sb.campaign(scenario, seeds=[1], workers=1).summary
    assert [one["message"] for one in summary["warnings"]] == [guess]
    assert sb.explore(scenario, timeouts=1, states=5).exploration.warnings == (guess,)
