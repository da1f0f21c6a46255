"""A register with a seeded bug: the primary acknowledges a write before replicating it."""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.api import Context, process
from splitbrain.protocols.client import fail
from splitbrain.protocols.clients.messages import NOT_LEADER, Response
from splitbrain.protocols.replication.abd import UNWRITTEN, AbdServer, Record
from splitbrain.protocols.replication.register import Asker, reply_to_client


@process
class Hasty(AbdServer):
    """The first server alone writes, so it need not ask for the latest tag.

    Right would be to answer once a majority has acknowledged the copy. Reads ask a majority.
    """

    def write(self, ctx: Context, asker: Asker, key: str, value: Any) -> None:
        primary = min(self.me, *self.peers)
        if self.me != primary:
            refusal = fail(NOT_LEADER)
            ctx.send(asker.node, Response(asker.session, asker.request, refusal, leader=primary))
            return
        copy = ((self.copies.get(key, UNWRITTEN)[0][0] + 1, self.me), value)
        self.store_if_newer(key, copy)
        for peer in self.peers:
            ctx.send(peer, Record(asker, key, copy))
        reply_to_client(ctx, asker, read=False)
