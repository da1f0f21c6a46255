"""Timestamps on client requests, so that all replicas use the same time to apply a command."""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.api import message
from splitbrain.protocols.clients.messages import Request
from splitbrain.protocols.machines import Bank, Counter, KeyValueStore, Machine
from splitbrain.protocols.machines.transactions import TransactionalStore

_TIME_INDEPENDENT = (Bank, Counter, KeyValueStore, TransactionalStore)  # subclasses may use time


@message
class TimedCommand:
    """A command with the local time of the server that ordered it."""

    command: Any
    time_us: int


def add_timestamp(request: Request, time_us: int, machine: Machine | None) -> Request:
    """Return ``request`` with a timestamp on its command. The time 0 is implicit.

    Machines known to ignore time get none, because older nodes cannot decode `TimedCommand`.
    """
    if not time_us or type(machine) in _TIME_INDEPENDENT:
        return request
    return _replace_command(request, TimedCommand(request.command, time_us))


def split_timestamp(request: Request) -> tuple[Request, int]:
    """Return the client's original request and its timestamp."""
    if isinstance(request.command, TimedCommand):
        return _replace_command(request, request.command.command), request.command.time_us
    return request, 0


def _replace_command(request: Request, command: Any) -> Request:
    return Request(request.client, request.session, request.sequence, command, request.acked)
