"""Finds a message of two-phase commit that keeps being resent, although nothing is left to do.

Suppose that a coordinator ignores acknowledgements. Every transaction is atomic and ends in time,
but none is ever forgotten, so the traffic grows with each. We therefore let a cluster without
faults run on, and wait for a period in which no node sends anything about an earlier transaction.
A coordinator may back off for longer than that period, so it must also have forgotten them all.

Only the messages of the bundled protocol count. A subclass may have a heartbeat or a garbage
collection of its own, whose messages rightly never cease, even if they name a transaction.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.protocols.commit.messages import Ack, Began, Decide, Inquire, Prepare, Vote
from splitbrain.protocols.values import NodeId

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult


class Resend(NamedTuple):
    """A message that was sent after the cluster was left idle."""

    src: NodeId
    dst: NodeId
    message: Prepare | Vote | Decide | Ack | Inquire
    at_us: int


def await_quiescence(run: RunResult, quiet_us: int, bound_us: int) -> Resend | None:
    """Simulate until the transactions so far cause no message for ``quiet_us``.

    Return None if that happens within ``bound_us``, and otherwise a message of the last period.
    While a coordinator still keeps one of them, the silence must last for ``bound_us``.
    """
    cluster = run.cluster
    # If the run has ended before its workload, the remaining transactions need messages.
    begun = {seen.tx for _, _, seen, _ in run.observations if isinstance(seen, Began)}
    sent: list[Resend] = []

    def record(src: NodeId, dst: NodeId, message: object) -> None:
        if isinstance(message, Prepare | Vote | Decide | Ack | Inquire) and message.tx in begun:
            sent.append(Resend(src, dst, message, cluster.now))

    def is_any_remembered() -> bool:
        processes = (cluster.nodes[node].process for node in run.scenario.nodes)
        return any(tx in begun for process in processes for tx in process.table)

    cluster.network.observe_sends(record)
    # However short the bound, the last transaction gets one period for its second phase.
    deadline_us = cluster.now + max(bound_us, 2 * quiet_us)
    while cluster.now < deadline_us:
        sent.clear()
        cluster.run_until(cluster.now + quiet_us)
        if not sent and not is_any_remembered():
            return None
    if not sent:
        cluster.run_until(cluster.now + bound_us)
    if not sent:
        return None
    # An acknowledgement or a vote only answers the message that is at fault.
    requests = [one for one in sent if not isinstance(one.message, Ack | Vote)]
    return min(reversed(requests or sent), key=lambda one: one.message.tx)
