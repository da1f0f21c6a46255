"""Decides whether a Raft node may remove an entry from its log.

The check ``raft-logs`` and the timeline both ask `classify_removal`, so the timeline calls an
overwritten entry committed only where the check objects to it.
"""

from __future__ import annotations

from enum import Enum, auto
from typing import NamedTuple


class Commit(NamedTuple):
    """The entry that was first seen to be committed at an index.

    Attributes:
        entry_term: The entry's own term.
        term: The committer's term then, which is that of the commit or a later one.
    """

    entry_term: int
    term: int


class Removal(NamedTuple):
    """An entry that left a node's log between two states of one incarnation.

    Attributes:
        entry_term: The entry's term.
        successor_term: The term of the entry now at its index, or None if the log ends before it.
        min_term: The lowest term that the node can have had when it removed the entry.
        max_term: The highest such term. It differs if states may have been skipped.
        has_new_snapshot: Whether the log now begins at a later index.
        is_emptied: Whether a watched log is now empty, as it would be after a snapshot.
    """

    entry_term: int
    successor_term: int | None
    min_term: int
    max_term: int
    has_new_snapshot: bool
    is_emptied: bool


class RemovalKind(Enum):
    """What a removal amounts to. Only ``COMMITTED`` is certainly a bug."""

    UNCOMMITTED = auto()
    COMMITTED = auto()
    BY_DEPOSED_LEADER = auto()
    COMMITTED_OR_BY_DEPOSED_LEADER = auto()
    COMMITTED_OR_BY_SNAPSHOT = auto()


def is_prefix_of_leader_log(last_entry_term: int | None, term: int) -> bool:
    """Return whether a log is known to be a prefix of the log of the leader of ``term``.

    That leader has whatever a node of its term knows to be committed. So the node's commit index
    applies to such a log even if it is an earlier state, whose entries have been compacted since.
    """
    return last_entry_term == term


def classify_removal(removal: Removal, commit: Commit | None) -> RemovalKind:
    """Classify a removal, given what has been committed at its index so far."""
    if commit is None or commit.entry_term != removal.entry_term:
        return RemovalKind.UNCOMMITTED
    # In the paper's figure 8, the leader of term 3 lacks an entry of term 2 that term 4 commits. A
    # node that has not heard of term 4 must still obey that leader, and the commit cannot rest on
    # that node's copy. Every leader from the term of the commit on has the entry (§5.4.3).
    if removal.max_term < commit.term:
        return RemovalKind.BY_DEPOSED_LEADER
    # InstallSnapshot may discard the whole log (figure 13), and new entries may follow before the
    # next state is seen. But a node that compacts its log and truncates it ends up the same.
    if removal.successor_term is None and (removal.is_emptied or removal.has_new_snapshot):
        return RemovalKind.COMMITTED_OR_BY_SNAPSHOT
    # A deposed leader that lacks the entry is of a later term than the entry. If there is room for
    # one, the node may have obeyed it and then heard of the new term, with no state seen between.
    deposed_term = max(removal.min_term, removal.entry_term + 1, removal.successor_term or 0)
    if deposed_term < commit.term:
        return RemovalKind.COMMITTED_OR_BY_DEPOSED_LEADER
    return RemovalKind.COMMITTED
