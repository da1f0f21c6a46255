"""Merges the node and client recordings of a real run into one timeline."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from splitbrain.grpc_demo.recording import IncarnationRecord, StepRecord, SyncRecord, read
from splitbrain.grpc_runner.message_matching import Downtimes
from splitbrain.grpc_runner.run_log import RunLog
from splitbrain.protocols.step import Effect, SetTimer
from splitbrain.protocols.values import NodeId


@dataclass(slots=True)
class TimelineEntry:
    """One entry in the merged recordings: ``node`` handled an event, or started or restarted."""

    at_us: int
    node: NodeId
    record: IncarnationRecord | StepRecord
    effects: tuple[Effect, ...] = ()


def recordings(folder: Path) -> dict[NodeId, Path]:
    """Return the recording files in ``folder``, keyed by node or client id."""
    found = sorted([*folder.glob("*.steps.jsonl"), *folder.glob("*.steps.jsonl.gz")])
    return {path.name.partition(".steps.jsonl")[0]: path for path in found}


@dataclass(slots=True)
class RecordedTimeline:
    """All recorded entries of a run in time order, and the fsyncs of each node."""

    lines: list[TimelineEntry] = field(default_factory=list)
    syncs: dict[NodeId, list[SyncRecord]] = field(default_factory=dict)

    @property
    def steps(self) -> list[TimelineEntry]:
        """The entries in which a node handled an event, without the markers of node (re)starts."""
        return [line for line in self.lines if isinstance(line.record, StepRecord)]


def read_timeline(folder: Path, account: RunLog) -> RecordedTimeline:
    """Read the recordings in ``folder`` and merge them in time order."""
    found = RecordedTimeline()
    for node, path in recordings(folder).items():
        for line in _lines(node, path, account):
            if isinstance(line, TimelineEntry):
                found.lines.append(line)
            else:
                found.syncs.setdefault(node, []).append(line)
    found.lines.sort(key=lambda line: line.at_us)
    return found


def _lines(node: NodeId, path: Path, account: RunLog) -> Iterator[TimelineEntry | SyncRecord]:
    codec: Any = None
    for record in read(path):
        at_us = max(0, record.at_us - account.began_us)
        if at_us > account.end_us:
            return
        if isinstance(record, SyncRecord):
            yield SyncRecord(at_us, record.took_us, record.covers)
        elif isinstance(record, IncarnationRecord):
            codec = record.codec
            yield TimelineEntry(at_us, node, record)
        else:
            yield TimelineEntry(
                at_us, node, record, with_drawn_delays(codec.decode(record.effects), record.drawn)
            )


def with_drawn_delays(effects: tuple[Effect, ...], drawn: Sequence[int]) -> tuple[Effect, ...]:
    """Return a step's effects with each randomized timer set to the delay used in the real run."""
    if not drawn:
        return effects
    draws = iter(drawn)
    return tuple(
        SetTimer(e.timer, next(draws)) if isinstance(e, SetTimer) and type(e.after) is tuple else e
        for e in effects
    )


def node_downtimes(account: RunLog, recorded: Sequence[TimelineEntry]) -> Downtimes:
    """Return the intervals in which each node was down, from a crash to the next restart.

    If the node never restarts, the interval extends past the end of the run.
    """
    begins: dict[NodeId, list[int]] = {}
    for line in recorded:
        if isinstance(line.record, IncarnationRecord):
            begins.setdefault(line.node, []).append(line.at_us)
    found: dict[NodeId, list[tuple[int, int]]] = {}
    for one in account.happened:
        if one.kind == "crash":
            later = (at for at in begins.get(one.node, ()) if at > one.at_us)
            span = (one.at_us, next(later, account.end_us + 1))
            found.setdefault(one.node, []).append(span)
    return found
