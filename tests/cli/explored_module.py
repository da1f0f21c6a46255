"""The source of a user's module for ``splitbrain explore``."""

from __future__ import annotations

MODULE = '''\
from splitbrain.protocols.api import Context, NodeId, message, on, on_operation
from splitbrain.protocols.api import operation, process, volatile


@operation
class Claim:
    pass


@message
class Claimed:
    pass


@process
class Hasty:
    """Takes the lock if it has not heard that another did."""

    me: NodeId
    peers: tuple[NodeId, ...]
    holds: bool = volatile(False)
    taken: bool = volatile(False)

    @on_operation(Claim)
    def claim(self, ctx: Context, id: int, op: Claim) -> None:
        if not self.taken:
            self.holds = True
            for peer in self.peers:
                ctx.send(peer, Claimed())

    @on(Claimed)
    def receive_claimed(self, ctx: Context, src: NodeId, m: Claimed) -> None:
        self.taken = True


def one_holder(state):
    holders = [node for node, process in state.items() if process.holds]
    return f"{' and '.join(holders)} hold it" if len(holders) > 1 else None


def nobody_holds(state):
    return not any(process.holds for process in state.values())


def always_true(state):
    return True
'''
