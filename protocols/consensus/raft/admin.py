"""Administrative requests to a Raft cluster, as local operations or as messages."""

from __future__ import annotations

from splitbrain.protocols.api import Context, NodeId, message, operation
from splitbrain.protocols.client import Outcome


@operation
class TransferLeadership:
    """Transfer leadership to the voter ``to`` (dissertation §3.10).

    The operation completes when that voter has become leader.

    Attributes:
        to: The voter that is to lead.
    """

    to: NodeId


@operation
class TakeSnapshot:
    """Take a snapshot now (dissertation §5.1). Returns its last included index."""


@message
class Admin:
    """An administrative operation sent as a message. ``number`` is the request id."""

    number: int
    operation: object


@message
class AdminReply:
    """The outcome of the administrative request ``number``."""

    number: int
    outcome: Outcome


@message
class Asker:
    """The reply address of an administrative request: the sending ``node`` and request ``number``.

    ``node`` is None if the operation was invoked locally.
    """

    number: int
    node: NodeId | None = None


def send_admin_outcome(ctx: Context, asker: Asker, outcome: Outcome) -> None:
    """Send the outcome of an administrative request to its requester."""
    if asker.node is None:
        ctx.reply(asker.number, outcome)
    else:
        ctx.send(asker.node, AdminReply(asker.number, outcome))
