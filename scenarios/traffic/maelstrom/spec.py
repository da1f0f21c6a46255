"""The settings and syntax of Maelstrom traffic.

traffic: {maelstrom: broadcast, clients: 5, rate: 10/s, until: 21s}
traffic: {maelstrom: broadcast, calls: [{at: 1s, client: c1, broadcast: {message: 7}}]}
"""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any

import msgspec

from splitbrain.protocols.values import SECOND
from splitbrain.scenarios.traffic.spec import ScriptedCall, Traffic
from splitbrain.sim.programs.maelstrom.messages import freeze_json, to_json_text
from splitbrain.sim.units import format_duration
from splitbrain.sim.validation import FieldError, Fields

if TYPE_CHECKING:
    from splitbrain.sim.programs.maelstrom.operations import Rpc

RECOVERY_US = 10 * SECOND
"""The time that nodes get to converge after the last update and fault."""
FINAL_POLLS_US = 10 * SECOND
SETS, COUNTERS = ("broadcast", "g-set"), ("g-counter", "pn-counter")


@dataclass(frozen=True, slots=True, kw_only=True)
class MaelstromTraffic(Traffic):
    """One of Maelstrom's workloads. Without a ``rate``, only the final reads are generated.

    Attributes:
        maelstrom: The workload's name.
        timeout_us: How long a client waits for a reply.
        max_txn_length: The most micro-operations in a transaction.
        max_writes_per_key: The number of writes after which a fresh key replaces a key.
        msg_ids: Whether ``msg_id`` counts requests ``per-client``, as in Maelstrom, or is
            ``global``.
        empty_polls: Whether each kafka client polls once before it is assigned any key.
    """

    maelstrom: str
    from_us: int = SECOND
    timeout_us: int = 5 * SECOND
    max_txn_length: int = 4
    max_writes_per_key: int = 16
    msg_ids: str = "global"
    empty_polls: bool = False

    @property
    def commands(self) -> tuple[type, ...]:
        """The workload's operation classes."""
        return tuple(workloads()[self.maelstrom])

    def call_value(self, call: ScriptedCall) -> dict[str, Any]:
        """Serialize a scripted call with the body of its request."""
        rpc = workloads()[self.maelstrom][type(call.command)]
        body = json.loads(to_json_text(rpc.request_fields(call.command)))
        return {"at": format_duration(call.at_us), "client": call.client, rpc.name: body}


def workloads() -> Mapping[str, Mapping[type, Rpc]]:
    """Return each workload's requests. Their classes are slow to create, so they load on demand."""
    from splitbrain.sim.programs.maelstrom.operations import WORKLOADS

    return WORKLOADS


def request_parsers(workload: str) -> dict[str, Callable[[object], Any]]:
    """Return a parser for the body of each of a workload's requests."""
    rpcs = workloads()[workload]
    return {rpc.name: partial(_parse_request, cls, rpc) for cls, rpc in rpcs.items()}


def _parse_request(cls: type, rpc: Rpc, body: object) -> Any:
    fields = Fields({} if body is None else body, tuple(rpc.request), f"a {rpc.name} request")
    arguments = [
        fields.read_required(
            key, partial(_parse_argument, expected), f"a value, as in Maelstrom's {rpc.name}"
        )
        for key, expected in rpc.request.items()
    ]
    fields.raise_errors()
    return cls(*arguments)


def _parse_argument(expected: Any, value: object) -> Any:
    try:
        msgspec.convert(value, expected)
    except msgspec.ValidationError as error:
        raise FieldError(value, "a value as in Maelstrom's request", hint=str(error)) from None
    return freeze_json(value)
