"""Gives a type of message the same colour in every diagram, in both the plots and the viewer."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from typing import NamedTuple
from zlib import crc32

_ROWS = (
    """AppendEntries Prepare Ping Push Gossip KeepAlive AdminReply NewView StateRequest Missing
    GetVersions Phase1b AckQuery Entries Election Chunk Tcp Deliver Ordered Put Back State Payment
    Number Have Message""",
    """RequestVote Vote Promise PrePrepare Pull Data KeepAliveReply Status StateReply Chosen
    PutVersions Stored Prepared AckRecord Offer Coordinator PingRequest Launch TcpControl Fetch Get
    Report News Marker Elected Forwarded""",
    """AppendReply Decide Accept Commit Forward SnapshotReply HandOff Pong Feedback Query Ask
    AreYouThere Everything WorkerAlive Udp PutOk Proposal Merged Part""",
    """RequestPreVote Ack Accepted InstallSnapshot Checkpoint TakenOver View Answer Record Digest
    StepDone GetOk""",
    """PreVoteReply Inquire Heartbeat TimeoutNow Transfer Compare DataTaken Update Decided IAmHere
    Nack ShardSaved""",
    "VoteReply PreCommit Phase2a ReadIndex ViewChange Refused Found Done DataWanted",
    "Request ClientRequest ReadIndexReply TakeOver Phase1a Exchange",
    "Response Reply PreCommitted Phase2b Admin",
)
"""The bundled types that have each colour of the palette, the most common first.

Two types of one protocol share a row only if it has more types than there are colours.
"""
_BUNDLED = {name: colour for colour, row in enumerate(_ROWS) for name in row.split()}


class MessageColour(NamedTuple):
    """A place in the palette, and a dash pattern or tint for the types that must share it."""

    colour: int
    pattern: int


def message_colours(types: Iterable[str]) -> dict[str, MessageColour]:
    """Choose a distinct look for each of the ``types`` of message in a whole run.

    A bundled type always has the colour of its row. Any other has the colour that its name hashes
    to, or the next least used one if another type of the run has taken that.
    """
    names = set(types)
    users: Counter[int] = Counter()
    chosen = {}
    for name in (*(one for one in _BUNDLED if one in names), *sorted(names - _BUNDLED.keys())):
        colour = _BUNDLED.get(name)
        if colour is None:
            start = crc32(name.encode(errors="replace"))
            candidates = ((start + step) % len(_ROWS) for step in range(len(_ROWS)))
            colour = min(candidates, key=lambda candidate: users[candidate])
        chosen[name] = MessageColour(colour, users[colour])
        users[colour] += 1
    return chosen
