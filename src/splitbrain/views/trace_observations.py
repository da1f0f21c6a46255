"""Reads and validates observations, the events that protocols emit, from a trace.

Plots and the viewer recognize an observation by its class name and expect certain fields. If the
fields do not match, a custom protocol's observation is not plotted, whereas a bundled protocol's
observation raises TraceError with the line number.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from splitbrain.scenarios.process.class_loading import protocols_named
from splitbrain.scenarios.process.core_protocols import registered_name
from splitbrain.scenarios.process.registry import PROTOCOLS
from splitbrain.sim.check.elections import BECAME, STEPPED
from splitbrain.sim.trace.validate import Event, TraceError, summarize_json

_TEXT = (str, "a string")
_INTEGER = (int, "an integer")
_DETECTOR_FIELDS = {"detector": _TEXT, "peer": _TEXT}
_FIELDS: Mapping[str, Mapping[str, tuple[type, str]]] = {
    "Learned": {"rumor": (object, "a value")},
    "Suspect": _DETECTOR_FIELDS,
    "Trust": _DETECTOR_FIELDS,
    "SuspicionLevel": {**_DETECTOR_FIELDS, "milli": _INTEGER},
    BECAME: {"term": _INTEGER},
    STEPPED: {"term": _INTEGER},
}
"""The fields and field types that plots require of each observation class."""
_MAX_EXACT_INT = 2**53  # limit of exact integers in a float, and so in matplotlib and JavaScript


class TraceObservation(NamedTuple):
    """An observation emitted by a node at time ``t`` (µs), as a class name and plain fields."""

    t: int
    node: str
    kind: str
    fields: Mapping[str, Any]

    @property
    def invalid_field(self) -> str:
        """The name of the first missing or invalid field, or "" if all are valid."""
        for name, (kind, _) in _FIELDS.get(self.kind, {}).items():
            value = self.fields.get(name)
            if name not in self.fields or not isinstance(value, kind):
                return name
            if isinstance(value, int) and abs(value) > _MAX_EXACT_INT:
                return name
        return ""


def event_observations(event: Event) -> Iterator[TraceObservation]:
    """Yield the observations emitted in one trace event."""
    for _, one in _indexed_observations(event):
        yield one


def _indexed_observations(event: Event) -> Iterator[tuple[int, TraceObservation]]:
    for number, effect in enumerate(event.get("effects", ())):
        seen = effect.get("observe")
        if isinstance(seen, dict):
            content = {name: value for name, value in seen.items() if name != "$"}
            yield (
                number,
                TraceObservation(event["t"], event["node"], str(seen.get("$", "")), content),
            )


class ObservationReader:
    """Extracts and validates observations from a trace, one event at a time."""

    def __init__(self, header: Mapping[str, Any]) -> None:
        protocol = (header.get("scenario") or {}).get("protocol")
        self._is_bundled = all(registered_name(n) in PROTOCOLS for n in protocols_named(protocol))
        self._nodes = dict.fromkeys(header.get("nodes", ()))

    def add_node(self, node: str) -> None:
        """Register a node that joined the cluster after the run started."""
        self._nodes[node] = None

    def read(self, event: Event) -> Iterator[TraceObservation]:
        """Yield the observations emitted in ``event``.

        Raises:
            TraceError: If the protocol is a bundled one and an observation has an invalid field or
                comes from an unknown node.
        """
        for number, one in _indexed_observations(event):
            if self._is_bundled and one.kind in _FIELDS:
                self._check(event, number, one)
            yield one

    def _check(self, event: Event, number: int, one: TraceObservation) -> None:
        line = event["id"] + 2  # the header is line 1
        if name := one.invalid_field:
            field = f"effects[{number}].observe.{name}"
            given = summarize_json(one.fields[name]) if name in one.fields else "nothing"
            allowed = f"{_FIELDS[one.kind][name][1]}, as required by {one.kind}"
            raise TraceError("bad observation in the trace", field, given, allowed, line=line)
        if one.node not in self._nodes:
            allowed = f"a node listed in the trace header: {', '.join(self._nodes)}"
            raise TraceError(
                "bad event in the trace", "node", summarize_json(one.node), allowed, line=line
            )
