"""Model checking of small Multi-Paxos and Ben-Or systems, with and without a seeded bug."""

from __future__ import annotations

import pytest

from splitbrain.protocols.api import Context, process
from splitbrain.protocols.consensus.ben_or import BenOr
from splitbrain.protocols.consensus.multi_paxos import HeartbeatDue, MultiPaxos, Value
from splitbrain.protocols.seeded_bugs.ben_or import DecidesOnOneProposal
from splitbrain.protocols.seeded_bugs.multi_paxos import KeepsOnlyItsOwnVotes
from splitbrain.sim.explore import Model, always, explore, witness
from splitbrain.sim.explore.log_invariants import with_log_invariants
from splitbrain.sim.explore.state import State

pytestmark = pytest.mark.slow


NODES = ("n1", "n2", "n3")


@process
class Proposer(MultiPaxos):
    """A server that proposes its own value for slot 1, if free, instead of sending heartbeats."""

    def on_heartbeat_timeout(self, ctx: Context, t: HeartbeatDue) -> None:
        if not self.accepts and not self.chosen.last_index:
            self.propose(ctx, 1, Value(None, NODES.index(self.me)))


@process
class BuggyProposer(Proposer):
    highest_ballot_votes = KeepsOnlyItsOwnVotes.highest_ballot_votes


@pytest.mark.parametrize(("cls", "verdict"), [(Proposer, "ok"), (BuggyProposer, "violated")])
def test_competing_leaders_choose_one_value(cls: type[MultiPaxos], verdict: str) -> None:
    nodes = {node: cls(me=node, members=NODES) for node in NODES}
    found = explore(with_log_invariants(Model(nodes=nodes, timeouts={"n1": 1, "n2": 1})))
    assert found.verdict.verdict == verdict


def decision_is_locked(state: State) -> bool:
    """Return whether all servers that finished round 1 hold every value decided in it."""
    servers = [state[node] for node in NODES if state[node].round == 2]
    return all(one.decided in (None, other.value) for one in servers for other in servers)


@pytest.mark.parametrize(("cls", "verdict"), [(BenOr, "ok"), (DecidesOnOneProposal, "violated")])
def test_ben_or_decision_binds_the_next_round(cls: type[BenOr], verdict: str) -> None:
    model = Model(
        nodes={node: cls(me=node, nodes=NODES, ones=("n1",)) for node in NODES},
        limits={"round": 2},
        prune=lambda state: any(set(state[n].reports.get(2, ())) - {n} for n in NODES),
        properties=(
            always("the decision is locked", decision_is_locked),
            witness("a server decides", lambda s: any(s[n].decided is not None for n in NODES)),
        ),
    )
    assert explore(model).verdict.verdict == verdict
