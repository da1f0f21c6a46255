"""Load shedding: a bound on the events that wait for a busy or paused node.

A node is busy while it handles a message, which takes the scenario's ``service`` time, or longer
under a ``slow`` fault. The limit applies to messages from both clients and peers. Shedding takes no
time and is silent, so the sender only sees a timeout; the trace gives the drop reason ``inbox
full``. The model checker and ``--on grpc`` ignore the limit.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass
from typing import Any, Literal

from splitbrain.protocols.step import Receive

INBOX_FULL = "inbox full"
"""The drop reason of a message that was shed."""


@dataclass(frozen=True, slots=True)
class InboxLimit:
    """Drops the newest or oldest message when one arrives while ``limit`` events are waiting.

    Timers and operations take up space but are never dropped, since a process relies on them.
    """

    limit: int
    shed: Literal["newest", "oldest"] = "newest"

    def pop_overflow_message(self, inbox: deque[Any]) -> tuple[Receive, int, int, None] | None:
        """Remove and return one pending message if the one just appended exceeds the limit."""
        if len(inbox) <= self.limit or type(inbox[-1][0]) is not Receive:
            return None
        messages = (at for at, step in enumerate(inbox) if type(step[0]) is Receive)
        at = -1 if self.shed == "newest" else next(messages)
        excess: tuple[Receive, int, int, None] = inbox[at]
        del inbox[at]
        return excess
