"""Extend a client class to the commands of a user's state machine."""

from __future__ import annotations

from functools import cache
from typing import Any

from splitbrain.protocols.api import Context, on_operation
from splitbrain.protocols.clients.session_client import SessionClient
from splitbrain.protocols.spec import spec_of


@cache
def client_class_for_commands(client: type, commands: tuple[type, ...]) -> type:
    """Extend a `SessionClient` class to accept ``commands``. Return other classes unchanged."""
    missing = [command for command in commands if command not in spec_of(client).operations]
    if not missing or not issubclass(client, SessionClient):
        return client

    @on_operation(*missing)
    def invoke_custom(self: SessionClient, ctx: Context, id: int, command: Any) -> None:
        self.invoke(ctx, id, command)

    members = {
        "invoke_custom": invoke_custom,
        "custom_commands": commands,
        "__module__": client.__module__,
    }
    return type(client.__name__, (client,), members)
