"""Detection of a client that sends two different commands under one sequence number.

Raft answers the second with the cached response of the first, and does not execute it. The session
table holds no commands, so the comparison uses the log, which every node has.

The second command fails with INVALID_ARGUMENT as long as the first is in the log, which by default
keeps at least the last 1,000 entries. After compaction it is taken for a retry and gets the cached
result, or INTERNAL if that result has the wrong type.
"""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.api import NodeId
from splitbrain.protocols.clients.messages import Request
from splitbrain.protocols.consensus.raft.server import RaftServer


class AppliedRequests:
    """An index of the applied requests that are still in the log of ``process``."""

    def __init__(self, process: Any) -> None:
        self._process = process
        self._indexes: dict[tuple[NodeId, int, int], int] = {}
        self._first = self._next = 1  # the range of log indexes that `_indexes` covers

    def conflicts_with(self, request: Request) -> bool:
        """Return whether another command was applied under the request's sequence number."""
        server = self._process
        if not isinstance(server, RaftServer):
            return False
        if server.options.reads != "log" and server.machine.read_only(request.command):
            return False  # such a read bypasses the session table
        if server.log.first != self._first:  # compacted
            self._indexes.clear()
            self._first = self._next = server.log.first
        while self._next <= server.last_applied:
            logged = server.log[self._next].command
            # If several entries have the same request id, only the first was executed.
            if type(logged) is Request:
                self._indexes.setdefault(_id_of(logged), self._next)
            self._next += 1
        index = self._indexes.get(_id_of(request))
        return index is not None and server.log[index].command.command != request.command


def _id_of(request: Request) -> tuple[NodeId, int, int]:
    return request.client, request.session, request.sequence
