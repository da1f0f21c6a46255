"""A process whose failures read like those of an operation at a crashed node."""

import splitbrain as sb


@sb.operation
class Ask:
    pass


@sb.process
class Refuser:
    @sb.on_operation(Ask)
    def refuse(self, ctx, id, ask):
        ctx.reply(id, sb.fail("n1 is down"))
