"""Wrong protocols that meet an exemption's condition without its reason, and correct ones."""

import splitbrain as sb
from splitbrain.protocols.commit.messages import Began, Vote, VotesDue
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit
from splitbrain.protocols.detectors.heartbeat import PushHeartbeat
from splitbrain.protocols.detectors.ping_ack import AnswerDue, PingAck
from splitbrain.protocols.dissemination.rumor import Learned as LearnedText
from splitbrain.protocols.dissemination.rumor import Publish, RumorMongering


@sb.process(clock=True)
class DiscardsNews(RumorMongering):
    """Wrong: acknowledges the rumor "news", and discards it."""

    @sb.on_operation(Publish)
    def publish(self, ctx, id, op):
        if op.rumor == "news":
            ctx.reply(id, sb.ok())
        else:
            super().publish(ctx, id, op)


@sb.process(clock=True)
class HoardsNews(DiscardsNews):
    """Wrong: the source of the rumor "news" learns it, and tells nobody."""

    @sb.on_operation(Publish)
    def publish(self, ctx, id, op):
        if op.rumor == "news":
            ctx.observe(LearnedText(op.rumor))
        super().publish(ctx, id, op)


@sb.message
class News:
    pass


@sb.process(clock=True)
class TellsOnlyN1(HoardsNews):
    """Wrong: the source of the rumor "news" sends it to n1, which does not pass it on."""

    @sb.on_operation(Publish)
    def publish(self, ctx, id, op):
        if op.rumor == "news":
            ctx.send("n1", News())
        super().publish(ctx, id, op)

    @sb.on(News)
    def receive_news(self, ctx, src, m):
        ctx.observe(LearnedText("news"))


@sb.process(clock=True)
class RefusesNews(RumorMongering):
    """Correct: tells the client that it does not take the rumor "news"."""

    @sb.on_operation(Publish)
    def publish(self, ctx, id, op):
        if op.rumor == "news":
            ctx.reply(id, sb.fail("busy"))
        else:
            super().publish(ctx, id, op)


@sb.process(clock=True)
class TagsRumors(RumorMongering):
    """Correct: identifies a rumor by its source and its text."""

    @sb.on_operation(Publish)
    def publish(self, ctx, id, op):
        super().publish(ctx, id, Publish(f"{self.me}:{op.rumor}"))


@sb.timer
class Dequeue:
    rumor: str


@sb.process(clock=True)
class QueuesRumors(RumorMongering):
    """Correct: keeps a rumor in memory for a second before it spreads it."""

    @sb.on_operation(Publish)
    def publish(self, ctx, id, op):
        ctx.set_timer(Dequeue(op.rumor), after=sb.SECOND)
        ctx.reply(id, sb.ok())

    @sb.on_timer(Dequeue)
    def dequeue(self, ctx, t):
        self.sync_cycle_with_clock(ctx)
        self.learn_rumor(ctx, t.rumor)


@sb.observation
class Learned:
    rumor: int


@sb.message
class Flood:
    number: int


@sb.process
class NumbersRumors:
    """Correct: identifies a rumor by the id of its operation."""

    me: sb.NodeId
    peers: tuple[sb.NodeId, ...] = ()

    @sb.on_operation(Publish)
    def publish(self, ctx, id, op):
        ctx.observe(Learned(id))
        for peer in self.peers:
            ctx.send(peer, Flood(id))
        ctx.reply(id, sb.ok())

    @sb.on(Flood)
    def receive_flood(self, ctx, src, m):
        ctx.observe(Learned(m.number))


@sb.process
class AwaitsVotesForEver(TwoPhaseCommit):
    """Wrong: has no timeout for the votes."""

    @sb.on_timer(VotesDue)
    def on_vote_timeout(self, ctx, t):
        pass


@sb.process
class AbortsAtOnce(TwoPhaseCommit):
    """Wrong: aborts its second transaction without waiting for a vote."""

    def begin_transaction(self, ctx, id, op):
        super().begin_transaction(ctx, id, op)
        if self.begun == 2:
            self.decide(ctx, (self.me, self.boots, self.begun), False, "impatient")


@sb.process
class AbortsUnanimous(TwoPhaseCommit):
    """Wrong: aborts although it has counted a yes from every participant."""

    def on_all_voted_yes(self, ctx, tx):
        self.decide(ctx, tx, False, "contrary")


class _UnlistingContext:
    """Passes everything on to a context, but lists no participants in `Began`."""

    def __init__(self, ctx):
        self._ctx = ctx

    def __getattr__(self, name):
        return getattr(self._ctx, name)

    def observe(self, seen):
        self._ctx.observe(Began(seen.tx, ()) if isinstance(seen, Began) else seen)


@sb.process
class ReadersLeave(TwoPhaseCommit):
    """Correct: the lone participant of a read keeps nothing, and emits what the manual says."""

    def begin_transaction(self, ctx, id, op):
        super().begin_transaction(ctx if op.write else _UnlistingContext(ctx), id, op)

    def vote_yes(self, ctx, record, found):
        if record.writes:
            super().vote_yes(ctx, record, found)
        else:
            ctx.send(record.coordinator, Vote(record.tx, True, found))


@sb.process(clock=True)
class TrustsEveryone(PushHeartbeat):
    """Wrong: never suspects."""

    def suspect_peer_or_postpone(self, ctx, name, peer):
        pass


@sb.process(clock=True)
class MayRelay(TrustsEveryone):
    """Handles a message of its own, through which a third node could affect a pair."""

    @sb.on(Flood)
    def receive_flood(self, ctx, src, m):
        pass


@sb.process(clock=True)
class NeverTimesOut(PingAck):
    """Wrong: waits for an ack for ever."""

    @sb.on_timer(AnswerDue)
    def on_ack_timeout(self, ctx, t):
        pass
