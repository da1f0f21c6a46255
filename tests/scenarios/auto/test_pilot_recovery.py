"""The pilot measures the protocol's reaction to a crash, and not the wait for the next call."""

import pytest

import splitbrain as sb
from splitbrain.scenarios.auto.pilot import run_pilot


@sb.operation
class Query:
    pass


@sb.message
class Question:
    pass


@sb.message
class Answer:
    pass


@sb.observation
class Unanswered:
    pass


@sb.timer
class Deadline:
    pass


@sb.timer
class Tick:
    pass


@sb.process
class Asker:
    """Asks its peers at each call, and waits 70 ms for their answers."""

    peers: tuple[sb.NodeId, ...]
    awaited: int = sb.volatile(0)

    @sb.on_operation(Query)
    def query(self, ctx, id, op):
        self.awaited = len(self.peers)
        for peer in self.peers:
            ctx.send(peer, Question())
        self.wait(ctx)
        ctx.reply(id, sb.ok())

    def wait(self, ctx):
        ctx.set_timer(Deadline(), after=70 * sb.MS)

    @sb.on(Question)
    def receive_question(self, ctx, src, m):
        ctx.send(src, Answer())

    @sb.on(Answer)
    def receive_answer(self, ctx, src, m):
        self.awaited -= 1

    @sb.on_timer(Deadline)
    def give_up(self, ctx, t):
        if self.awaited:
            ctx.observe(Unanswered())


@sb.process
class PollingAsker(Asker):
    """Gives up at the seventh tick of 10 ms, so no chain of causes leads back to the call."""

    ticks_left: int = sb.volatile(0)

    def on_start(self, ctx):
        ctx.set_timer(Tick(), after=10 * sb.MS)

    def wait(self, ctx):
        self.ticks_left = 7

    @sb.on_timer(Tick)
    def tick(self, ctx, t):
        self.ticks_left -= 1
        if self.ticks_left == 0:
            self.give_up(ctx, t)
        ctx.set_timer(t, after=10 * sb.MS)


@sb.process(clock=True)
class LeasingAsker(Asker):
    """Has no timer. It gives up at the first call after 500 ms without all answers."""

    answered_us: int = sb.volatile(0)

    @sb.on_operation(Query)
    def query(self, ctx, id, op):
        if not self.awaited:
            self.answered_us = ctx.now()
        elif ctx.now() - self.answered_us >= 500 * sb.MS:
            ctx.observe(Unanswered())
        super().query(ctx, id, op)

    def wait(self, ctx):
        pass


def pilot_of(protocol, every_ms, **more):
    calls = {"at": "1ms", "every": f"{every_ms}ms", "times": 6000 // every_ms, "invoke": "Query"}
    scenario = {
        "protocol": protocol,
        "nodes": 3,
        "link": "1ms",
        "workload": [calls | {"node": "n1"}, calls | {"node": "n2"}],
        "duration": "6s",
    }
    return run_pilot(sb.load(scenario | more))


@pytest.mark.parametrize("protocol", [Asker, PollingAsker])
def test_time_scale_is_the_timeout_however_rare_the_calls(protocol):
    assert pilot_of(protocol, every_ms=900).time_scale_us == 70 * sb.MS


def test_later_calls_do_not_hide_a_timeout_that_has_no_timer():
    assert pilot_of(LeasingAsker, every_ms=100).time_scale_us == 500 * sb.MS


def test_earlier_release_counts_the_wait_for_the_next_call():
    assert pilot_of(Asker, every_ms=900, release="1.1").recovery_us == 771 * sb.MS
