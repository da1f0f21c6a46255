"""How long a protocol's timeouts must be, so that a run can warn of one that is too short.

A process class maps each such parameter to its requirement in ``__round_trips__``.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Literal, NamedTuple


class RoundTrips(NamedTuple):
    """The round trips that must fit into a timeout.

    Attributes:
        number: How many there are, one after the other.
        to: Who must answer: all nodes, a majority, or the participants of the node's transactions.
        allowed_us: Computes from the process how long it waits, if that is a multiple of the
            parameter. It returns None if the parameter limits nothing.
    """

    number: int = 1
    to: Literal["all", "majority", "participants"] = "all"
    allowed_us: Callable[[Any], int | None] | None = None
