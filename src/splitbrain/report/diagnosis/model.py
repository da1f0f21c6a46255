"""A cause as data. Explanations and timelines contain it, and ``result.json`` stores it."""

from __future__ import annotations

from msgspec import Struct


class Cause(Struct, frozen=True, omit_defaults=True):
    """Why a node waited, suspected or refused, as far as the trace proves it.

    Attributes:
        kind: ``waiting``, ``no-majority``, ``false-suspicion``, ``no-vote``, ``refused-vote``,
            ``ignored-vote`` or ``refused-append``.
        reason: Why nothing came from ``peer``: ``down``, ``paused``, ``slow``, ``not-sent``,
            ``dropped``, ``in-transit`` or ``received``, if a message did arrive. For a refusal,
            the rule: ``locked``, ``stale-term``, ``already-voted``, ``log-behind``,
            ``missing-entry`` or ``conflicting-entry``. For ``ignored-vote``: ``leads`` or
            ``hears-leader``. For ``no-majority``: ``disconnected``, ``deaf-leader`` or ``disk``.
        text: The cause in words.
        node: The node that waited, suspected or refused.
        peer: The node that it waited for, suspected or refused; empty if any node would do.
        event: The trace event that shows the reason.
        gap_us: For a false suspicion, the gap between heartbeats, direct or relayed. One that the
            run does not close counts until its end. ``text`` gives only the part before the
            suspicion.
        timeout_us: The timeout that ran out then, if a timer for that peer shows it.
        key: For a vote of no, the key that was locked.
        holder: The id of the transaction that held the lock, such as ``n1.1.3``.
        is_circumstantial: Whether the trace proves ``text``, but not that the violation follows
            from it. A report does not call such a fact the cause. Examples are a dropped last
            message between two nodes, the effect of a fault without which the seed fails too, and
            the silence of a server that has since written to a third node, and so may be waiting
            too. Another is a missing majority, because Flexible Paxos may work without one; it is
            a cause only if the servers have ``voted_for`` and ``commit_index``, and either all
            vote or their field ``configuration`` names the voters.
    """

    kind: str
    reason: str
    text: str
    node: str
    peer: str = ""
    event: int | None = None
    gap_us: int | None = None
    timeout_us: int | None = None
    key: str = ""
    holder: str = ""
    is_circumstantial: bool = False
