"""Quorum computations for elections and commitment, including joint configurations.

Sources: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", 2014,
§5.2 (a candidate wins with the votes of a majority), §5.3 and Figure 2 (an index is committed
once a majority holds it); Ongaro, "Consensus: Bridging Theory and Practice", 2014, §4.3 (in a
joint configuration, separate majorities of the old and of the new voters decide).

An empty voter set agrees to everything: it commits ``UNBOUNDED`` and wins every vote. A simple
configuration is therefore a joint one with an empty outgoing half.

Learners and non-members never count towards a quorum.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

from splitbrain.protocols.consensus.raft.configuration import Configuration
from splitbrain.protocols.named import Named
from splitbrain.protocols.values import NodeId

UNBOUNDED: Final = (1 << 64) - 1
"""The committed index of an empty voter set, higher than any log index."""


class VoteResult(Named):
    """The status of an election."""

    WON = "won"
    """A majority has granted its vote."""
    LOST = "lost"
    """A majority cannot be reached any more."""
    PENDING = "pending"
    """The result depends on outstanding votes."""


def committed_index(configuration: Configuration, match: Mapping[NodeId, int]) -> int:
    """Return the highest index stored on a majority, or on both majorities if joint.

    ``match`` gives the highest index known to be stored on a voter, 0 where it is missing. The
    index is committed only if its entry is of the leader's own term (§5.4.2): the caller checks.
    """
    index = majority_match_index(configuration.voters, match)
    if configuration.voters_outgoing:
        return min(index, majority_match_index(configuration.voters_outgoing, match))
    return index


def majority_match_index(voters: Sequence[NodeId], match: Mapping[NodeId, int]) -> int:
    """Return the highest index stored on a majority of ``voters``, or UNBOUNDED if empty.

    With the n voters' indexes sorted in ascending order, this is the element at position (n - 1) //
    2. That element and those after it belong to n // 2 + 1 voters, a majority.
    """
    if not voters:
        return UNBOUNDED
    get = match.get
    held = [get(voter, 0) for voter in voters]
    held.sort()
    return held[(len(held) - 1) // 2]


def vote_result(configuration: Configuration, votes: Mapping[NodeId, bool]) -> VoteResult:
    """Return the status of an election, given the granted (True) and rejected (False) votes.

    In a joint configuration it must be won in both halves, and is lost if lost in either.
    """
    result = majority_vote_result(configuration.voters, votes)
    if not configuration.voters_outgoing or result is VoteResult.LOST:
        return result
    outgoing = majority_vote_result(configuration.voters_outgoing, votes)
    return result if outgoing is VoteResult.WON else outgoing


def majority_vote_result(voters: Sequence[NodeId], votes: Mapping[NodeId, bool]) -> VoteResult:
    """Return the status of an election among ``voters``. With no voters it is won."""
    granted = missing = 0
    for voter in voters:
        vote = votes.get(voter)
        if vote is None:
            missing += 1
        elif vote:
            granted += 1
    needed = len(voters) // 2 + 1 if voters else 0
    if granted >= needed:
        return VoteResult.WON
    return VoteResult.PENDING if granted + missing >= needed else VoteResult.LOST
