"""Small protocols that extend no bundled class. They share a module, whose names tell nothing."""

import splitbrain as sb
from splitbrain.protocols.machines import MACHINES, Machine
from splitbrain.protocols.machines.kv import Append, Cas, Get


@sb.timer
class Tick:
    pass


# -- stores ---------------------------------------------------------------------------------------


@sb.process
class FirstNodeStore:
    """Linearizable, but only the first node serves."""

    me: sb.NodeId
    members: tuple[sb.NodeId, ...]
    initial: Machine = MACHINES["kv"]()
    machine: Machine | None = sb.durable(None)
    answers: sb.Map = sb.durable(sb.Map())

    @sb.on(sb.Request)
    def receive_request(self, ctx, src, m):
        if self.me != self.members[0]:
            ctx.send(src, sb.Response(m.session, m.sequence, sb.fail(sb.NOT_LEADER)))
        elif outcome := self.execute(m):
            ctx.send(src, sb.Response(m.session, m.sequence, outcome))

    def execute(self, m):
        number, answer = self.answers.get(m.client, ((0, 0), None))
        if (m.session, m.sequence) < number:
            return None
        if (m.session, m.sequence) > number:
            self.machine, answer = (self.machine or self.initial).apply(m.command)
            self.answers = self.answers.set(m.client, ((m.session, m.sequence), answer))
        return sb.ok(answer)


class Register(FirstNodeStore):
    def execute(self, m):
        return sb.fail("unsupported") if isinstance(m.command, Cas | Append) else super().execute(m)


class IgnoresCas(FirstNodeStore):
    def execute(self, m):
        return None if isinstance(m.command, Cas) else super().execute(m)


class UnsureOfCas(FirstNodeStore):
    def execute(self, m):
        return sb.info("unknown") if isinstance(m.command, Cas) else super().execute(m)


class RaisesOnCas(FirstNodeStore):
    def execute(self, m):
        if isinstance(m.command, Cas):
            raise NotImplementedError
        return super().execute(m)


class ReadOnly(FirstNodeStore):
    def execute(self, m):
        return super().execute(m) if isinstance(m.command, Get) else sb.fail("read-only")


class WriteOnly(FirstNodeStore):
    def execute(self, m):
        return sb.fail("write-only") if isinstance(m.command, Get) else super().execute(m)


class SometimesUnsure(FirstNodeStore):
    """Correct: every fifth request has an unknown outcome."""

    def execute(self, m):
        outcome = super().execute(m)
        return sb.info("contended") if outcome and m.sequence % 5 == 0 else outcome


class LocksKeyAfterRestart(FirstNodeStore):
    boots: int = sb.durable(0)

    def on_start(self, ctx):
        self.boots += 1

    def execute(self, m):
        return sb.fail("locked") if self.boots > 1 and m.command.key == "k2" else super().execute(m)


class NeedsKey(FirstNodeStore):
    """Correct: like memcached, it refuses to change a key that does not exist."""

    def execute(self, m):
        is_missing = m.command.key not in (self.machine or self.initial).items
        if isinstance(m.command, Cas | Append) and is_missing:
            return sb.fail("not found")
        return super().execute(m)


class CounterStore(FirstNodeStore):
    initial: Machine = MACHINES["counter"]()


@sb.assumes(crashes="none")
class NeverCrashes(FirstNodeStore):
    pass


class StaleViews(FirstNodeStore):
    """Sequentially consistent: a client reads the store as of its own last write."""

    views: sb.Map = sb.durable(sb.Map())

    def execute(self, m):
        if isinstance(m.command, Get):
            return sb.ok(self.views.get(m.client, self.initial).apply(m.command)[1])
        before = self.answers
        outcome = super().execute(m)
        if self.answers != before:
            self.views = self.views.set(m.client, self.machine)
        return outcome


# -- gossip ---------------------------------------------------------------------------------------

FLOOD_PERIOD_US = 300 * sb.MS


@sb.operation
class Spread:
    news: str


@sb.observation
class Learned:
    rumor: str


@sb.message
class Known:
    rumors: frozenset


