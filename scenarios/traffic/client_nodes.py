"""The traffic of a scenario whose own nodes are the clients, and its final reads."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import astuple, dataclass
from typing import Any

from splitbrain.protocols.machines import kv
from splitbrain.protocols.values import MS, NodeId
from splitbrain.scenarios.process.client_settings import ClientSettings
from splitbrain.scenarios.traffic.spec import ScriptedCall, Traffic
from splitbrain.sim.cluster import Cluster, OperationRecord
from splitbrain.sim.faults.plan import Plan
from splitbrain.sim.units import format_duration
from splitbrain.sim.validation import FieldError

UNREAD = "final-reads"
"""The rule that makes a run inconclusive if some final read never succeeded."""
_LOAD_SHARE = 0.75  # by default, the load lasts for at least this share of the run
_ROUNDS = 8  # about how often each client repeats the final reads
_NEXT_KEY_US = 100  # the pause between two reads of one round


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeTraffic(Traffic):
    """Traffic that ``callers``, the nodes of ``protocol: client``, perform. It adds no nodes."""

    callers: tuple[NodeId, ...] = ()

    @property
    def names(self) -> tuple[NodeId, ...]:
        """The clients to add to the cluster."""
        return ()

    def _call_errors(self, key: str, calls: Sequence[ScriptedCall]) -> Iterable[FieldError]:
        for index, call in enumerate(calls):
            # A server would return the number 1 as "1", which nobody has written.
            if hasattr(call.command, "key") and int in map(type, astuple(call.command)):
                yield FieldError(astuple(call.command), "strings", path=(key, index))

    def phases(self, plan: Plan, duration_us: int) -> tuple[int, int]:
        """Return when the load ends, and when the final reads begin."""
        ends = (Plan((fault,)).last_end_us() for fault in plan)
        healed_us = max((end_us for end_us in ends if end_us < duration_us), default=0)
        until_us = self.until_us
        if until_us is None:
            until_us = max(healed_us, self.from_us, int(_LOAD_SHARE * duration_us))
        scripted = (call.at_us for call in (*self.calls, *self.also))
        return until_us, max(healed_us, until_us, *scripted) + MS


class FinalReads:
    """Reads all that was written, in rounds until the end, since a failover may come late.

    Attributes:
        operations: The numbers of these reads in the history.
    """

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self.operations: set[int] = set()
        self._reads: Sequence[Any] | None = None
        self._positions: dict[NodeId, int] = {}  # each client's next read, as an index of `_reads`

    def schedule(self, traffic: NodeTraffic, start_us: int, end_us: int) -> None:
        """Let each client read from ``start_us`` on. Without a success, the run is inconclusive."""
        self._traffic, self._start_us, self._end_us = traffic, start_us, end_us
        self._pause_us = max(10 * MS, (end_us - start_us) // _ROUNDS)
        self._cluster.engine.call_at(start_us, self._begin, None)
        self._cluster.on_complete.append(self._continue)
        self._cluster.cleanup.callback(self._report_unread)

    def _begin(self, _: None) -> None:
        commands = [record.call for record in self._cluster.history]
        self._reads = self._traffic.caller.final_reads(commands)
        if not self._reads:
            return
        for client in self._traffic.callers:
            self._positions[client] = 0
            self._read(client)

    def _read(self, client: NodeId) -> None:
        assert self._reads is not None
        if not self._positions[client]:  # an old connection may lead to a deposed primary
            self._cluster.get_or_create_shared_state(ClientSettings).reconnecting.add(client)
        if self._cluster.nodes[client].up:
            self.operations.add(len(self._cluster.history))
            self._cluster.invoke(client, self._reads[self._positions[client]])

    def _continue(self, record: OperationRecord) -> None:
        if record.id not in self.operations or not self._reads:
            return
        pause_us = self._pause_us // _ROUNDS  # before a failed read is retried
        if _is_ok(record):
            position = (self._positions[record.node] + 1) % len(self._reads)
            self._positions[record.node] = position
            pause_us = _NEXT_KEY_US if position else self._pause_us
        if pause_us > _NEXT_KEY_US:  # slow down while `recovers` extends the run
            pause_us = max(pause_us, (self._cluster.now - self._end_us) // 6)
        self._cluster.engine.call_later(pause_us, self._read, record.node)

    def has_unread(self) -> bool:
        """Return whether the reads have begun, and one of them has yet to succeed."""
        if not self._reads:
            return False
        unread, _attempts = self._unread()
        return bool(unread)

    def _unread(self) -> tuple[list[Any], list[OperationRecord]]:
        """Return the reads that have not succeeded, and all attempts that count."""
        late = (record for record in self._cluster.history if record.invoked_us >= self._from_us)
        records = [record for record in late if record.id in self.operations]
        done = {record.call for record in records if _is_ok(record)}
        return [read for read in self._reads or () if read not in done], records

    @property
    def _from_us(self) -> int:
        # A command of `run_at`, such as a forced failover, can lose writes as a fault can.
        return max(self._start_us, self._cluster.last_admin_exit_us)

    def _report_unread(self) -> None:
        unread, records = self._unread()
        if self._reads is None or unread:
            what = f" of {unread[0].key}" if unread and type(unread[0]) is kv.Get else ""
            errors = [
                record.outcome.value
                for record in records
                if record.outcome and record.call in unread
            ]
            advice = "end the faults and `traffic` earlier, or raise `duration`"
            if errors:
                advice = f"the last attempt gave {errors[-1]}. If a fault caused that, {advice}"
            self._cluster.inconclusive[UNREAD] = (
                f"no final read{what} succeeded from {format_duration(self._from_us)} on, so a "
                f"lost write would go unnoticed; {advice}"
            )


def _is_ok(record: OperationRecord) -> bool:
    return record.outcome is not None and record.outcome.kind == "ok"


def with_defaults(value: Mapping[object, object]) -> dict[object, object]:
    """Add the defaults that suit real servers: a slow pace, and few keys so that calls conflict."""
    defaults: dict[object, object] = {"keys": 2}
    if value.get("loop") != "open":
        defaults["think"] = "1ms..200ms"
    if value.get("workload", "kv") == value.get("machine", "kv") == "kv":
        defaults["mix"] = {"get": "50%", "put": "50%"}
    return {**defaults, **value}
