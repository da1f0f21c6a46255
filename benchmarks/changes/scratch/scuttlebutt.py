"""Rumor dissemination by Scuttlebutt reconciliation, without flow control.

Van Renesse, Dumitriu, Gough and Thomas, "Efficient Reconciliation and Flow Control for Anti-Entropy
Protocols", LADIS 2008, §3.2.

Each origin numbers its rumors. A digest holds only the highest version of each origin, which is
enough as long as nobody receives a version without the earlier ones. The seeded bugs at the end are
model-labelled.
"""

import splitbrain as sb


@sb.operation
class Publish:
    """Spread `rumor` to all nodes."""

    rumor: str


@sb.observation
class Learned:
    """The node holds `rumor` for the first time."""

    rumor: str


@sb.message
class Delta:
    """A rumor, with the version that its origin gave it."""

    origin: sb.NodeId
    version: int
    rumor: str


@sb.message
class Digest:
    """The sender's highest version by origin. The callee answers with a digest of its own."""

    versions: sb.Map[sb.NodeId, int]
    is_answer: bool


@sb.message
class Deltas:
    """Rumors that the receiver's digest did not cover."""

    deltas: tuple[Delta, ...]


@sb.timer
class GossipDue:
    """The next exchange should begin."""


@sb.process
class Scuttlebutt:
    """A node that reconciles with a random peer in each period, in both directions."""

    me: sb.NodeId
    peers: tuple[sb.NodeId, ...]
    period_us: int = 250 * sb.MS
    max_deltas: int = 6  # per message: the paper's MTU

    version: int = sb.durable(0)
    versions: sb.Map[sb.NodeId, int] = sb.durable(sb.Map())
    deltas: sb.Log[Delta] = sb.durable(sb.Log())

    @property
    def data(self) -> frozenset[str]:
        return frozenset(delta.rumor for delta in self.deltas)

    def on_start(self, ctx: sb.Context) -> None:
        if self.peers:
            ctx.set_timer(GossipDue(), after=(0, self.period_us))

    @sb.on_operation(Publish)
    def publish(self, ctx: sb.Context, id: int, op: Publish) -> None:
        self.version += 1
        self.store(ctx, Delta(self.me, self.version, op.rumor))
        ctx.reply(id, sb.ok())

    def store(self, ctx: sb.Context, delta: Delta) -> None:
        if delta.rumor not in self.data:
            ctx.observe(Learned(delta.rumor))
        self.deltas = self.deltas.append(delta)
        highest = max(delta.version, self.versions.get(delta.origin, 0))
        self.versions = self.versions.set(delta.origin, highest)

    @sb.on_timer(GossipDue)
    def gossip(self, ctx: sb.Context, timer: GossipDue) -> None:
        ctx.send(self.choose_partner(ctx), Digest(self.versions, is_answer=False))
        ctx.set_timer(timer, after=self.period_us)

    def choose_partner(self, ctx: sb.Context) -> sb.NodeId:
        return ctx.choose(self.peers)

    @sb.on(Digest)
    def receive_digest(self, ctx: sb.Context, src: sb.NodeId, m: Digest) -> None:
        missing = [d for d in self.deltas if d.version > m.versions.get(d.origin, 0)]
        if missing:
            ctx.send(src, Deltas(self.fit(sorted(missing, key=lambda d: d.version))))
        if not m.is_answer:
            ctx.send(src, Digest(self.versions, is_answer=True))

    def fit(self, missing: list[Delta]) -> tuple[Delta, ...]:
        """Cut deltas, sorted by version, to the size of one message without leaving a gap."""
        return tuple(missing[: self.max_deltas])

    @sb.on(Deltas)
    def receive_deltas(self, ctx: sb.Context, src: sb.NodeId, m: Deltas) -> None:
        for delta in m.deltas:
            if delta.version > self.versions.get(delta.origin, 0):
                self.store(ctx, delta)


class NewestFirst(Scuttlebutt):
    """Bug: a full message keeps the newest deltas."""

    def fit(self, missing: list[Delta]) -> tuple[Delta, ...]:
        return tuple(missing[-self.max_deltas :])


@sb.process
class VolatileVersion(Scuttlebutt):
    """Bug: a node numbers its rumors from 1 again after a crash."""

    version: int = sb.volatile(0)


class FixedPartner(Scuttlebutt):
    """Bug: always calls its successor on a ring, even one that is down."""

    def choose_partner(self, ctx: sb.Context) -> sb.NodeId:
        return min((peer for peer in self.peers if peer > self.me), default=min(self.peers))
