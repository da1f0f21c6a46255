"""Limits for detecting hung runs. The defaults are far above what protocols need.

They are environment variables, so that child processes inherit them:

    SPLITBRAIN_HANDLER_TIME     wall-clock seconds per handler call
    SPLITBRAIN_EVENTS_AT_ONCE   events per node at one instant of simulated time

0 means no limit. In Python: ``set_limits(handler_s=60)``.
"""

from __future__ import annotations

import os

HANDLER_TIME, EVENTS_AT_ONCE = "SPLITBRAIN_HANDLER_TIME", "SPLITBRAIN_EVENTS_AT_ONCE"
HANDLER_S = 10.0
"""Default handler time limit, with ample margin for a loaded machine or a slow import."""
EVENTS = 100_000
"""Default limit on the events that one node may handle at one instant of simulated time.

It is high enough for the central node of a large star topology.
"""


def handler_s() -> float:
    """Return the handler time limit in seconds (0 for none); raise ValueError if invalid."""
    return _number(HANDLER_TIME, HANDLER_S)


def events_at_once() -> int:
    """Return how many events one node may handle at one instant of simulated time.

    Zero means no limit. Raises ValueError if the environment variable is invalid.
    """
    return int(_number(EVENTS_AT_ONCE, EVENTS))


def set_limits(*, handler_s: float | None = None, events_at_once: int | None = None) -> None:
    """Set the limits that detect a hung run, in this Python process and its future children.

    The limit per handler also applies to nodes that run as real processes, and does not count time
    spent in a debugger. Importing your module has a limit six times as long, because it may load
    large libraries. Native code that holds the GIL cannot be interrupted: if it is still running a
    minute after the limit, the whole process is killed with SIGPROF.

    Args:
        handler_s: The maximum wall-clock seconds per handler call; 0 for no limit.
        events_at_once: The maximum number of events that one node may handle without simulated time
            advancing; 0 for no limit. A trial run or a generated seed may have half as many
            messages in flight, and a trial run may take ten times as many events in all.
    """
    given = {HANDLER_TIME: handler_s, EVENTS_AT_ONCE: events_at_once}
    for name, limit in given.items():
        if limit is not None:
            os.environ[name] = str(limit)
            _number(name, 0)


def _number(name: str, default: float) -> float:
    text = os.environ.get(name)
    if not text:
        return default
    try:
        limit = float(text)
    except ValueError:
        limit = -1
    if not 0 <= limit < float("inf"):
        raise ValueError(
            f"{name}={text}: expected a non-negative number (0 for no limit); correct or unset "
            "this environment variable"
        )
    return limit
