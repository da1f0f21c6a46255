"""A protocol from scratch that keeps only its two latest values."""

import splitbrain as sb


@sb.operation
class Propose:
    value: int


def nothing_is_forgotten(state):
    return all(len(node.values) == node.count for node in state.processes)


@sb.contract(always=[nothing_is_forgotten])
@sb.process
class Ballot:
    me: sb.NodeId
    values: tuple[int, ...] = sb.durable(())
    count: int = sb.durable(0)

    @sb.on_operation(Propose)
    def propose(self, ctx, id, op):
        if op.value not in self.values:
            self.values = (*self.values[-1:], op.value)
            self.count += 1
        ctx.reply(id, sb.ok())
