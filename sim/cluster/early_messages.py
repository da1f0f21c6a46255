"""Messages that declare ``depends_on``, and so may leave before their step is durable."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from splitbrain.protocols.api import ProtocolError
from splitbrain.protocols.message_dependencies import content_of, dependencies_of
from splitbrain.protocols.step import Reply
from splitbrain.sim.cluster.disk import Changes
from splitbrain.sim.cluster.network_rules import Envelope
from splitbrain.sim.cluster.node import Node


@dataclass(slots=True)
class Stall:
    """An fsync that a fault has slowed down, and the messages that left the node meanwhile.

    Attributes:
        began_us: When the fsync began.
        last_sent_us: When the last of the messages left.
        first_sent_us: When the first one left, by receiver.
        is_repeated: Whether some receiver was sent messages at two different times.
        classes: The classes of the messages, as the keys of a dict.
    """

    node: str
    began_us: int
    last_sent_us: int
    first_sent_us: dict[str, int] = field(default_factory=dict)
    is_repeated: bool = False
    classes: dict[type, None] = field(default_factory=dict)


class EarlySends:
    """What a run's nodes sent ahead of their writes. Its trace does not show when a message left.

    Attributes:
        senders: The nodes that have sent such a message.
        last_steps: The number of the last step of which a declared message has left, by node.
        stalls: The slow fsyncs during which they did, by node and starting time.
    """

    def __init__(self, _cluster: object = None) -> None:
        self.senders: set[str] = set()
        self.last_steps: dict[str, int] = {}
        self.stalls: dict[tuple[str, int], Stall] = {}


class _HeldMessage(NamedTuple):
    """A message, the number of the write that it waits for, and that of the step that sent it."""

    envelope: Envelope
    needed: int
    step: int


class EarlyMessages:
    """Holds each declared message of a node until the last write to its fields is durable.

    Writes are numbered from 1 in each incarnation, as in the node's `Outbox`.
    """

    def __init__(self, node: Node) -> None:
        self._node = node
        self._sends = node.cluster.get_or_create_shared_state(EarlySends)
        self._last_writes: dict[str, int] = {}  # by field
        self._indexed = 0  # the last write that `_last_writes` covers
        self.held: list[_HeldMessage] = []

    def take_from(
        self,
        outputs: Sequence[Envelope | Reply],
        unsynced: Sequence[Changes],
        written: int,
        stalled_since_us: int | None,
    ) -> list[Envelope | Reply]:
        """Send or hold the declared messages among a step's outputs, and return the other outputs.

        Args:
            outputs: The step's messages and replies.
            unsynced: The pending writes, including the step's own.
            written: The number of the last of them.
            stalled_since_us: When the fsync in progress began, if a fault has slowed it down.
        """
        synced = written - len(unsynced)
        for number in range(max(self._indexed, synced) + 1, written + 1):
            changed_fields = unsynced[number - synced - 1]
            self._last_writes.update(dict.fromkeys(changed_fields, number))
        self._indexed = written
        assert self._node.stepping is not None
        step, _ = self._node.stepping.output_position()
        others: list[Envelope | Reply] = []
        for output in outputs:
            if isinstance(output, Reply):
                others.append(output)
                continue
            needed = self._last_needed_write(output)
            if needed is None:
                others.append(output)
                continue
            if needed < written:  # it need not wait for the latest write
                self._sends.senders.add(self._node.id)
            if needed > synced:
                self.held.append(_HeldMessage(output, needed, step))
                continue
            if stalled_since_us is not None:
                self._record_stall(stalled_since_us, output)
            self._send(output, step)
        return others

    def release_up_to(self, synced: int) -> None:
        """Send the messages that wait for no write after the one numbered ``synced``."""
        ready = [message for message in self.held if message.needed <= synced]
        self.held = [message for message in self.held if message.needed > synced]
        for message in ready:
            self._send(message.envelope, message.step)

    def _send(self, envelope: Envelope, step: int) -> None:
        last_steps = self._sends.last_steps
        last_steps[self._node.id] = max(step, last_steps.get(self._node.id, 0))
        self._node.cluster.network.transmit(self._node, envelope)

    def _last_needed_write(self, envelope: Envelope) -> int | None:
        """Return the last write to a message's fields, or None if it declares nothing."""
        try:
            fields = dependencies_of(self._node.process, envelope.message)
        except ProtocolError as error:
            self._node.raise_run_error(error, None)
        if fields is None:
            return None
        return max((self._last_writes.get(name, 0) for name in fields), default=0)

    def _record_stall(self, began_us: int, envelope: Envelope) -> None:
        node, now = self._node.id, self._node.cluster.engine.now
        stall = self._sends.stalls.setdefault((node, began_us), Stall(node, began_us, now))
        stall.last_sent_us = now
        first_sent_us = stall.first_sent_us.setdefault(envelope.dst, now)
        if first_sent_us < now:
            stall.is_repeated = True
        stall.classes[type(content_of(envelope.message))] = None
