"""Under ``auto``, Raft owes service to every client that can reach it."""

import pytest

import splitbrain as sb
from splitbrain.protocols.consensus.raft.server import RaftServer

pytestmark = pytest.mark.moderate


class RefusesOneClient(RaftServer):
    def receive_request(self, ctx, src, request):
        if request.client == "c2":
            self.turn_away(ctx, src, request)
        else:
            super().receive_request(ctx, src, request)

    def turn_away(self, ctx, src, request):
        ctx.send(src, sb.Response(request.session, request.sequence, sb.fail("not you")))


class IgnoresOneClient(RefusesOneClient):
    def turn_away(self, ctx, src, request):
        pass


class RefusesOneClientLater(RefusesOneClient):
    def turn_away(self, ctx, src, request):
        if self.commit_index < 10:
            RaftServer.receive_request(self, ctx, src, request)
        else:
            super().turn_away(ctx, src, request)


class RefusesOneClientAtFirst(RefusesOneClient):
    def turn_away(self, ctx, src, request):
        if self.commit_index < 40:
            super().turn_away(ctx, src, request)
        else:
            RaftServer.receive_request(self, ctx, src, request)


def run(cls, **keys):
    scenario = {"protocol": cls, "nodes": 3, "duration": "2s", "checks": "auto", **keys}
    return sb.run(scenario, 1, trace=False)


@pytest.mark.parametrize("cls", [RefusesOneClient, IgnoresOneClient, RefusesOneClientLater])
def test_raft_that_leaves_a_connected_client_out_is_violated(cls):
    verdict = run(cls).verdict
    assert (verdict.verdict, verdict.rule) == ("violated", "recovers")
    assert "no operation of c2 succeeded" in verdict.why


def test_client_that_is_served_in_a_longer_run_is_no_violation():
    result = run(RefusesOneClientAtFirst)
    outcomes = [call.outcome.kind for call in result.history if call.node == "c2" and call.outcome]
    assert result.passed and outcomes and "ok" not in outcomes


def test_client_that_is_cut_off_is_owed_nothing():
    assert run("raft", faults=[{"at": "500ms", "partition": {"isolate": "c2"}}]).passed
