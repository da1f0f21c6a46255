"""The searches of the election, membership, snapshot and Byzantine protocols test their claims.

Each bug is run at a seed that is known to find it. If a change to a search moves that seed,
``splitbrain fuzz tests.protocols.test_searches_of_subclasses:NAME`` finds another.
"""

import pytest

import splitbrain as sb
from splitbrain.protocols.api import Map, on, on_operation, on_timer
from splitbrain.protocols.client import ok
from splitbrain.protocols.consensus.pbft.messages import PrePrepare
from splitbrain.protocols.consensus.pbft.replica import Pbft
from splitbrain.protocols.election.bully import AnswersDue, Bully, LeaderDue
from splitbrain.protocols.election.ring import ChangRoberts
from splitbrain.protocols.machines import kv
from splitbrain.protocols.membership.lifeguard import Lifeguard
from splitbrain.protocols.membership.swim import Swim
from splitbrain.protocols.ordering.chandy_lamport import Balance, Bank, Part, Pay
from splitbrain.protocols.replication.local_reads import LocalReads

pytestmark = pytest.mark.slow


class TakesOverAtOnce(Bully):
    @on_timer(LeaderDue)
    def on_leader_timeout(self, ctx, t):
        self.win_election(ctx, AnswersDue())


class RanksByPosition(ChangRoberts):
    @property
    def own_id(self):
        return self.members.index(self.me)


class ReplacesOrders(Pbft):
    @on(PrePrepare)
    def receive_pre_prepare(self, ctx, src, m):
        sequence = m.signed.value.sequence
        if self.orders.get(sequence, m.signed) != m.signed and m.signed.value.view == self.view:
            self.orders = self.orders.delete(sequence)
        super().receive_pre_prepare(ctx, src, m)


class GossipsOnce(Swim):
    def updates_to_piggyback(self, dst):
        updates = super().updates_to_piggyback(dst)
        self.spreading = Map()
        return updates


class LifeguardGossipsOnce(GossipsOnce, Lifeguard):
    pass


class NeverDelivers(LocalReads):
    def is_deliverable(self, sender, m):
        return False


class ForgetsLocalWrites(LocalReads):
    @on_operation(kv.Get)
    def handle_local_get(self, ctx, id, op):
        ctx.reply(id, ok(None))


class ShowsOpeningBalance(Bank):
    @on_operation(Balance)
    def handle_balance_query(self, ctx, id, op):
        ctx.reply(id, ok(100))


class OnlyPromisesToPay(Bank):
    @on_operation(Pay)
    def handle_pay_request(self, ctx, id, op):
        ctx.reply(id, ok(self.balance - op.amount))


class ShowsBalanceBeforePaying(Bank):
    @on_operation(Pay)
    def handle_pay_request(self, ctx, id, op):
        ctx.reply(id, ok(self.balance))
        self.send_payment(ctx, op.to, op.amount)


class OmitsOwnPart(Bank):
    @on(Part)
    def receive_snapshot_report(self, ctx, src, m):
        super().receive_snapshot_report(ctx, src, Part(m.snapshot, 0) if src == self.me else m)


def run(search, cls, seed):
    return sb.run(search, protocol=f"{__name__}:{cls.__name__}", seed=seed, trace=False)


@pytest.mark.parametrize(
    ("search", "cls", "seed", "why"),
    [
        ("fuzz-bully", TakesOverAtOnce, 4, " lead"),
        ("fuzz-chang-roberts", RanksByPosition, 1, "for the leader, although n3 has id 18"),
        ("fuzz-pbft", ReplacesOrders, 6, "have prepared different requests"),
        ("fuzz-swim", GossipsOnce, 10, "did not yet suspect it"),
        ("fuzz-lifeguard", LifeguardGossipsOnce, 10, "did not yet suspect it"),
        ("fuzz-local-reads", NeverDelivers, 2, "n2 ends with k1 = None"),
        ("fuzz-local-reads", ForgetsLocalWrites, 2, "not causal memory"),
        ("fuzz-chandy-lamport", ShowsOpeningBalance, 1, "with 100, but its balance is"),
        ("fuzz-chandy-lamport", OnlyPromisesToPay, 2, "it has not debited 3"),
        ("fuzz-chandy-lamport", ShowsBalanceBeforePaying, 2, "with 100, but 97 remained"),
        ("fuzz-chandy-lamport", OmitsOwnPart, 1, "but the bank has 300"),
    ],
)
def test_search_finds_the_bug_and_passes_the_bundled_class(search, cls, seed, why):
    verdict = run(search, cls, seed).verdict
    assert verdict.verdict == "violated"
    assert why in verdict.why
    assert sb.run(search, seed=seed, trace=False).verdict.verdict == "ok"


class Pram(LocalReads):
    order: str = "fifo"


class Unordered(LocalReads):
    order: str = "none"


@pytest.mark.parametrize("cls", [Pram, Unordered])
def test_store_with_its_own_order_owes_no_stronger_model(cls):
    sequential = sb.run("fuzz-local-reads", seed=1, trace=False)
    assert "sequential" in dict(sequential.checks)
    assert run("fuzz-local-reads", cls, 1).verdict.verdict == "ok"
