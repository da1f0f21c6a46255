"""Creates the client processes of a scenario's traffic."""

from __future__ import annotations

from functools import cache
from typing import Any

from splitbrain.protocols.clients.custom_commands import client_class_for_commands
from splitbrain.protocols.clients.pinned import PinnedClient
from splitbrain.protocols.clients.session_client import SessionClient
from splitbrain.protocols.values import NodeId
from splitbrain.scenarios.traffic.budgeted_clients import with_retry_budget
from splitbrain.scenarios.traffic.spec import Traffic
from splitbrain.sim.validation import FieldError


def client_process(
    client: type, traffic: Traffic, name: NodeId, servers: tuple[NodeId, ...]
) -> Any:
    """Create the client ``name`` from the protocol's client class."""
    client_class = with_retry_budget(client, traffic.options)
    if traffic.pinned:
        client_class = _pinned(client_class)
        servers = (_pinned_server(name, servers),)
    client_class = client_class_for_commands(client_class, traffic.commands)
    return client_class(me=name, servers=servers, options=traffic.options)


def _pinned_server(client_name: NodeId, servers: tuple[NodeId, ...]) -> NodeId:
    """Assign the clients c1, c2, ... to the servers in turn."""
    client_number = int(client_name[1:])
    return servers[(client_number - 1) % len(servers)]


@cache
def _pinned(client: type) -> type:
    """Return the variant of a client class that stays with one server."""
    if not issubclass(client, SessionClient):
        hint = "this protocol's client chooses its servers itself; remove the key"
        allowed = "a client class derived from SessionClient"
        raise FieldError(client.__name__, allowed, path=("traffic", "pinned"), hint=hint)
    if client is SessionClient:
        return PinnedClient
    return type(client.__name__, (PinnedClient, client), {"__module__": client.__module__})
