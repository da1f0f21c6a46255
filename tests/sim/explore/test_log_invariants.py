"""The invariants of a replicated log, as properties of a model."""

from __future__ import annotations

import pytest

from splitbrain.protocols.api import Context, NodeId, on, on_operation, process, volatile
from splitbrain.protocols.consensus.raft.entries import NOOP, Entry
from splitbrain.protocols.consensus.raft.server import RaftServer, Role
from splitbrain.protocols.machines.counter import Add
from splitbrain.protocols.seeded_bugs.raft import elections as wrong
from splitbrain.protocols.values import Log
from splitbrain.sim.explore.explorer import explore
from splitbrain.sim.explore.log_invariants import (
    LogHistory,
    _find_log_matching_conflict,
    _update_log_history,
    has_replicated_log,
    with_log_invariants,
)
from splitbrain.sim.explore.model import Model
from splitbrain.sim.explore.steps import Step
from tests.sim.explore.models.raft_election import PLAIN, election

SMALL = {"limits": {"current_term": 1}, "timeouts": {"n1": 1, "n2": 1}}


@pytest.mark.slow
def test_correct_server_satisfies_the_log_invariants() -> None:
    options = dict(crashes=1, crashable=("n2",), timeouts=2, record=None, properties=())
    model = with_log_invariants(election(2, **options))
    found = explore(model)
    assert found.exhausted
    assert found.verdict.verdict == "ok"
    assert has_replicated_log(model.nodes["n1"])


@pytest.mark.moderate
def test_two_leaders_in_a_term_are_reported() -> None:
    options = dict(crashes=0, record=None, properties=(), **SMALL)
    found = explore(with_log_invariants(election(3, wrong.VotesTwice, **options)))
    why = found.results["one leader a term, one entry an index"].why
    assert "election safety (§5.2): n1 and n2 led term 1" in why


def test_conflicting_commits_are_reported() -> None:
    """State machine safety, by hand: n1 and n2 commit different entries at 1."""

    def committed(me: str, command: object) -> RaftServer:
        server = RaftServer(me=me, members=("n1", "n2"), options=PLAIN)
        server.log, server.commit_index = Log([Entry(1, command, 0)]), 1
        server.current_term = 1
        assert server.role is Role.FOLLOWER
        return server

    history = _update_log_history(
        LogHistory(), Step("deliver", "n1", None, after=committed("n1", "a"))
    )
    assert dict(history.committed.items()) == {1: (1, "a", 1)}
    assert not history.problem
    history = _update_log_history(history, Step("deliver", "n2", None, after=committed("n2", "b")))
    assert "state machine safety" in history.problem


def test_logs_that_match_at_an_index_match_before() -> None:
    def log(*terms: int) -> Log:
        return Log(Entry(term, NOOP) for term in terms)

    assert _find_log_matching_conflict(log(1, 1, 2), log(1, 1, 3)) is None
    assert _find_log_matching_conflict(log(1, 1, 3), log(1, 2, 3)) == 2
    assert _find_log_matching_conflict(log(), log(1)) is None


@process
class Chooses:
    """Treats a client's value as chosen, unless it has already learned another."""

    me: NodeId
    peer: NodeId
    listens: bool = True
    chosen: Log[int] = volatile(Log())

    @on_operation(Add)
    def choose(self, ctx: Context, id: int, op: Add) -> None:
        if self.me == "n1" or not self.listens:
            self.chosen = Log([op.by])
        ctx.send(self.peer, op)

    @on(Add)
    def hear(self, ctx: Context, src: NodeId, m: Add) -> None:
        if src == "n1" and not self.chosen:
            self.chosen = Log([m.by])


def test_two_values_in_one_slot_are_reported() -> None:
    for listens, verdict in ((True, "ok"), (False, "violated")):
        pair = (Chooses(me=a, peer=b, listens=listens) for a, b in (("n1", "n2"), ("n2", "n1")))
        nodes = {one.me: one for one in pair}
        model = Model(nodes=nodes, operations={"n1": (Add(1),), "n2": (Add(2),)})
        found = explore(with_log_invariants(model))
        assert found.verdict.verdict == verdict
    assert "were chosen for slot 1" in found.results["one value a place"].why
