"""The client operation and the observations shared by all broadcast protocols."""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.api import NodeId, observation, operation
from splitbrain.protocols.values import Payload


@operation
class Broadcast:
    """Send ``text`` to all nodes, this one included."""

    text: Payload[str]


@observation
class Sent:
    """The node broadcast ``content`` with sequence number ``number``."""

    number: int
    content: Any


@observation
class Delivered:
    """The node delivered message ``number`` of ``sender`` to the application."""

    sender: NodeId
    number: int
    content: Any
