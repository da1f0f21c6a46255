"""Parameters and presumption rules shared by coordinators and participants.

Source: Mohan, Lindsay, Obermarck, ACM TODS 11(4), 1986, §3. The presumption determines how a
coordinator answers an inquiry about a transaction of which it has no record.

* *Presumed abort*: it answers abort, so aborts need neither forced records nor acknowledgements.
* *Presumed commit*: it answers commit, so commits need no acknowledgements. The coordinator must
  force the participant list before requesting votes, or a crash would commit an undecided
  transaction.
* *Presumed nothing*: both outcomes are forced and acknowledged, so nobody inquires about a
  forgotten transaction. A coordinator that crashed before deciding answers abort.

Participants neither force nor acknowledge the presumed outcome.
"""

from __future__ import annotations

from typing import Literal

from splitbrain.protocols.api import MS, SECOND, Context, NodeId, process
from splitbrain.protocols.commit.log import WriteAheadLog
from splitbrain.protocols.contract import contract
from splitbrain.protocols.step import Receive, dispatch


@contract(emits=("Began", "Voted", "Counted", "Decided"))
@process
class CommitNode(WriteAheadLog):
    """The base class of both commit roles: parameters and presumption rules.

    Attributes:
        shards: The nodes that hold data; empty means all members.
        presume: The outcome that the coordinator reports for a transaction that it has forgotten:
            "abort", "commit" or "nothing". The presumed outcome needs no acknowledgements.
        vote_timeout_us: How long the coordinator waits for votes before aborting. It must exceed a
            round trip.
        inquire_us: The interval between an in-doubt participant's inquiries.
        resend_us: The retransmission interval for unacknowledged decisions.
        cooperative: Whether to use cooperative termination, in which in-doubt participants also ask
            each other (Bernstein, Hadzilacos, Goodman 1987, §7.4).
    """

    me: NodeId
    members: tuple[NodeId, ...]
    shards: tuple[NodeId, ...] = ()
    presume: Literal["nothing", "abort", "commit"] = "abort"
    cooperative: bool = False
    vote_timeout_us: int = 500 * MS
    inquire_us: int = 500 * MS
    resend_us: int = 1 * SECOND

    def presumes_commit(self) -> bool:
        """Return whether a forgotten transaction is presumed to have committed."""
        return self.presume == "commit"

    def decision_needs_ack(self, commit: bool) -> bool:
        """Return whether participants must acknowledge the given decision (commit or abort)."""
        return self.presume == "nothing" or commit != self.presumes_commit()

    def must_force_decision_record(self, commit: bool) -> bool:
        """Return whether participants must force the given decision to their logs.

        A decision must be forced before it is acknowledged.
        """
        return self.decision_needs_ack(commit)

    def send_or_handle_locally(self, ctx: Context, dst: NodeId, m: object) -> None:
        """Send a message, or handle it immediately if it is addressed to this node."""
        if dst == self.me:
            dispatch(self, Receive(dst, m), ctx)
        else:
            ctx.send(dst, m)
