"""A heartbeat detector with flap damping."""

import splitbrain as sb
from splitbrain.protocols.detectors.heartbeat import PushHeartbeat


@sb.process(clock=True)
class FlapDamping(PushHeartbeat):
    """Waits longer for a peer after each false suspicion of it, up to ``max_penalty_us``."""

    penalty_us: int = 500 * sb.MS
    max_penalty_us: int = 30 * sb.SECOND
    flaps: sb.Map[sb.NodeId, int] = sb.volatile(sb.Map())
    overdue: frozenset[tuple[str, sb.NodeId]] = sb.volatile(frozenset())

    def record_heartbeat(self, ctx, src, watch, number, now):
        watches = {(name, src) for name, _ in self.detectors}
        same_incarnation = number[0] == watch.heard[0]
        if same_incarnation and watches & self.suspected:
            self.flaps = self.flaps.set(src, self.flaps.get(src, 0) + 1)
        self.overdue = self.overdue - watches
        super().record_heartbeat(ctx, src, watch, number, now)

    def extra_wait_us(self, peer):
        doubled = self.penalty_us * 2 ** (self.flaps[peer] - 1)
        return min(doubled, self.max_penalty_us)

    def on_suspicion_deadline(self, ctx, t):
        watch = (t.detector, t.peer)
        if t.peer in self.flaps and watch not in self.overdue:
            self.overdue = self.overdue | {watch}
            ctx.set_timer(t, after=self.extra_wait_us(t.peer))
        else:
            super().on_suspicion_deadline(ctx, t)


class FlapDampingV2(FlapDamping):
    """A revision of `FlapDamping`."""

    def extra_wait_us(self, peer):
        doubled = self.penalty_us * 2 ** (self.flaps[peer] - 1)
        return max(doubled, self.max_penalty_us)
