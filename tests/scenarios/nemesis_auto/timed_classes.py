"""Classes whose bugs, or whose repairs, need much longer than their heartbeats."""

import splitbrain as sb


@sb.operation
class Reserve:
    pass


@sb.message
class Claim:
    pass


@sb.message
class Granted:
    pass


@sb.message
class Beat:
    pass


@sb.timer
class Lapse:
    pass


@sb.timer
class BeatDue:
    pass


def one_guest(state):
    """At most one node has the room."""
    return sum(node.has_room for node in state.values()) <= 1


@sb.contract(always=[one_guest])
@sb.assumes(early_timers=False)
@sb.process
class Room:
    """Correct: the first node gives the room away once."""

    members: tuple[sb.NodeId, ...]
    is_taken: bool = sb.durable(False)
    has_room: bool = sb.volatile(False)

    @sb.on_operation(Reserve)
    def reserve(self, ctx, id, op):
        ctx.send(self.members[0], Claim())
        ctx.reply(id, sb.ok())

    @sb.on(Claim)
    def claim(self, ctx, src, message):
        if self.is_free(ctx):
            self.take(ctx)
            ctx.send(src, Granted())

    def is_free(self, ctx):
        return not self.is_taken

    def take(self, ctx):
        self.is_taken = True

    @sb.on(Granted)
    def granted(self, ctx, src, message):
        self.has_room = True


@sb.process
class BeatingRoom(Room):
    """Correct. Its heartbeats set the time scale, and make a wait cost events."""

    beat_us: int = 100 * sb.MS

    def on_start(self, ctx):
        ctx.set_timer(BeatDue(), after=self.beat_us)

    @sb.on_timer(BeatDue)
    def beat(self, ctx, timer):
        ctx.set_timer(timer, after=self.beat_us)


@sb.process
class LapsesByTimer(BeatingRoom):
    """A reservation lapses after 45 s, but its guest stays."""

    def take(self, ctx):
        self.is_taken = True
        ctx.set_timer(Lapse(), after=45 * sb.SECOND)

    @sb.on_timer(Lapse)
    def lapse(self, ctx, timer):
        self.is_taken = False


class LapsesAfterRestart(LapsesByTimer):
    """Takes the room itself 45 s after a restart, so no run without faults sets that timer."""

    def take(self, ctx):
        self.is_taken = True

    def on_start(self, ctx):
        super().on_start(ctx)
        if self.is_taken:
            ctx.set_timer(Lapse(), after=45 * sb.SECOND)

    def lapse(self, ctx, timer):
        self.has_room = True


@sb.process(clock=True)
class LapsesByConstant(Room):
    free_at: int = sb.durable(0)

    def is_free(self, ctx):
        return ctx.now() >= self.free_at

    def take(self, ctx):
        self.free_at = ctx.now() + 20 * sb.MINUTE


@sb.process(clock=True)
class LapsesByParameter(LapsesByConstant):
    stay_us: int = 26 * 60 * sb.MINUTE  # longer than any guess

    def take(self, ctx):
        self.free_at = ctx.now() + self.stay_us


@sb.process(clock=True)
class BeatsAndLapses(BeatingRoom):
    """Its 26 hours are millions of heartbeats."""

    stay_us: int = 26 * 60 * sb.MINUTE
    free_at: int = sb.durable(0)

    is_free = LapsesByConstant.is_free
    take = LapsesByParameter.take


@sb.timer
class CheckOut:
    pass


@sb.process
class LeavesByTimer(Room):
    """Correct unless a guest is paused: it leaves 300 ms after asking, before the room lapses."""

    is_asking: bool = sb.volatile(False)
    has_asked: bool = sb.durable(False)

    def on_start(self, ctx):
        if self.is_taken:
            self.take(ctx)

    def reserve(self, ctx, id, op):
        if not self.has_asked:  # only once, so that no grant is a stale one
            self.has_asked = self.is_asking = True
            ctx.set_timer(CheckOut(), after=300 * sb.MS)
            ctx.send(self.members[0], Claim())
        ctx.reply(id, sb.ok())

    def take(self, ctx):
        self.is_taken = True
        ctx.set_timer(Lapse(), after=700 * sb.MS)

    def granted(self, ctx, src, message):
        self.has_room = self.is_asking

    @sb.on_timer(CheckOut)
    def check_out(self, ctx, timer):
        self.has_room = self.is_asking = False

    @sb.on_timer(Lapse)
    def lapse(self, ctx, timer):
        self.is_taken = False


# -- liveness -------------------------------------------------------------------------------------


@sb.operation
class Raise:
    pass


@sb.message
class Level:
    height: int


@sb.timer
class SyncDue:
    pass


def level(state):
    """All nodes have the same height."""
    return len({node.height for node in state.values()}) <= 1


@sb.contract(eventually=[level])
@sb.process
class Syncs:
    """Correct: a node tells its height to the next peer in turn, every four minutes."""

    peers: tuple[sb.NodeId, ...]
    sync_us: int = 4 * sb.MINUTE
    beat_us: int = 500 * sb.MS
    height: int = sb.durable(0)
    turn: int = sb.durable(0)

    def on_start(self, ctx):
        ctx.set_timer(SyncDue(), after=self.sync_us)
        ctx.set_timer(BeatDue(), after=self.beat_us)

    @sb.on_timer(BeatDue)
    def beat(self, ctx, timer):
        ctx.set_timer(timer, after=self.beat_us)

    @sb.on_operation(Raise)
    def raise_height(self, ctx, id, op):
        self.height += 1
        ctx.reply(id, sb.ok())

    @sb.on_timer(SyncDue)
    def sync(self, ctx, timer):
        self.turn += 1
        if self.peers:
            ctx.send(self.peers[self.turn % len(self.peers)], Level(self.height))
        ctx.set_timer(timer, after=self.sync_us)

    @sb.on(Level)
    def learn(self, ctx, src, message):
        self.height = max(self.height, message.height)


class IgnoresSync(Syncs):
    def learn(self, ctx, src, message):
        pass


@sb.process(clock=True)
class SyncsByClock(Syncs):
    """Correct: no timer shows its period."""

    synced_at: int = sb.volatile(0)

    def on_start(self, ctx):
        ctx.set_timer(BeatDue(), after=self.beat_us)

    def beat(self, ctx, timer):
        super().beat(ctx, timer)
        if ctx.now() - self.synced_at >= self.sync_us:
            self.synced_at = ctx.now()
            for peer in self.peers:
                ctx.send(peer, Level(self.height))


@sb.process(clock=True)
class SyncsByConstant(SyncsByClock):
    """Correct: nothing at all shows its period."""

    sync_us = 0

    def beat(self, ctx, timer):
        if ctx.now() - self.synced_at >= 4 * sb.MINUTE:
            super().beat(ctx, timer)
        ctx.set_timer(timer, after=self.beat_us)


class BacksOffForEver(IgnoresSync):
    def on_start(self, ctx):
        ctx.set_timer(SyncDue(), after=self.sync_us)

    def sync(self, ctx, timer):
        self.turn += 1
        ctx.set_timer(timer, after=self.sync_us * 2**self.turn)


def below_three(state):
    return all(node.height < 3 for node in state.values())


class RaisesAtEachBeat(IgnoresSync):
    """Breaks `below_three` during a calm."""

    def beat(self, ctx, timer):
        super().beat(ctx, timer)
        self.turn += 1
        if self.turn > 400 and self.height:
            self.height += 1
