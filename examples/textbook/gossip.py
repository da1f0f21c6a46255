"""Gossip: §1.3 to §1.5 of Demers et al., "Epidemic Algorithms" (1987).

Rumor mongering spreads an update quickly and cheaply, but may miss some nodes.
Anti-entropy is expensive but misses none, so it runs rarely, as a backup.

Updates never conflict here, so the database is a set of rumors. The paper's
timestamps and death certificates, which overwrite and delete, are left out.
"""

import splitbrain as sb


@sb.operation
class Publish:
    rumor: sb.Payload[str]


@sb.message
class Push:
    database: frozenset[str]


@sb.message
class PullReply:
    missing: frozenset[str]


@sb.message
class Rumor:
    rumor: str


@sb.message
class AlreadyKnown:
    rumor: str
    rumors = ()  # it carries none, so it does not count as traffic


@sb.timer
class AntiEntropyTimeout:
    pass


@sb.timer
class RumorTimeout:
    rumor: str


@sb.observation
class Learned:  # read by the delivered-to-all check
    rumor: str


@sb.process
class Site:
    peers: tuple[sb.NodeId, ...]
    k: int = 2  # unnecessary contacts before a node loses interest
    rumor_period_us: int = 100 * sb.MS
    anti_entropy_period_us: int = 1 * sb.SECOND

    # For each rumor, a node is susceptible (it is not in the database),
    # infective (it is hot) or removed (it is known, but no longer hot).
    database: frozenset[str] = sb.durable(frozenset())
    hot: sb.Map[str, int] = sb.volatile(sb.Map())  # unnecessary contacts

    def on_start(self, ctx: sb.Context) -> None:
        # Start at random phases, so that the nodes do not act in lockstep.
        period = self.anti_entropy_period_us
        ctx.set_timer(AntiEntropyTimeout(), after=(0, period))

    @sb.on_operation(Publish)
    def publish(self, ctx: sb.Context, id: int, op: Publish) -> None:
        self.become_infective(ctx, op.rumor)
        ctx.reply(id, sb.ok())

    def learn(self, ctx: sb.Context, rumors: frozenset[str]) -> None:
        for rumor in sorted(rumors - self.database):
            ctx.observe(Learned(rumor))
        # A union ignores order and repetition, so late and duplicated
        # messages are harmless.
        self.database |= rumors

    # Anti-entropy (§1.3): push-pull

    @sb.on_timer(AntiEntropyTimeout)
    def anti_entropy(self, ctx: sb.Context, t: AntiEntropyTimeout) -> None:
        # This never stops, so any two connected nodes meet eventually. A lost
        # message needs no retry: the next exchange finds the same difference.
        ctx.send(ctx.choose(self.peers), Push(self.database))
        ctx.set_timer(t, after=self.anti_entropy_period_us)

    @sb.on(Push)
    def resolve_difference(
        self, ctx: sb.Context, src: sb.NodeId, m: Push
    ) -> None:
        # What is learned here does not become hot: most nodes already know
        # it. This is the conservative response of §1.5.
        self.learn(ctx, m.database)
        if missing := self.database - m.database:
            ctx.send(src, PullReply(missing))

    @sb.on(PullReply)
    def handle_pull_reply(
        self, ctx: sb.Context, src: sb.NodeId, m: PullReply
    ) -> None:
        self.learn(ctx, m.missing)

    # Rumor mongering (§1.4): push, with feedback and a counter

    def become_infective(self, ctx: sb.Context, rumor: str) -> None:
        self.learn(ctx, frozenset({rumor}))
        self.hot = self.hot.set(rumor, 0)
        self.spread_rumor(ctx, RumorTimeout(rumor))

    @sb.on_timer(RumorTimeout)
    def spread_rumor(self, ctx: sb.Context, t: RumorTimeout) -> None:
        ctx.send(ctx.choose(self.peers), Rumor(t.rumor))
        ctx.set_timer(t, after=self.rumor_period_us)

    @sb.on(Rumor)
    def handle_rumor(self, ctx: sb.Context, src: sb.NodeId, m: Rumor) -> None:
        if m.rumor in self.database:
            ctx.send(src, AlreadyKnown(m.rumor))
        else:
            self.become_infective(ctx, m.rumor)

    @sb.on(AlreadyKnown)
    def handle_already_known(
        self, ctx: sb.Context, src: sb.NodeId, m: AlreadyKnown
    ) -> None:
        if m.rumor not in self.hot:
            return
        # Meeting nodes that know the rumor suggests that most do, but does
        # not prove it. Those still susceptible when it dies are the residue.
        self.hot = self.hot.set(m.rumor, self.hot[m.rumor] + 1)
        if self.hot[m.rumor] >= self.k:
            self.hot = self.hot.delete(m.rumor)
            ctx.cancel_timer(RumorTimeout(m.rumor))
