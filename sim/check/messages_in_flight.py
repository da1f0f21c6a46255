"""Provides ``state.messages``: the messages that a handler has sent, and none has received or lost.

The model checker keeps them in one list. In a simulation, a message may wait for its sender's
fsync, travel, be held by a fault, and wait for a receiver that is busy or paused.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, NoReturn

from splitbrain.protocols.api import ProtocolError
from splitbrain.protocols.step import Receive
from splitbrain.protocols.values import NodeId
from splitbrain.sim.check.step_watchers import add_after_step_callback
from splitbrain.sim.check.vocabulary import Vocabulary
from splitbrain.sim.cluster.in_flight import list_in_flight_messages
from splitbrain.sim.cluster.network_rules import Envelope

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster
    from splitbrain.sim.cluster.node import Node


def unhandled_messages(cluster: Cluster) -> list[Envelope]:
    """List the messages in flight, with one entry for each copy of a duplicated message."""
    found = []
    for message in list_in_flight_messages(cluster):
        found += [message.envelope] * message.copies
    for node in (*cluster.nodes.values(), *cluster.twins.copies.values()):
        for waiting in (node.work, *(node.inbox or ())):
            if waiting is not None and type(event := waiting[0]) is Receive:
                found.append(Envelope(event.src, node.alias or node.id, event.message))
        if node.stepping is not None:
            found += [*node.stepping.unsent_messages(), *node.stepping.messages_of_step()]
    return found


def may_read_messages(predicate: Callable[..., Any]) -> bool:
    """Return whether a predicate, or a function that it refers to, mentions ``messages``."""
    return "messages" in Vocabulary(predicate).names


def refuse_unforeseen_read() -> NoReturn:
    """Raise ProtocolError for a read of past messages, which `may_read_messages` did not expect."""
    raise ProtocolError(
        "state.messages is read by a method, which splitbrain cannot foresee; read it in the "
        "invariant's own function, and pass it on"
    )


class NetworkWatch:
    """Reports a message that is lost, copied or corrupted between steps, as a change of state.

    Suppose that a ring's only token is lost on its way. No step follows, so an invariant that was
    evaluated only after steps would never miss it.
    """

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._receiver: NodeId | None = None  # of a message whose fate no predicate has seen
        self._is_scheduled = False
        cluster.on_message_event = self._on_message_event
        for node in cluster.nodes.values():
            add_after_step_callback(node, self._after_step)

    def _on_message_event(self, envelope: Envelope) -> None:
        # Report it only after the current event, which may be halfway through a handler or through
        # sending a step's messages.
        self._receiver = envelope.dst
        if not self._is_scheduled:
            self._is_scheduled = True
            self._cluster.engine.call_next(NetworkWatch._report, self)

    def _after_step(self, _: Node) -> None:
        self._receiver = None

    def _report(self) -> None:
        self._is_scheduled = False
        if self._receiver is not None:
            self._cluster.notify_change(self._receiver, "messages")


def watch_messages(cluster: Cluster) -> list[Envelope]:
    """Return the `unhandled_messages`, and from now on report their changes between steps."""
    cluster.get_or_create_shared_state(NetworkWatch)
    return unhandled_messages(cluster)
