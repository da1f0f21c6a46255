"""Extracts client operations and faults from a trace for the viewer."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import msgspec

from splitbrain.sim.faults.recorded import RecordedUsages, describe_recorded, recorded_entry
from splitbrain.sim.faults.records import fault_records
from splitbrain.sim.trace.replay import OperationReplay

_decode = msgspec.json.Decoder().decode


class OperationAndFaultCollector:
    """Collects client operations and faults while a trace is read."""

    def __init__(self, header: Mapping[str, Any], result: Mapping[str, Any] | None) -> None:
        self._header = header
        self._usage = (result or {}).get("faults") or []
        self._replay = OperationReplay()
        self._faults: dict[int, dict[str, Any]] = {}
        self._recorded = RecordedUsages(header, result)
        self._lifecycle: list[tuple[int, str, str]] = []
        self._now_us = 0  # the time of the last event that can end a fault

    @property
    def operations(self) -> list[dict[str, Any]]:
        """All operations in invocation order, each with its client, times (µs) and outcome."""
        return [
            {
                "id": one.id,
                "node": one.client,
                "call": one.call,
                "from_us": one.start_us,
                "event": one.invoked,
                "until_us": one.end_us,
                "outcome": one.outcome,
                "value": one.value,
                "end_event": one.completed,
            }
            for one in self._replay.operations.values()
        ]

    def operations_since(self, us: int) -> list[dict[str, Any]]:
        """Return the operations that had not completed before time ``us``."""
        return [one for one in self.operations if one["until_us"] is None or one["until_us"] >= us]

    @property
    def faults(self) -> list[dict[str, Any]]:
        """All faults by start time, with description, kind, nodes and partitioned links."""
        faults = dict(self._faults)
        for record in fault_records(self._recorded.usages, self._lifecycle, self._now_us + 1):
            has_ended = record.ended_us is not None and record.ended_us <= self._now_us
            if has_ended:
                faults[record.index] = {**faults[record.index], "until_us": record.ended_us}
        return sorted(faults.values(), key=lambda fault: (fault["from_us"], fault["index"]))

    def node_event(self, at_us: int, node: str, kind: str, cause: int | None) -> None:
        """Record a crash, recovery, pause or resumption, which may end a fault."""
        self._now_us = at_us
        self._lifecycle.append((at_us, node, kind))
        self._recorded.add_node_event(node, cause)

    def operation(self, line: bytes, number: int) -> None:
        """Record a step that invokes or completes operations, under the event id ``number``."""
        event = _decode(line)
        event["id"] = number
        self._replay.apply(event)

    def fault(self, line: bytes, number: int) -> None:
        """Record the start or end of a planned fault."""
        event = _decode(line)
        index = event["fault"]
        self._now_us = event["t"]
        if event["kind"] == "heal":
            self._recorded.add_end(event)
            if index in self._faults:  # this is all that a fault without a record has
                self._faults[index]["until_us"] = event["t"]
            return
        self._recorded.add_start(event)
        usage = self._usage[index] if index < len(self._usage) else {}
        self._faults[index] = {
            "index": index,
            "text": describe_recorded(self._header, event),
            "label": describe_recorded(self._header, event, times=False),
            "kind": _keyword(recorded_entry(self._header, event)),
            "from_us": event["t"],
            "until_us": None,
            "event": number,
            "nodes": usage.get("targets", []),
            "touched": usage.get("touched"),
            "cut": event.get("cut", []),
        }


def _keyword(entry: Any) -> str:
    """Return a fault's keyword in the scenario file, such as crash, partition or link."""
    return next((str(key) for key in entry if key not in ("at", "until", "for", "after")), "fault")
