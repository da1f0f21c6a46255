"""Features as users write them: each extends a bundled class directly, and contains its own bug.

No correct version of a feature exists, so a report cannot compare the class with one.
"""

import splitbrain as sb
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit
from splitbrain.protocols.consensus.raft.server import RaftServer


@sb.timer
class TrimDue:
    pass


@sb.process(clock=True)
class TrimmedSessions(RaftServer):
    """Saves memory by dropping the oldest client session now and then.

    Bug: each server does so by its own timer, and not at an index of the log.
    """

    trim_us: int = 700 * sb.MS
    trimmed: int = sb.volatile(0)

    def on_start(self, ctx):
        super().on_start(ctx)
        ctx.set_timer(TrimDue(), after=self.trim_us)

    @sb.on_timer(TrimDue)
    def trim_sessions(self, ctx, t):
        if len(self.sessions) > 1:
            self.sessions = self.sessions.delete(min(self.sessions))
            self.trimmed += 1
        ctx.set_timer(t, after=self.trim_us)


@sb.timer
class FlushDue:
    pass


@sb.process
class DeferredApply(TwoPhaseCommit):
    """Installs the writes of committed transactions in batches.

    Bug: it releases the locks at once, so a later transaction reads the value from before.
    """

    flush_us: int = 50 * sb.MS
    unflushed: sb.Map[str, object] = sb.volatile(sb.Map())

    def log_and_apply_outcome(self, ctx, tx, commit):
        before = self.data
        super().log_and_apply_outcome(ctx, tx, commit)
        for key, value in self.data.items():
            if before.get(key) != value:
                self.unflushed = self.unflushed.set(key, value)
        if self.data != before:
            self.data = before
            ctx.set_timer(FlushDue(), after=self.flush_us)

    @sb.on_timer(FlushDue)
    def flush(self, ctx, t):
        for key, value in self.unflushed.items():
            self.data = self.data.set(key, value)
        self.unflushed = sb.Map()
