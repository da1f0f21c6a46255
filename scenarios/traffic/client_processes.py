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
    client = with_retry_budget(client, traffic.options)
    if traffic.pinned:
        client, servers = _pinned(client), (servers[(int(name[1:]) - 1) % len(servers)],)
    client = client_class_for_commands(client, traffic.commands)
    return client(me=name, servers=servers, options=traffic.options)


@cache
def _pinned(client: type) -> type:
    if not issubclass(client, SessionClient):
        hint = "this protocol's client chooses its servers itself; remove the key"
        allowed = "a client class derived from SessionClient"
        raise FieldError(client.__name__, allowed, path=("traffic", "pinned"), hint=hint)
    if client is SessionClient:
        return PinnedClient
    return type(client.__name__, (PinnedClient, client), {"__module__": client.__module__})
