"""Messages, operations and observations of rumor mongering.

Demers et al., Xerox CSL-89-1, §1.4; used by :mod:`splitbrain.protocols.dissemination.rumor`.
"""

from __future__ import annotations

from splitbrain.protocols.api import message, observation, operation, timer
from splitbrain.protocols.values import Payload


@message
class Push:
    """A gossip message with the rumors that the sender is spreading.

    ``cycle`` is the sender's gossip cycle number, which the receiver echoes in its `Feedback`.

    See Demers et al. 1987, §1.4, push.
    """

    rumors: tuple[str, ...]
    cycle: int


@message
class Pull:
    """A request for the rumors that the receiver is spreading (Demers et al. 1987, §1.4, pull)."""

    cycle: int


@message
class Exchange:
    """A push-pull message: it carries the sender's active rumors and requests the receiver's."""

    rumors: tuple[str, ...]
    cycle: int


@message
class Answer:
    """The response to Pull or Exchange: the sender's active rumors and gossip cycle number."""

    rumors: tuple[str, ...]
    cycle: int


@message
class Feedback:
    """Reports which of the rumors sent in ``cycle`` were new and which were already known."""

    cycle: int
    needed: tuple[str, ...]
    known: tuple[str, ...]

    @property
    def rumors(self) -> tuple[str, ...]:
        """The rumors that this message carries: none, since it only names them."""
        return ()


@message
class Refused:
    """Rejection of a contact because the connection limit for this cycle is reached.

    See Demers et al. 1987, §1.4.
    """

    cycle: int


@timer
class CycleDue:
    """Timer for the start of the gossip cycle ``cycle``."""

    cycle: int


@timer
class PhaseDrawn:
    """Timer whose random firing time sets the site's cycle offset, if ``phase="random"``."""


@operation
class Publish:
    """Give a site a rumor to spread.

    Attributes:
        rumor: The rumor's text, which also identifies it.
    """

    rumor: Payload[str]


@observation
class Learned:
    """The site heard of the rumor for the first time."""

    rumor: str


@observation
class Removed:
    """The site lost interest in the rumor."""

    rumor: str


def count_rumors(message: object) -> int:
    """Return the number of rumors in a message, which is how Demers et al. measure traffic.

    To compare with the paper, callers should exclude pushes that were answered with
    :class:`Refused`, because in the paper a refused connection carries no data.
    """
    return len(message.rumors) if isinstance(message, Push | Exchange | Answer) else 0