@sb.process
class Flood:
    peers: tuple[sb.NodeId, ...]
    known: frozenset = sb.durable(frozenset())
    published: frozenset = sb.durable(frozenset())

    def on_start(self, ctx):
        ctx.set_timer(Tick(), after=FLOOD_PERIOD_US)

    @sb.on_operation(Spread)
    def spread(self, ctx, id, op):
        self.published |= {op.news}
        self.learn(ctx, "", Known(self.published))
        self.tick(ctx, Tick())
        ctx.reply(id, sb.ok())

    @sb.on(Known)
    def learn(self, ctx, src, m):
        for rumor in sorted(m.rumors - self.known):
            ctx.observe(Learned(rumor))
        self.known |= m.rumors

    @sb.on_timer(Tick)
    def tick(self, ctx, t):
        for peer in self.peers:
            ctx.send(peer, Known(self.repeated()))
        ctx.set_timer(t, after=FLOOD_PERIOD_US)

    def repeated(self):
        return self.known


class BestEffort(Flood):
    def repeated(self):
        return self.published


class OnlyFirstRumor(Flood):
    @sb.on_operation(Spread)
    def spread(self, ctx, id, op):
        if self.known:
            ctx.reply(id, sb.ok())
        else:
            super().spread(ctx, id, op)


class RaisesOnSpread(Flood):
    @sb.on_operation(Spread)
    def spread(self, ctx, id, op):
        raise KeyError(op.news)


class NeedsFanout(Flood):
    fanout: int


# -- failure detectors ----------------------------------------------------------------------------


@sb.observation
class Suspect:
    peer: sb.NodeId


@sb.observation
class Trust:
    peer: sb.NodeId


@sb.message
class Beat:
    pass


@sb.timer
class Silence:
    peer: sb.NodeId


@sb.process
class Watcher:
    peers: tuple[sb.NodeId, ...]
    period_us: int = 2 * sb.MS

    def on_start(self, ctx):
        self.beat(ctx, Tick())
        for peer in self.peers:
            ctx.set_timer(Silence(peer), after=3 * self.period_us)

    @sb.on_timer(Tick)
    def beat(self, ctx, t):
        for peer in self.peers:
            ctx.send(peer, Beat())
        ctx.set_timer(t, after=self.period_us)

    @sb.on(Beat)
    def receive_beat(self, ctx, src, m):
        ctx.observe(Trust(src))
        ctx.set_timer(Silence(src), after=3 * self.period_us)

    @sb.on_timer(Silence)
    def suspect(self, ctx, t):
        ctx.observe(Suspect(t.peer))


class Unforgiving(Watcher):
    period_us: int = 100 * sb.MS

    @sb.on(Beat)
    def receive_beat(self, ctx, src, m):
        ctx.set_timer(Silence(src), after=3 * self.period_us)


@sb.message
class Echo:
    pass


@sb.process
class Pinger:
    """Suspects whoever has not answered within a period, which grows after each mistake."""

    peers: tuple[sb.NodeId, ...]
    silent: frozenset[sb.NodeId] = sb.volatile(frozenset())
    suspected: frozenset[sb.NodeId] = sb.volatile(frozenset())
    period_us: int = sb.volatile(80 * sb.MS)

    def on_start(self, ctx):
        self.ping(ctx, Tick())

    @sb.on_timer(Tick)
    def ping(self, ctx, t):
        if self.suspected - self.silent:
            self.period_us += 80 * sb.MS
        for peer in self.peers:
            ctx.observe(Suspect(peer) if peer in self.silent else Trust(peer))
            ctx.send(peer, Beat())
        self.suspected, self.silent = self.silent, frozenset(self.peers)
        ctx.set_timer(t, after=self.period_us)

    @sb.on(Beat)
    def answer(self, ctx, src, m):
        ctx.send(src, Echo())

    @sb.on(Echo)
    def receive_echo(self, ctx, src, m):
        self.silent -= {src}


class WatchingStore(Watcher):
    period_us: int = 100 * sb.MS

    @sb.on(sb.Request)
    def receive_request(self, ctx, src, m):
        ctx.send(src, sb.Response(m.session, m.sequence, sb.fail("unsupported")))


@sb.process
class Idle:
    pass
