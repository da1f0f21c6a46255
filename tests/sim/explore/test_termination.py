"""An end-of-run property does not pass while some execution escapes it by never ending."""

import pytest

import splitbrain as sb
from splitbrain.sim.explore import parallel
from splitbrain.sim.explore.explorer import explore


@sb.message
class Offer:
    pass


@sb.message
class Thanks:
    pass


@sb.timer
class Resend:
    pass


@sb.process
class Courier:
    """Node a offers something to b until b thanks it."""

    me: sb.NodeId
    has: bool = sb.volatile(False)

    def on_start(self, ctx):
        if self.me == "a":
            ctx.send("b", Offer())
            ctx.set_timer(Resend(), after=sb.SECOND)

    @sb.on_timer(Resend)
    def resend(self, ctx, timer):
        ctx.send("b", Offer())
        ctx.set_timer(timer, after=sb.SECOND)

    @sb.on(Offer)
    def receive_offer(self, ctx, src, m):
        self.has = True
        ctx.send(src, Thanks())

    @sb.on(Thanks)
    def receive_thanks(self, ctx, src, m):
        ctx.cancel_timer(Resend())


class OnlyWaits(Courier):
    def resend(self, ctx, timer):
        ctx.set_timer(timer, after=sb.SECOND)


class GivesUp(Courier):
    def resend(self, ctx, timer):
        pass


class ThanksOnce(Courier):
    def receive_offer(self, ctx, src, m):
        if not self.has:
            super().receive_offer(ctx, src, m)


@sb.process
class Bounces:
    """If b's own message overtakes a's, they exchange messages forever."""

    me: sb.NodeId
    has: bool = sb.volatile(False)
    stubborn: bool = sb.volatile(False)

    def on_start(self, ctx):
        ctx.send("b", Offer() if self.me == "a" else Thanks())

    @sb.on(Thanks)
    def receive_thanks(self, ctx, src, m):
        self.stubborn = not self.has

    @sb.on(Offer)
    def receive_offer(self, ctx, src, m):
        if self.me == "a" or self.stubborn:
            ctx.send(src, m)
        else:
            self.has = True


def model(cls, predicate=lambda state: state["b"].has, **bounds):
    properties = (sb.at_end("delivered", predicate),)
    return sb.Model(nodes={n: cls(me=n) for n in "ab"}, properties=properties, **bounds)


BOUNDS = [{"timeouts": 0}, {"timeouts": 2}, {"messages": 2}, {"timeouts": 1, "network": "fifo"}]


@pytest.mark.parametrize("bounds", BOUNDS)
def test_a_retry_that_never_resends_is_inconclusive(bounds):
    found = explore(model(OnlyWaits, drops=1, **bounds))
    assert (found.verdict.verdict, found.verdict.rule) == ("unknown", "final-state")
    assert found.verdict.counts["final-state"] > 0
    assert [one.step.kind for one in found.paths["delivered"].steps] == ["drop"]


@pytest.mark.parametrize("bounds", BOUNDS)
@pytest.mark.parametrize("cls", [Courier, ThanksOnce])
def test_a_retry_that_succeeds_passes_even_if_it_is_cut_off_or_goes_on(cls, bounds):
    assert explore(model(cls, drops=1, **bounds)).verdict.verdict == "ok"


@pytest.mark.moderate
@pytest.mark.parametrize(("cls", "verdict"), [(OnlyWaits, "unknown"), (Courier, "ok")])
@pytest.mark.parametrize(
    "options", [{"strategy": "dfs"}, {"strategy": "iddfs"}, {"reduction": True}, {"workers": 2}]
)
def test_every_exhaustive_search_agrees(cls, verdict, options, monkeypatch):
    monkeypatch.setattr(parallel, "MIN_STATES_PER_WORKER", 0)
    assert explore(model(cls, drops=1, timeouts=1), **options).verdict.verdict == verdict


def test_a_retry_succeeds_after_a_partition_heals():
    assert explore(model(Courier, partitions=1, timeouts=1)).verdict.verdict == "ok"


def test_a_continuation_sees_the_parameters_that_on_start_derived():
    @sb.process
    class Derives(Courier):
        target: str = "a"

        def on_start(self, ctx):
            self.target = "b"
            super().on_start(ctx)

        def resend(self, ctx, timer):
            ctx.send(self.target, Offer())

    assert explore(model(Derives, drops=1, timeouts=0)).verdict.verdict == "ok"


def test_a_failure_just_beyond_the_bounds_is_inconclusive():
    assert explore(model(GivesUp, drops=1, timeouts=0)).verdict.verdict == "unknown"
    assert explore(model(GivesUp, drops=1, timeouts=1)).verdict.verdict == "violated"


def test_an_endless_exchange_of_messages_is_inconclusive():
    verdict = explore(model(Bounces)).verdict
    assert (verdict.verdict, verdict.counts["final-state"]) == ("unknown", 1)


def test_a_predicate_may_raise_before_the_end():
    found = explore(model(Courier, lambda state: 1 / state["b"].has > 0, drops=1, timeouts=0))
    assert found.verdict.verdict == "ok"
