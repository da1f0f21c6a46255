"""Classic bugs in the textbook examples. Loading an example's scenario puts them on the path."""

import gossip
import phi_accrual
import raft
import two_phase_commit

import splitbrain as sb


@sb.process
class NoElectionRestriction(raft.Server):
    def is_up_to_date(self, m):
        return True


@sb.process
class NoDeduplication(raft.Server):
    def apply(self, ctx, m):
        self.sessions = sb.Map()
        super().apply(ctx, m)


@sb.process
class NoElectionAfterRestart(raft.Server):
    def on_start(self, ctx):
        super().on_start(ctx)
        if self.current_term:
            ctx.cancel_timer(raft.ElectionTimeout())


@sb.process
class AbortsInDoubt(two_phase_commit.Participant):
    def on_timeout(self, ctx, timer):
        self.decide(ctx, timer.tx, two_phase_commit.ABORT)


@sb.process
class NeverAsks(two_phase_commit.Participant):
    def on_timeout(self, ctx, timer):
        pass


@sb.process
class NoAntiEntropy(gossip.Site):
    def anti_entropy(self, ctx, t):
        pass


@sb.process
class NeverTrustsAgain(phi_accrual.Detector):
    def trust(self, ctx, peer):
        pass


@sb.process
class WaitsForFirstHeartbeat(phi_accrual.Detector):
    def phi(self, peer, t_now):
        # The window starts with two guesses.
        return super().phi(peer, t_now) if len(self.window[peer]) > 2 else 0
