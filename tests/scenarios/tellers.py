"""A class that records the order of its messages and timers, for the tests of scripts."""

import splitbrain as sb


@sb.message
class Note:
    number: int


@sb.timer
class Alarm:
    number: int


@sb.operation
class Tell:
    number: int


def hears_in_order(state):
    return all(list(node.heard) == sorted(node.heard) for node in state.values())


@sb.assumes(early_timers=True)
@sb.contract(always=[hears_in_order])
@sb.process
class Teller:
    me: sb.NodeId
    peers: tuple[sb.NodeId, ...]
    heard: tuple[int, ...] = sb.durable(())

    def on_start(self, ctx):
        ctx.set_timer(Alarm(8), after=8 * sb.SECOND)
        ctx.set_timer(Alarm(9), after=9 * sb.SECOND)

    @sb.on_operation(Tell)
    def tell(self, ctx, id, operation):
        for node in (*self.peers, self.me):
            ctx.send(node, Note(operation.number))
        ctx.reply(id, sb.ok())

    @sb.on(Note)
    def hear(self, ctx, src, note):
        self.heard += (note.number,)

    @sb.on_timer(Alarm)
    def ring(self, ctx, alarm):
        self.heard += (alarm.number,)
