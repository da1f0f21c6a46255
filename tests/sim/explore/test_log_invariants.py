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
    model = with_log_invariants(election(nodes=2, **options))
    found = explore(model)
    assert found.exhausted
    assert found.verdict.verdict == "ok"
    assert has_replicated_log(model.nodes["n1"])


@pytest.mark.moderate
def test_two_leaders_in_a_term_are_reported() -> None:
    # SMALL limits the search to term 1, in which n1 and n2 may each time out once.
    options = dict(crashes=0, record=None, properties=(), **SMALL)
    model = election(nodes=3, server=wrong.VotesTwice, **options)
    found = explore(with_log_invariants(model))
    why = found.results["one leader a term, one entry an index"].why
    assert "election safety (§5.2): n1 and n2 led term 1" in why


def test_conflicting_commits_are_reported() -> None:
    """n1 and n2 commit different entries at index 1, which violates state machine safety."""

    def step_that_commits(me: str, command: object) -> Step:
        server = RaftServer(me=me, members=("n1", "n2"), options=PLAIN)
        server.log = Log([Entry(term=1, command=command)])
        server.commit_index = 1
        server.current_term = 1
        assert server.role is Role.FOLLOWER
        return Step("deliver", me, None, after=server)

    history = _update_log_history(LogHistory(), step_that_commits("n1", "a"))
    # By index: the entry's term, its command, and the term in which it was committed.
    assert dict(history.committed.items()) == {1: (1, "a", 1)}
    assert not history.problem
    history = _update_log_history(history, step_that_commits("n2", "b"))
    assert "state machine safety" in history.problem
    assert "log[1].command is 'b' at n2, but 'a' at its first commit" in history.problem


def test_logs_that_match_at_an_index_match_before() -> None:
    def log(*terms: int) -> Log:
        return Log(Entry(term, NOOP) for term in terms)

    assert _find_log_matching_conflict(log(1, 1, 2), log(1, 1, 3)) is None
    assert _find_log_matching_conflict(log(1, 1, 3), log(1, 2, 3)) == 2
    assert _find_log_matching_conflict(log(), log(1)) is None


@process
class Chooses:
    """n1 chooses its client's value, and n2 adopts it.

    Without ``listens``, n2 also chooses the value of its own client, which is the bug.
    """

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
    def explore_two_nodes(listens: bool):
        nodes = {
            "n1": Chooses(me="n1", peer="n2", listens=listens),
            "n2": Chooses(me="n2", peer="n1", listens=listens),
        }
        model = Model(nodes=nodes, operations={"n1": (Add(1),), "n2": (Add(2),)})
        return explore(with_log_invariants(model))

    assert explore_two_nodes(listens=True).verdict.verdict == "ok"
    both_choose = explore_two_nodes(listens=False)
    assert both_choose.verdict.verdict == "violated"
    assert "were chosen for slot 1" in both_choose.results["one value a place"].why
