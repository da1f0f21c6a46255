"""The Admin service: node status, membership changes and fault injection."""

from __future__ import annotations

import json
from collections.abc import Callable
from enum import Enum
from typing import Any

import grpc

from splitbrain._version import __version__
from splitbrain.grpc_demo.messages.fault_rules import request_of, rule_of
from splitbrain.grpc_demo.protos.splitbrain.v1 import admin_pb2 as pb
from splitbrain.grpc_demo.protos.splitbrain.v1.admin_pb2_grpc import AdminServicer
from splitbrain.grpc_demo.services.node_interface import ServedNode
from splitbrain.protocols.canonical import LEAVES, enum_name, to_json_data
from splitbrain.protocols.clients.messages import NOT_LEADER
from splitbrain.protocols.consensus.raft.admin import TakeSnapshot, TransferLeadership
from splitbrain.protocols.consensus.raft.configuration import AddLearner, AddVoter, Remove
from splitbrain.protocols.consensus.raft.membership import ChangeMembership
from splitbrain.protocols.standing import computed_fields, peek
from splitbrain.protocols.values import MAPS, Log, Sentinel

Code = grpc.StatusCode


class AdminService(AdminServicer):
    """Implements the Admin gRPC service for ``node``."""

    def __init__(self, node: ServedNode) -> None:
        self._node = node

    async def Status(self, request: pb.StatusRequest, context: Any) -> pb.StatusResponse:
        """Return the node's state and counters; abort with UNAVAILABLE if it has failed."""
        node = self._node
        if node.failure is not None:
            await context.abort(
                Code.UNAVAILABLE, f"node {node.config.id} has failed and cannot report its status"
            )
        process = node.host.process
        computed = {name: peek(process, name) for name in computed_fields(type(process))}
        fields = {**node.host.fields(), **computed}
        return pb.StatusResponse(
            node=node.config.id,
            cluster=node.config.cluster,
            process=node.config.process,
            state=_format_fields(fields, _format_text),
            data=_format_fields(fields, _format_json),
            counters=node.counters(),
            clock_us=node.host.clock.now_us(),
            version=__version__,
            faults=self._faults() if request.faults else None,
        )

    def _faults(self) -> pb.Faults:
        node = self._node
        clock = pb.SetClockRequest(offset_us=node.host.clock.offset_us, ppm=node.host.clock.ppm)
        disk = pb.SetDiskRequest(
            **{
                name: getattr(node.disk, name)
                for name in pb.SetDiskRequest.DESCRIPTOR.fields_by_name
            }
        )
        return pb.Faults(
            rules=request_of(node.wire.rules).rules,
            clock=clock if clock.ListFields() else None,
            disk=disk if disk.ListFields() else None,
        )

    async def SetPeer(self, request: pb.SetPeerRequest, context: Any) -> pb.SetPeerResponse:
        """Set a peer's address, or remove the peer if the address is empty."""
        if request.node and not request.address:
            await self._node.peers.forget(request.node)
        else:
            await self._connect(request, context)
        return pb.SetPeerResponse()

    async def AddServer(self, request: pb.AddServerRequest, context: Any) -> pb.AddServerResponse:
        """Add a voter or learner to the cluster. Must be called on the leader."""
        if request.address:
            await self._connect(request, context)
        change = AddLearner(request.node) if request.learner else AddVoter(request.node)
        await self._invoke(ChangeMembership((change,)), context)
        return pb.AddServerResponse()

    async def RemoveServer(
        self, request: pb.RemoveServerRequest, context: Any
    ) -> pb.RemoveServerResponse:
        """Remove a member from the cluster. Must be called on the leader."""
        await self._invoke(ChangeMembership((Remove(request.node),)), context)
        return pb.RemoveServerResponse()

    async def TransferLeadership(
        self, request: pb.TransferLeadershipRequest, context: Any
    ) -> pb.TransferLeadershipResponse:
        """Transfer leadership to the requested node."""
        await self._invoke(TransferLeadership(request.to), context)
        return pb.TransferLeadershipResponse()

    async def Snapshot(self, request: pb.SnapshotRequest, context: Any) -> pb.SnapshotResponse:
        """Make the node take a snapshot of its state machine and compact its log now."""
        return pb.SnapshotResponse(last_index=await self._invoke(TakeSnapshot(), context))

    async def SetRules(self, request: pb.SetRulesRequest, context: Any) -> pb.SetRulesResponse:
        """Replace the node's network fault rules."""
        try:
            rules = tuple(map(rule_of, request.rules))
        except ValueError as error:
            await context.abort(Code.INVALID_ARGUMENT, str(error))
        self._node.wire.set_rules(rules)
        everyone = (self._node.config.id, *self._node.peers.links)
        cuts = (rule for rule in rules if rule.cut and not (rule.type or rule.times))
        ends = ((rule.src, rule.dst) for rule in cuts)
        self._node.host.record_cut(
            [[sorted(everyone if end is None else end) for end in pair] for pair in ends]
        )
        return pb.SetRulesResponse()

    async def SetClock(self, request: pb.SetClockRequest, context: Any) -> pb.SetClockResponse:
        """Set the offset and drift of the node's clock."""
        clock = self._node.host.clock
        clock.offset_us = request.offset_us
        if request.ppm != clock.ppm:
            try:
                clock.drift(request.ppm)
            except ValueError as error:
                await context.abort(Code.INVALID_ARGUMENT, str(error))
        return pb.SetClockResponse()

    async def SetDisk(self, request: pb.SetDiskRequest, context: Any) -> pb.SetDiskResponse:
        """Configure the node's injected disk faults."""
        disk = self._node.disk
        disk.sync_delay_us, disk.full, disk.torn = request.sync_delay_us, request.full, request.torn
        disk.lie(request.lying)
        return pb.SetDiskResponse()

    async def Drain(self, request: pb.DrainRequest, context: Any) -> pb.DrainResponse:
        """Stop accepting client calls and transfer leadership."""
        await self._node.drain()
        return pb.DrainResponse()

    async def _connect(self, request: Any, context: Any) -> None:
        """Connect this node to the peer whose id and address are given in ``request``."""
        node, address = request.node, request.address
        if not node or ":" not in address:
            why = f"node {node!r} at {address!r}: expected a node id and host:port"
            await context.abort(Code.INVALID_ARGUMENT, why)
        self._node.peers.connect({node: address})

    async def _invoke(self, operation: Any, context: Any) -> Any:
        """Invoke an operation on the process and return its result; abort the RPC on failure."""
        try:
            outcome = await self._node.host.invoke(operation)
        except TypeError as error:
            await context.abort(Code.UNIMPLEMENTED, str(error))
        if outcome.kind != "ok":
            leader = getattr(self._node.host.process, "leader", None)
            hint = f"; {leader} leads" if outcome.value == NOT_LEADER and leader else ""
            code = Code.ABORTED if outcome.kind == "info" else Code.FAILED_PRECONDITION
            await context.abort(code, f"{outcome.value}{hint}")
        return outcome.value


