"""The write-ahead log of the commit protocols.

A forced (fsynced) record survives a crash. A buffered record survives only if a later record was
forced.

Source: Mohan, Lindsay, Obermarck, "Transaction Management in the R* Distributed Database
Management System", ACM TODS 11(4), 1986, §2: the costs of commit protocols are counted in
messages and in *forced* writes; a record that is not forced reaches the disk with a later one.

Recovery rebuilds a node's data by replaying the whole log. There are no checkpoints.
"""

from __future__ import annotations

from dataclasses import field

from splitbrain.protocols.api import Context, Log, Map, NodeId, durable, process, volatile
from splitbrain.protocols.commit.messages import Forced, Vote, Wrote
from splitbrain.protocols.commit.transactions import Pairs, Tx
from splitbrain.protocols.value_class import value_class

Ballot = tuple[int, NodeId, int]
"""A unique ballot: (number, leader, leader's incarnation)."""
FIRST: Ballot = (0, "", 0)
"""Ballot 0, in which each participant proposes its own vote."""


@value_class
class Collecting:
    """The coordinator's log record of the participant list, forced before it collects votes."""

    tx: Tx
    participants: tuple[NodeId, ...]


@value_class
class Decision:
    """The coordinator's log record of its decision and the participants to notify."""

    tx: Tx
    commit: bool
    participants: tuple[NodeId, ...]


@value_class
class End:
    """The coordinator's log record that all participants have acknowledged the decision."""

    tx: Tx


@value_class
class Prepared:
    """A participant's log record of a yes vote, with its read set and pending writes."""

    tx: Tx
    coordinator: NodeId
    participants: tuple[NodeId, ...]
    read: tuple[str, ...]
    writes: Pairs


@value_class
class Outcome:
    """A participant's log record of a commit or abort."""

    tx: Tx
    commit: bool


@value_class
class Accepted:
    """A Paxos Commit acceptor's log record of its promised ballot and accepted votes.

    Recovery uses the latest such record of each transaction. ``votes`` maps each participant to its
    vote and the ballot in which the vote was accepted.
    """

    tx: Tx
    ballot: Ballot = FIRST
    votes: Map[NodeId, tuple[Ballot, Vote]] = field(default_factory=Map)


Record = Collecting | Decision | End | Prepared | Outcome | Accepted


@process
class WriteAheadLog:
    """A node with a write-ahead log. ``stable`` is on disk; ``buffered`` is the unflushed tail."""

    stable: Log[Record] = durable(Log())
    buffered: tuple[Record, ...] = volatile(())

    def force_record(self, ctx: Context, record: Record) -> None:
        """Flush the buffered records and ``record`` to disk before this step's messages are sent.

        ``record`` may already be in the buffer.
        """
        self.stable = self.stable.extend(dict.fromkeys((*self.buffered, record)))
        self.buffered = ()
        ctx.observe(Forced(_record_type_name(record), record.tx))

    def buffer_record(self, ctx: Context, record: Record) -> None:
        """Append ``record`` to the log buffer without flushing it."""
        self.buffered = (*self.buffered, record)
        ctx.observe(Wrote(_record_type_name(record), record.tx))


def _record_type_name(record: Record) -> str:
    return type(record).__name__.lower()
