"""An eventually perfect failure detector, whose timeouts grow with each mistake.

Chandra and Toueg, "Unreliable Failure Detectors for Reliable Distributed Systems", Journal of the
ACM 43(2), 1996, figure 10.

The paper's processes do not recover. Here heartbeats are numbered within an epoch that counts
restarts, so that a monitor can tell a restart from a mistake, and a late copy from a sign of life.
The seeded bugs at the end are model-labelled.
"""

import splitbrain as sb


@sb.message
class Alive:
    """A heartbeat."""

    epoch: int
    number: int


@sb.timer
class HeartbeatDue:
    """The next heartbeat should be sent."""


@sb.timer
class Silent:
    """The timeout for `peer` has passed without a heartbeat."""

    peer: sb.NodeId


@sb.observation
class Suspect:
    """The monitor suspects that `peer` has crashed."""

    detector: str
    peer: sb.NodeId


@sb.observation
class Trust:
    """The monitor no longer suspects `peer`."""

    detector: str
    peer: sb.NodeId


@sb.contract(emits=("Suspect", "Trust"))
@sb.process
class EventuallyPerfect:
    """A node that sends heartbeats to all peers, and monitors them all."""

    me: sb.NodeId
    peers: tuple[sb.NodeId, ...]
    detector: str = "chandra-toueg"
    interval_us: int = 500 * sb.MS
    timeout_us: int = 2 * sb.SECOND
    increment_us: int = 250 * sb.MS

    epoch: int = sb.durable(0)
    sent: int = sb.volatile(0)
    latest: sb.Map[sb.NodeId, Alive] = sb.volatile(sb.Map())
    mistakes: sb.Map[sb.NodeId, int] = sb.volatile(sb.Map())
    suspected: frozenset[sb.NodeId] = sb.volatile(frozenset())

    def on_start(self, ctx: sb.Context) -> None:
        self.epoch += 1
        self.watch_all(ctx)
        self.send_heartbeat(ctx, HeartbeatDue())

    def watch_all(self, ctx: sb.Context) -> None:
        for peer in self.peers:
            self.watch(ctx, peer)

    def watch(self, ctx: sb.Context, peer: sb.NodeId) -> None:
        timeout = self.timeout_us + self.increment_us * self.mistakes.get(peer, 0)
        ctx.set_timer(Silent(peer), after=timeout)

    def recipients(self) -> tuple[sb.NodeId, ...]:
        return self.peers

    @sb.on_timer(HeartbeatDue)
    def send_heartbeat(self, ctx: sb.Context, timer: HeartbeatDue) -> None:
        self.sent += 1
        for peer in self.recipients():
            ctx.send(peer, Alive(self.epoch, self.sent))
        ctx.set_timer(timer, after=self.interval_us)

    @sb.on(Alive)
    def receive_heartbeat(self, ctx: sb.Context, src: sb.NodeId, m: Alive) -> None:
        previous = self.latest.get(src, Alive(0, 0))
        if (m.epoch, m.number) <= (previous.epoch, previous.number):
            return
        self.latest = self.latest.set(src, m)
        if src in self.suspected:
            self.suspected -= {src}
            ctx.observe(Trust(self.detector, src))
            if m.epoch == previous.epoch:
                self.mistakes = self.mistakes.set(src, self.mistakes.get(src, 0) + 1)
        self.watch(ctx, src)

    @sb.on_timer(Silent)
    def suspect(self, ctx: sb.Context, timer: Silent) -> None:
        self.suspected |= {timer.peer}
        ctx.observe(Suspect(self.detector, timer.peer))


@sb.process
class VolatileEpoch(EventuallyPerfect):
    """Bug: the epoch starts over after a crash."""

    epoch: int = sb.volatile(0)


class WatchesAfterFirstHeartbeat(EventuallyPerfect):
    """Bug: a peer's timeout starts only with its first heartbeat."""

    def watch_all(self, ctx: sb.Context) -> None:
        pass


class SkipsSuspects(EventuallyPerfect):
    """Bug: sends no heartbeats to the peers that it suspects."""

    def recipients(self) -> tuple[sb.NodeId, ...]:
        return tuple(peer for peer in self.peers if peer not in self.suspected)
