"""Protocols that act only when they are called, each with another kind of timeout."""

import splitbrain as sb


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
