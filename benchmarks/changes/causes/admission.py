"""Raft with admission control per client."""

import splitbrain as sb
from splitbrain.protocols.clients.messages import OVERLOADED
from splitbrain.protocols.consensus.raft.server import RaftServer, Role


@sb.process(clock=True)
class ClientQuota(RaftServer):
    """Limits how many uncommitted entries one client may have in the leader's log."""

    quota: int = 4
    outstanding: sb.Map[sb.NodeId, int] = sb.volatile(sb.Map())

    def propose_request(self, ctx, request):
        used = self.outstanding.get(request.client, 0)
        if used >= self.quota:
            # The outcome is unknown, because an earlier attempt may be in the log.
            self.respond(ctx, request, sb.info(OVERLOADED))
            return
        self.outstanding = self.outstanding.set(request.client, used + 1)
        self.propose(ctx, request)

    def apply_request(self, ctx, entry, request):
        if self.is_own_proposal(entry):
            used = self.outstanding.get(request.client, 0)
            self.outstanding = self.outstanding.set(request.client, max(0, used - 1))
        super().apply_request(ctx, entry, request)

    def is_own_proposal(self, entry):
        return self.role is Role.LEADER and entry.term == self.current_term

    def step_down(self, ctx):
        super().step_down(ctx)
        self.outstanding = sb.Map()


class ClientQuotaV2(ClientQuota):
    """A revision of `ClientQuota`."""

    def is_own_proposal(self, entry):
        return self.role is Role.LEADER and entry.term > self.current_term
