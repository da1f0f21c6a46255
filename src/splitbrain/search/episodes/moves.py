"""The moves of an episode. Each becomes a few lines of a scenario, unless it only waits.

Moves compare by identity, so that a message can name the move that sent it, and is recognized when
the same moves are replayed with some left out.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, NamedTuple

from splitbrain.protocols.values import NodeId
from splitbrain.search.episodes.stage import Call


class Sent(NamedTuple):
    """A message that the network holds back.

    Attributes:
        number: Its position among all messages of the execution.
        cause: The move in which it was sent, or None if it was sent at the start.
    """

    number: int
    cause: Move | None
    src: NodeId
    dst: NodeId
    message: Any


@dataclass(eq=False, slots=True)
class Delivery:
    """A message arrives. With ``escape``, its receiver restarts after sending that many."""

    sent: Sent
    escape: int | None = None


@dataclass(eq=False, slots=True)
class Timeout:
    """A timer fires."""

    node: NodeId
    timer: Any


@dataclass(eq=False, slots=True)
class Restart:
    """A node crashes, and recovers at once."""

    node: NodeId


@dataclass(eq=False, slots=True)
class Invocation:
    """A call is made or a caller starts at a node, or a new client sends a command to that server.

    Attributes:
        node: None if the client looks for a server itself, and turns to another after a timeout.
        loses_answer: Whether the first message to the client is lost, so that it can ask again
            for what has already taken effect.
    """

    node: NodeId | None
    call: Call
    loses_answer: bool = False


@dataclass(eq=False, slots=True)
class Retry:
    """The client of an earlier command stops waiting, and sends its request again."""

    invocation: Invocation


@dataclass(eq=False, slots=True)
class Resumption:
    """Time passes until a caller has finished thinking or pausing, and goes on."""

    invocation: Invocation


Move = Delivery | Timeout | Restart | Invocation | Retry | Resumption
