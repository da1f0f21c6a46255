"""Requests and responses between clients and servers, shared by the replication protocols.

A client opens a *session* and gives its operations sequence numbers. Servers deduplicate by
sequence number and cache each response until the client has ``acked`` it, so a request can be
retried at any server with exactly-once semantics (Ongaro, "Consensus: Bridging Theory and
Practice", 2014, §6.3).

The outcome in a :class:`Response` guarantees::

    ok(answer)     the command took effect, through this request or an earlier attempt
    fail(reason)   this request was refused: it has not taken and will not take effect
    info(reason)   it may have taken effect, may yet, or never will

A client ends the operation unless the reason is one of these, after which it retries::

    NOT_LEADER                              at the hinted leader, or else the next server
    NO_QUORUM, SHUTTING_DOWN, STEPPED_DOWN  at another server
    OVERLOADED                              after backing off
    SESSION_EXPIRED                         in a new session, unless a write may have taken effect
"""

from __future__ import annotations

from typing import Any, Final

from splitbrain.protocols.api import NodeId, message
from splitbrain.protocols.client import Outcome

NOT_LEADER: Final = "not-leader"
"""Reason for ``fail``: the server is not the leader. ``Response.leader`` may give a hint."""
NO_QUORUM: Final = "no-quorum"
"""Reason for ``fail``: the server considers itself leader but cannot reach a quorum."""
SESSION_EXPIRED: Final = "session-expired"
"""Reason given when the session has expired, so the fate of earlier attempts is unknown."""
OVERLOADED: Final = "overloaded"
"""Reason for ``fail``: the server or the client's queue is at capacity."""
STEPPED_DOWN: Final = "stepped-down"
"""Reason for ``info``: the leader stepped down after logging the request, which may commit."""
SHUTTING_DOWN: Final = "shutting-down"
"""Reason for ``fail``: the server is shutting down."""
TRY_AGAIN: Final = (NOT_LEADER, NO_QUORUM, OVERLOADED, SHUTTING_DOWN, STEPPED_DOWN)
"""The reasons after which a retry may succeed."""


@message
class Request:
    """A request to apply ``command`` once, identified by client, session and sequence number.

    ``session`` and ``sequence`` count from 1. With ``acked``, the client promises not to retry any
    request up to that sequence number. A server may therefore discard its saved responses to those
    requests, and must reject a delayed duplicate of one.
    """

    client: NodeId
    session: int
    sequence: int
    command: Any
    acked: int


@message
class Response:
    """The response to request ``sequence`` of ``session``, with an optional leader hint."""

    session: int
    sequence: int
    outcome: Outcome
    leader: NodeId | None = None