def _format_fields(
    values: dict[str, Any], formatter: Callable[[object], str | None]
) -> dict[str, str]:
    """Format each value with ``formatter``, omitting those for which it returns None."""
    texts = {name: formatter(value) for name, value in values.items()}
    return {name: text for name, text in texts.items() if text is not None}


def _format_json(value: object) -> str | None:
    """Format a value as JSON (a log as "first..last"); return None if it is too large."""
    if isinstance(value, Log):
        return json.dumps(_format_text(value))
    few = isinstance(value, (*MAPS, tuple, frozenset)) and len(value) <= 100
    if few or type(value) in LEAVES or isinstance(value, Enum | Sentinel):
        text = json.dumps(to_json_data(value))
        return text if len(text) <= 2000 else None
    return None


def _format_text(value: object) -> str | None:
    """Format a value as a short string; return None if it is too large."""
    if isinstance(value, Enum):
        return enum_name(value).lower()
    if isinstance(value, Log):
        return f"{value.first}..{value.last_index}"
    if isinstance(value, MAPS):
        return f"{len(value)} keys" if len(value) > 8 else repr(dict(value.items()))[:200]
    if type(value) in LEAVES or isinstance(value, tuple | frozenset | Sentinel):
        text = "" if value is None else str(value)
        return text if len(text) <= 200 else None
    return None
