"""Heartbeats with the φ accrual failure detector of Hayashibara et al. (2004).

A monitor learns the distribution of the intervals between a peer's heartbeats.
Its suspicion level φ says how unusual the current silence is: a live peer is
this late with probability 10 % at φ = 1, 1 % at φ = 2, and so on. A threshold
on φ is therefore a timeout that adapts to the network.
"""

import math

import splitbrain as sb


@sb.message
class Heartbeat:
    pass


@sb.timer
class HeartbeatTimeout:
    pass


@sb.timer
class QueryTimeout:
    pass


# The checks and the qos metric read these two observations.


@sb.observation
class Suspect:
    detector: str
    peer: sb.NodeId


@sb.observation
class Trust:
    detector: str
    peer: sb.NodeId


@sb.process(clock=True)
class Detector:
    peers: tuple[sb.NodeId, ...]
    detector: str = "phi"  # its name in reports
    threshold: float = 8.0  # Φ
    window_size: int = 50
    period_us: int = 100 * sb.MS
    query_period_us: int = 50 * sb.MS
    min_sigma_us: int = 5 * sb.MS

    t_last: sb.Map[sb.NodeId, int] = sb.volatile(sb.Map())
    window: sb.Map[sb.NodeId, tuple[int, ...]] = sb.volatile(sb.Map())
    suspected: frozenset[sb.NodeId] = sb.volatile(frozenset())

    def on_start(self, ctx: sb.Context) -> None:
        # Not in the paper: begin with a guess, as if each peer had just been
        # heard. Otherwise a peer that is already down is never suspected.
        guess = (self.period_us // 2, self.period_us * 3 // 2)
        self.window = sb.Map({peer: guess for peer in self.peers})
        self.t_last = sb.Map({peer: ctx.now() for peer in self.peers})
        self.broadcast_heartbeat(ctx, HeartbeatTimeout())
        ctx.set_timer(QueryTimeout(), after=self.query_period_us)

    # Monitoring: sample the intervals between arrivals

    @sb.on_timer(HeartbeatTimeout)
    def broadcast_heartbeat(self, ctx: sb.Context, t: HeartbeatTimeout) -> None:
        for peer in self.peers:
            ctx.send(peer, Heartbeat())
        ctx.set_timer(t, after=self.period_us)

    @sb.on(Heartbeat)
    def handle_heartbeat(
        self, ctx: sb.Context, src: sb.NodeId, m: Heartbeat
    ) -> None:
        # Only our own clock is read, so clocks need not be synchronized.
        intervals = (*self.window[src], ctx.now() - self.t_last[src])
        self.window = self.window.set(src, intervals[-self.window_size :])
        self.t_last = self.t_last.set(src, ctx.now())

    # Estimate the distribution, assumed to be normal, and compute φ

    def estimate(self, peer: sb.NodeId) -> tuple[float, float]:
        """Return the mean and standard deviation of a peer's intervals."""
        intervals = self.window[peer]
        mu = sum(intervals) / len(intervals)
        variance = sum((x - mu) ** 2 for x in intervals) / len(intervals)
        # Not in the paper: a floor, since a steady network would give σ = 0.
        return mu, max(math.sqrt(variance), self.min_sigma_us)

    def p_later(self, peer: sb.NodeId, t: int) -> float:
        """Return the probability that an interval is longer than t."""
        mu, sigma = self.estimate(peer)
        return math.erfc((t - mu) / (sigma * math.sqrt(2))) / 2

    def phi(self, peer: sb.NodeId, t_now: int) -> float:
        # After a crash φ grows without bound, so it passes any threshold.
        p = self.p_later(peer, t_now - self.t_last[peer])
        return -math.log10(p) if p > 0 else math.inf

    # Interpretation: compare φ with the threshold

    @sb.on_timer(QueryTimeout)
    def query(self, ctx: sb.Context, t: QueryTimeout) -> None:
        for peer in self.peers:
            if self.phi(peer, ctx.now()) > self.threshold:
                self.suspect(ctx, peer)
            else:
                # A slow peer looks like a crashed one, so any suspicion may
                # be a mistake, and must be revocable.
                self.trust(ctx, peer)
        ctx.set_timer(t, after=self.query_period_us)

    def suspect(self, ctx: sb.Context, peer: sb.NodeId) -> None:
        if peer not in self.suspected:
            self.suspected |= {peer}
            ctx.observe(Suspect(self.detector, peer))

    def trust(self, ctx: sb.Context, peer: sb.NodeId) -> None:
        if peer in self.suspected:
            self.suspected -= {peer}
            ctx.observe(Trust(self.detector, peer))
