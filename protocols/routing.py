"""Decide which of a node's outer and inner processes receives a message."""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.api import Inner, NodeId
from splitbrain.protocols.spec import ProtocolError, spec_of


def find_inner_receiver(process: Any, src: NodeId, message: Any) -> tuple[str | None, Any]:
    """Return the field of the receiving inner process (None for ``process``) and its message.

    An envelope selects the field of the same name. Otherwise the message's class decides, so that
    an inner process can talk to a top-level one, such as a client to its servers.

    Raises:
        ProtocolError: If several inner processes could be meant.
    """
    spec, content = spec_of(type(process)), message
    while type(content) is Inner:
        if content.part in spec.inner:
            return content.part, content.value
        content = content.value
    if type(content) in spec.handlers:
        return None, content
    parts = [part for part in spec.inner if can_handle_message(getattr(process, part), content)]
    if len(parts) > 1:
        clients = [part for part in parts if _is_client_of(getattr(process, part), src)]
        if len(clients) != 1:
            raise ProtocolError(
                f"{content!r} from {src} could be for {' or '.join(parts)} of "
                f"{spec.cls.__name__}; embed only one client per group of servers"
            )
        parts = clients
    if parts:
        return parts[0], content
    return message.part if type(message) is Inner else None, content


def _is_client_of(process: Any, server: NodeId) -> bool:
    return server in getattr(process, "servers", ()) or any(
        _is_client_of(getattr(process, part), server) for part in spec_of(type(process)).inner
    )


def is_addressed_from_node_root(message: Any) -> bool:
    """Return whether a message's envelopes already lead from the node to its receiver."""
    while type(message) is Inner:
        message = message.value
    return hasattr(message, "_fully_addressed")


def can_handle_message(process: Any, message: object) -> bool:
    """Return whether ``message`` is an envelope, or has a handler in or below ``process``."""
    spec = spec_of(type(process))
    if type(message) is Inner or type(message) in spec.handlers:
        return True
    return any(can_handle_message(getattr(process, part), message) for part in spec.inner)
