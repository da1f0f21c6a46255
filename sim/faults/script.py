"""Recognizes a *script*: a fault plan that plays a run move by move.

Suppose that a plan holds the messages back from 0s, fires a timer at 10us, and delivers one message
at 20us and another at 30us. Those deliveries are no faults, and their times mean only an order. So
a report numbers such steps, and `shrink` leaves their times alone.
"""

from __future__ import annotations

from collections.abc import Iterable

from splitbrain.sim.faults.faults import Crash, Fault, Fire, Hold, OneMessage, Recover, Restart


def script_end_us(faults: Iterable[Fault]) -> int:
    """Return the time at which a script's holds end, or 0 if the faults are no script.

    A script has holds from 0s, and otherwise only moves, which begin while the holds last. At least
    one move delivers a message.
    """
    faults = list(faults)
    if not any(map(is_delivery, faults)):
        return 0
    holds = [fault for fault in faults if isinstance(fault, Hold) and fault.at_us == 0]
    end_us = min((hold.until_us or 0 for hold in holds), default=0)
    moves = [fault for fault in faults if _is_move(fault) and fault.at_us < end_us]
    is_script = len(holds) + len(moves) == len(faults) and not any(one.after for one in faults)
    return end_us if is_script else 0


def is_delivery(fault: Fault) -> bool:
    """Return whether a fault delivers a message that is in flight."""
    return isinstance(fault, OneMessage) and fault.does == "deliver"


def _is_move(fault: Fault) -> bool:
    if isinstance(fault, OneMessage):
        return fault.in_flight or (fault.does == "drop" and fault.times == 1)  # a lost answer
    return isinstance(fault, Fire | Crash | Restart | Recover)
