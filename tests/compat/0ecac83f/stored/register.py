"""A store that is written from scratch, and whose data a crash erases."""

import splitbrain as sb
from splitbrain.protocols.machines import MACHINES


@sb.process
class Forgetful:
    me: sb.NodeId
    members: tuple[sb.NodeId, ...]
    machine: object = sb.volatile(MACHINES["kv"]())

    @sb.on(sb.Request)
    def receive_request(self, ctx, src, m):
        if self.me != self.members[0]:
            refusal = sb.fail(sb.NOT_LEADER)
            ctx.send(src, sb.Response(m.session, m.sequence, refusal, leader=self.members[0]))
            return
        self.machine, answer = self.machine.apply(m.command)
        ctx.send(src, sb.Response(m.session, m.sequence, sb.ok(answer)))
