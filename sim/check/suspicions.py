"""Reads from a run's stream what its failure detectors reported, and for how long."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, NamedTuple

from splitbrain.protocols.contract import field_of, kind_of
from splitbrain.sim.check.stream import STOPS, Record


class DetectorOutput(NamedTuple):
    """A ``Suspect`` or a ``Trust``, at some ``position`` in a stream. ``event`` may be -1."""

    position: int
    at_us: int
    is_suspected: bool
    event: int


class MonitoredPair(NamedTuple):
    """Whose opinion of whom. ``detector`` is None if the observations do not name one."""

    detector: Any
    monitor: str
    peer: str


class Suspicion(NamedTuple):
    """A period in which a monitor suspected a peer.

    ``until_us`` is None if it lasts until the end of the run. Otherwise it ended with ``trust``,
    or, if that is None, because the monitor crashed or left.
    """

    pair: MonitoredPair
    suspect: DetectorOutput
    until_us: int | None
    trust: DetectorOutput | None = None


Outputs = dict[MonitoredPair, list[DetectorOutput]]


def collect_detector_outputs(stream: Iterable[Record]) -> Outputs:
    """Return the outputs about each pair, in order."""
    outputs: Outputs = {}
    for position, (at, monitor, seen, event) in enumerate(stream):
        if (kind := kind_of(seen)) in ("Suspect", "Trust"):
            pair = MonitoredPair(field_of(seen, "detector"), monitor, field_of(seen, "peer"))
            output = DetectorOutput(position, at, kind == "Suspect", event)
            outputs.setdefault(pair, []).append(output)
    return outputs


def collect_suspicions(outputs: Outputs, stream: Sequence[Record]) -> list[Suspicion]:
    """Return the suspicions in the order in which they began, given the outputs in ``stream``."""
    stops: dict[str, list[int]] = {}
    for position, (_, node, seen, _) in enumerate(stream):
        if seen in STOPS:
            stops.setdefault(node, []).append(position)
    suspicions = [
        suspicion
        for pair, own in outputs.items()
        for suspicion in _suspicions_of(pair, own, stops.get(pair.monitor, ()), stream)
    ]
    return sorted(suspicions, key=lambda suspicion: suspicion.suspect.position)


def _suspicions_of(
    pair: MonitoredPair,
    outputs: Iterable[DetectorOutput],
    monitor_stops: Sequence[int],
    stream: Sequence[Record],
) -> Iterator[Suspicion]:
    # Unless a Trust comes first, a suspicion lasts until its monitor next stops.
    held: Suspicion | None = None
    stop_position = len(stream)
    for output in outputs:
        if held is not None and output.position > stop_position:
            yield held
            held = None
        if held is not None and not output.is_suspected:
            yield held._replace(until_us=output.at_us, trust=output)
            held = None
        elif held is None and output.is_suspected:
            later = bisect_right(monitor_stops, output.position)
            if later < len(monitor_stops):
                stop_position = monitor_stops[later]
                held = Suspicion(pair, output, until_us=stream[stop_position][0])
            else:
                stop_position = len(stream)
                held = Suspicion(pair, output, until_us=None)
    if held is not None:
        yield held
