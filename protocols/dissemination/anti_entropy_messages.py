"""Messages, operations and observations of anti-entropy.

Demers et al., Xerox CSL-89-1, §1.3; used by :mod:`splitbrain.protocols.dissemination.anti_entropy`.
"""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.api import Map, NodeId, message, observation, operation, timer
from splitbrain.protocols.dissemination.entries import Entry, Stamp
from splitbrain.protocols.values import Payload


@message
class Entries:
    """Entries for the receiver to merge into its store."""

    entries: Map[str, Entry]


@message
class Offer:
    """The sender's full store, with a request for any newer entries (push-pull)."""

    entries: Map[str, Entry]


@message
class Ask:
    """A request for the receiver's full store (pull)."""


@message
class Digest:
    """A summary of the sender's store: the version of each key, without the values.

    If ``push`` is true, the receiver requests the entries that it lacks. If ``pull`` is true, the
    receiver sends back the entries for which it has newer versions.
    """

    versions: Map[str, Stamp]
    push: bool
    pull: bool


@message
class Request:
    """A request for the entries of ``keys``."""

    keys: tuple[str, ...]


@timer
class ExchangeDue:
    """Timer for the next anti-entropy exchange with another site."""


@operation
class Put:
    """A client writes ``value`` under ``key``. The value must be immutable."""

    key: str
    value: Payload[Any]


@operation
class Get:
    """A client reads the value of ``key`` at this site; None if there is none."""

    key: str


@operation
class Delete:
    """A client deletes ``key``. The operation fails if this site has no value for the key."""

    key: str


@observation
class Updated:
    """The site stored a new version of ``key``."""

    key: str
    version: int
    writer: NodeId
