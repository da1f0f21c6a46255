"""Which durable fields a message waits for, as declared with ``@message(depends_on=…)``."""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.api import DEPENDS_ON, Inner, ProtocolError
from splitbrain.protocols.process_state import durable_state


def declared_fields(message_class: type) -> tuple[str, ...] | None:
    """Return the ``depends_on`` of a message class, or None if it waits for all writes.

    A subclass does not inherit the declaration, because it may carry more than its base class.
    """
    names: tuple[str, ...] | None = vars(message_class).get(DEPENDS_ON)
    return names


def content_of(message: Any) -> Any:
    """Return a message without the envelopes of inner processes."""
    while type(message) is Inner:
        message = message.value
    return message


def is_declared(message: Any) -> bool:
    """Return whether a message, which may be in an envelope, declares ``depends_on``."""
    return declared_fields(type(content_of(message))) is not None


def dependencies_of(process: Any, message: Any) -> tuple[str, ...] | None:
    """Return the fields that a message of ``process`` waits for, or None if it waits for all.

    The names are those of `durable_state`, so an inner process's fields have its prefix.

    Raises:
        ProtocolError: If the declaration names anything but a durable field of the sender.
    """
    parts = []
    while type(message) is Inner:
        parts.append(message.part)
        message = message.value
    names = declared_fields(type(message))
    if names is None:
        return None
    sender = process
    for part in parts:
        sender = getattr(sender, part)
    durable = durable_state(sender)
    for name in names:
        if name not in durable:
            raise ProtocolError(
                f"depends_on of {type(message).__name__} names {name!r}, expected: a durable field "
                f"of its sender {type(sender).__name__} "
                f"(durable fields: {', '.join(durable) or 'none'})"
            )
    return tuple(".".join((*parts, name)) for name in names)
