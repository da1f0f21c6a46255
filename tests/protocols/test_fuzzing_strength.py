"""The general fuzzing scenarios catch mutants that need a rare schedule or a state invariant."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
import yaml

from splitbrain.protocols.api import Context, NodeId, process
from splitbrain.protocols.chain.client import ChainClient
from splitbrain.protocols.chain.server import ChainServer
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit
from splitbrain.protocols.consensus.paxos import PaxosServer
from splitbrain.protocols.dissemination.rumor import RumorMongering
from splitbrain.protocols.election.bully import Bully, IAmHere
from splitbrain.scenarios.loader import from_value, load
from splitbrain.scenarios.runner import run_scenario

pytestmark = pytest.mark.slow


@process(clock=True)
class RumorLimitNotReset(RumorMongering):
    """Resets the connection count only while it has a hot rumor."""

    def sync_cycle_with_clock(self, ctx: Context, due: int | None = None) -> None:
        n, idle = self.accepted, not self.hot
        super().sync_cycle_with_clock(ctx, due)
        if idle:
            self.accepted = n


@process
class BullyAnyoneAnswersProbe(Bully):
    """Answers liveness probes even after it has been deposed."""

    def receive_probe(self, ctx: Context, src: NodeId, m: Any) -> None:
        ctx.send(src, IAmHere())


@process
class PaxosAcceptKeepsOldBallot(PaxosServer):
    """Keeps the old ballot when it accepts the same proposal again."""

    def receive_accept(self, ctx: Context, src: NodeId, m: Any) -> None:
        old = self.accepted
        super().receive_accept(ctx, src, m)
        if old is not None and old[1] == m.proposal:
            self.accepted = old


@process
class TpcRecoveryDropsReadLocks(TwoPhaseCommit):
    """Reacquires only the write locks on recovery."""

    def resume_in_doubt_transactions(self, ctx: Context) -> None:
        super().resume_in_doubt_transactions(ctx)
        for tx, r in self.prepared.items():
            self.locks = self.locks.acquire(tx, (), dict(r.writes))


@process(clock=True, client=ChainClient)
class ChainKeepsEarlyUpdates(ChainServer):
    """Keeps out-of-order updates across a reconfiguration."""

    def receive_pong(self, ctx: Context, src: NodeId, m: Any) -> None:
        early = self.early
        super().receive_pong(ctx, src, m)
        self.early = early


@pytest.mark.parametrize(
    ("mutant", "name", "seed"),
    [
        (RumorLimitNotReset, "hunt-rumors", 20),
        (BullyAnyoneAnswersProbe, "hunt-victors", 15),
        (PaxosAcceptKeepsOldBallot, "hunt-ballots", 1),
        (TpcRecoveryDropsReadLocks, "hunt-isolation", 6),
        (ChainKeepsEarlyUpdates, "hunt-chain", 126),
    ],
)
def test_mutant_fails_where_the_correct_protocol_passes(mutant: type, name: str, seed: int) -> None:
    correct = load(name)
    value = yaml.safe_load(Path(str(correct.source)).read_text(encoding="utf-8"))
    path, protocol = f"{__name__}:{mutant.__name__}", value["protocol"]
    value["protocol"] = {**protocol, "server": path} if isinstance(protocol, dict) else path
    assert run_scenario(correct, seed, trace=False).verdict.verdict == "ok"
    assert run_scenario(from_value(value), seed, trace=False).verdict.verdict == "violated"
