"""Reconstructs the clients' operations from the requests and responses that nodes record.

An operation lasts from when a node first handles its request until a node sends the response. That
interval lies within the one that the client saw, so if this history is linearizable, so is the
client's. Real clients have random names; here, each is named after the first node that it asks.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from itertools import count
from typing import Any, cast

from splitbrain.protocols.canonical import to_json_data
from splitbrain.protocols.client import Outcome, info
from splitbrain.protocols.clients.messages import TRY_AGAIN, Request, Response
from splitbrain.sim.cluster import Cluster, OperationRecord
from splitbrain.sim.cluster.network_rules import Envelope
from splitbrain.sim.cluster.recorder import Recorder

TIMEOUT_S = 10
"""How long a client is assumed to wait for a response. It is the default of ``cluster put``."""
RETRY_US = 1_000_000
"""A refused client that has not retried within this time is assumed to have given up."""
_FIRST_ID = 1_000_000  # the nodes number their administrative operations from 1

Key = tuple[str, int, int]
"""The client, session and sequence number, which all attempts of an operation share."""


def client_names(nodes: Iterable[str]) -> dict[str, str]:
    """Return the name that each node's clients have in the trace."""
    return {node: f"c{number}" for number, node in enumerate(nodes, 1)}


@dataclass(slots=True)
class _Call:
    record: OperationRecord
    attempts_in_doubt: int = 0  # attempts that no node has refused, so they may take effect
    deadline_us: int = 0
    outcome: Outcome | None = None  # of the latest attempt


class ObservedClients:
    """Records the clients' events, and adds their operations to the history of ``cluster``."""

    def __init__(self, cluster: Cluster, recorder: Recorder) -> None:
        self._cluster, self._recorder = cluster, recorder
        self._names = client_names(cluster.nodes)
        self._ids = count(_FIRST_ID)
        self._open: dict[Key, _Call] = {}
        self._ended: set[Key] = set()  # completed operations that may have taken effect
        for name in self._names.values():
            recorder.record_event(0, name, "start", -1)

    def name(self, node: str, client: str, message: Request | Response) -> str:
        """Return the name in the trace of a client that exchanges ``message`` with ``node``."""
        call = self._open.get((client, message.session, message.sequence))
        return self._names[node] if call is None else call.record.node

    def request(self, node: str, request: Request) -> int:
        """Record that a client sends ``request`` to ``node``, and return the event's id."""
        key, now_us = (request.client, request.session, request.sequence), self._cluster.now
        effects = [{"send": node, "value": to_json_data(request)}]
        if call := self._open.get(key):
            event = self._record(call, "timer", value={"$": "Retry"}, effects=effects)
        else:
            record = OperationRecord(next(self._ids), self._names[node], request.command, now_us)
            self._cluster.history.append(record)
            call = self._open[key] = _Call(record)
            value = to_json_data(request.command)
            event = self._record(
                call, "operation", operation=record.id, value=value, effects=effects
            )
        call.attempts_in_doubt += 1
        call.deadline_us, call.outcome = now_us + TIMEOUT_S * 1_000_000, None
        return event

    def respond(self, envelope: Envelope) -> None:
        """Record that a client receives the response in ``envelope``."""
        response = cast(Response, envelope.message)
        key, outcome = (envelope.dst, response.session, response.sequence), response.outcome
        name, effects = self.name(envelope.src, envelope.dst, response), []
        if call := self._open.get(key):
            call.attempts_in_doubt -= outcome.kind == "fail"
            call.deadline_us, call.outcome = self._cluster.now + RETRY_US, outcome
            if outcome.kind == "ok" or outcome.value not in TRY_AGAIN:
                effects.append(self._end(key))
        origin: dict[str, Any] = {"src": envelope.src, "index": envelope.index}
        value = to_json_data(response)
        self._recorder.record_event(
            self._cluster.now,
            name,
            "message",
            envelope.cause,
            **origin,
            value=value,
            effects=effects,
        )

    def next_due_us(self) -> int | None:
        """Return the next time at which to call `check_next`."""
        return min((call.deadline_us for call in self._open.values()), default=None)

    def check_next(self) -> None:
        """End the operation whose client has given up."""
        key, call = min(self._open.items(), key=lambda item: item[1].deadline_us)
        self._record(call, "timer", value={"$": "GiveUp"}, effects=[self._end(key)])

    def _end(self, key: Key) -> dict[str, Any]:
        """Complete an operation, and return the effect that says so in the trace."""
        call = self._open.pop(key)
        outcome = call.outcome or info("timeout")
        # A retry of an operation that has already ended may get the earlier, cached response. That
        # need not reflect the state during the retry, so the outcome counts as unknown.
        if key in self._ended:
            outcome = info("retried late")
        elif outcome.kind == "fail" and call.attempts_in_doubt > 0:
            outcome = info(outcome.value)
        if outcome.kind != "fail":
            self._ended.add(key)
        call.record.outcome, call.record.completed_us = outcome, self._cluster.now
        value = to_json_data(outcome.value)
        return {"reply": call.record.id, "outcome": outcome.kind, "value": value}

    def _record(self, call: _Call, kind: str, **more: Any) -> int:
        return self._recorder.record_event(self._cluster.now, call.record.node, kind, -1, **more)
