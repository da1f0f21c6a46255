"""Gossip with anti-entropy; see README.md."""

import splitbrain as sb


@sb.operation
class Publish:
    rumor: str


@sb.observation
class Learned:
    rumor: str


@sb.process
class Gossip:
    me: sb.NodeId
    peers: tuple[sb.NodeId, ...]
    rumors: frozenset[str] = sb.volatile(frozenset())  # TODO: volatile or durable?

    def on_start(self, ctx: sb.Context) -> None:
        """TODO: start anti-entropy."""

    @sb.on_operation(Publish)
    def publish(self, ctx: sb.Context, id: int, op: Publish) -> None:
        """TODO: learn the rumor, reply, and spread it."""
