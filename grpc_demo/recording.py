"""Recording and replay of a node's steps, with their inputs and effects.

A recording is JSONL. Each incarnation starts with a header that describes the recovered process;
``classes`` lists the value classes used in its parameters:

    {"schema": "splitbrain.steps/2", "node": "n1", "process": "module:Class", "at_us": 12,
     "parameters": BYTES, "stored": BYTES, "classes": ["module:Class", …]}

One line per step follows:

    {"step": 1, "at_us": 15, "now_us": 12, "chosen": [0], "drawn": [], "event": {…}, "effects": […],
     "event_bytes": BYTES, "effects_bytes": BYTES}

``event`` and ``effects`` are human-readable; :func:`replay` uses the bytes (base64 of
:mod:`splitbrain.grpc_demo.codec`). ``chosen`` holds the indexes picked by ``ctx.choose``, and
``drawn`` the delays of randomized timers in µs. ``at_us`` is the machine-wide monotonic time, which
orders steps across nodes. Some steps also have ``"state": {"field": DIGEST, …}``, sampled so that
hashing takes at most 5% of the time.

Each completed fsync adds a line; steps up to ``covers`` are then durable:

    {"sync": 1, "at_us": 90, "took_us": 70, "covers": 1}
"""

from __future__ import annotations

import base64
import gzip
import hashlib
import mmap
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, BinaryIO

import msgspec

from splitbrain.grpc_demo.codec import Codec
from splitbrain.grpc_demo.codec.class_discovery import class_named, names_in, value_class_named
from splitbrain.protocols.canonical import encode, to_json_data
from splitbrain.protocols.clients.custom_commands import client_class_for_commands
from splitbrain.protocols.process_state import explicit_parameters
from splitbrain.protocols.step import (
    Effect,
    Event,
    durable_state,
    field_names,
    flatten_snapshot,
    recovered,
    snapshot,
    step,
)

__all__ = [
    "SCHEMA",
    "IncarnationRecord",
    "Mismatch",
    "Recorder",
    "StepRecord",
    "SyncRecord",
    "read",
    "replay",
]

SCHEMA = "splitbrain.steps/2"
_json = msgspec.json.Encoder().encode


def _machine_us() -> int:
    """Return the monotonic time in µs, which all processes on this machine share."""
    return time.monotonic_ns() // 1000


def state_digests(process: Any) -> dict[str, str]:
    """Return a short hash of each state field of a process, by field name.

    A field of a nested process is named ``<nested process>.<field>``.
    """
    values = zip(field_names(process), flatten_snapshot(process, snapshot(process)), strict=True)
    return {name: hashlib.blake2b(encode(v), digest_size=6).hexdigest() for name, v in values}


def _discard_torn_line(path: Path) -> None:
    """Remove an incomplete last line, which would otherwise merge with the next one appended."""
    if path.is_file() and path.stat().st_size:
        with open(path, "r+b") as file:
            with mmap.mmap(file.fileno(), 0) as contents:
                end = contents.rfind(b"\n") + 1
            file.truncate(end)


class Recorder:
    """Appends the steps of one node to the JSON Lines file ``path``.

    The last line may be incomplete until the file is flushed.
    """

    def __init__(self, path: Path, codec: Codec, node: str) -> None:
        _discard_torn_line(path)  # a kill can interrupt even a single write
        self._file: BinaryIO = open(path, "ab")  # noqa: SIM115 (closed by close)
        self._codec = codec
        self._node = node
        self._number = self._syncs = 0
        self._sync = (0, 0)  # start time and last covered step of the current fsync
        self._process: Any = None
        self._next_digest_us = 0  # earliest time for the next state digest

    def begin(self, process: Any) -> None:
        """Record the state with which a node starts or restarts, before it handles any event."""
        parameters = explicit_parameters(process)
        self._number = 0
        self._process = process
        commands = [
            f"{c.__module__}:{c.__qualname__}" for c in getattr(process, "custom_commands", ())
        ]
        self._line(
            schema=SCHEMA,
            node=self._node,
            process=f"{type(process).__module__}:{type(process).__qualname__}",
            at_us=_machine_us(),
            classes=names_in(parameters),
            parameters=self._bytes(parameters),
            stored=self._bytes(tuple(durable_state(process).items())),
            **({"commands": commands} if commands else {}),
        )

    def step(
        self,
        now_us: int,
        chosen: Sequence[int],
        drawn: Sequence[int],
        event: Event,
        effects: tuple[Effect, ...],
    ) -> None:
        """Record one handled event and its effects, before the resulting messages are sent."""
        self._number += 1
        self._line(
            step=self._number,
            at_us=_machine_us(),
            now_us=now_us,
            chosen=list(chosen),
            drawn=list(drawn),
            event=to_json_data(event),
            effects=[to_json_data(effect) for effect in effects],
            event_bytes=self._bytes(event),
            effects_bytes=self._bytes(effects),
            **self._state(),
        )

    def _state(self) -> dict[str, Any]:
        """Return hashes of the process's state fields, to be recorded with the current step.

        Only some steps are hashed, to limit the overhead. For the others, the result is empty.
        """
        began_us = _machine_us()
        if began_us < self._next_digest_us:
            return {}
        state = state_digests(self._process)
        ended_us = _machine_us()
        self._next_digest_us = ended_us + 20 * (ended_us - began_us)
        return {"state": state}

    def sync_begins(self) -> None:
        """Note that an fsync has started, which will make all steps recorded so far durable."""
        self._sync = (_machine_us(), self._number)

    def sync_ends(self) -> None:
        """Record the completion and duration of the current fsync."""
        began_us, covers = self._sync
        self._syncs += 1
        now_us = _machine_us()
        self._line(sync=self._syncs, at_us=now_us, took_us=now_us - began_us, covers=covers)

    def _bytes(self, value: object) -> str:
        return base64.b64encode(self._codec.encode(value)).decode()

    def _line(self, **what: Any) -> None:
        self._file.write(_json(what) + b"\n")

    def flush(self) -> None:
        """Flush the recording to the operating system, so that it survives a process kill."""
        self._file.flush()

    def close(self) -> None:
        """Close the recording file."""
        self._file.close()


# -- reading --------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class IncarnationRecord:
    """The recorded start or restart of a node at time ``at_us``.

    ``process`` has the state recovered from disk, and has not yet handled its Start event.
    """

    line: int
    at_us: int
    process: Any
    codec: Codec


@dataclass(frozen=True, slots=True)
class StepRecord:
    """A recorded step: its event, nondeterministic inputs and encoded effects.

    ``state`` holds the field digests after the step, if they were sampled.
    """

    line: int
    at_us: int
    now_us: int
    event: Any
    chosen: Sequence[int]
    drawn: Sequence[int]
    effects: bytes
    state: Mapping[str, str] = field(default_factory=dict)

    def changed(self, process: Any) -> list[str]:
        """Return the state fields of the replayed ``process`` that differ from the recording."""
        now = state_digests(process) if self.state else {}
        return [name for name, digest in self.state.items() if now.get(name) != digest]

    def choose(self) -> Callable[[Sequence[Any]], Any]:
        """Return a ``ctx.choose`` implementation that replays the recorded choices."""
        positions = iter(self.chosen)
        return lambda options: options[next(positions)]


@dataclass(frozen=True, slots=True)
class SyncRecord:
    """A record of an fsync that completed at time ``at_us``.

    ``covers`` is the number of the last step whose changes the fsync made durable.
    """

    at_us: int
    took_us: int
    covers: int


def read(
    path: Path, process_class: type | None = None
) -> Iterator[IncarnationRecord | StepRecord | SyncRecord]:
    """Yield the entries of a recording, which may be gzipped, in order.

    ``process_class`` overrides the recorded class. A final line truncated by a kill is skipped.

    Raises:
        ValueError: If the file is not a recording.
    """
    codec = None
    for number, line in enumerate(_lines(path), 1):
        if "schema" in line:
            if line["schema"] != SCHEMA:
                raise ValueError(
                    f"{path}: unsupported schema {line['schema']!r}; expected {SCHEMA}"
                )
            cls = process_class or class_named(line["process"])
            cls = client_class_for_commands(
                cls, tuple(map(value_class_named, line.get("commands", ())))
            )
            codec = Codec.for_process(cls, *map(value_class_named, line.get("classes", ())))
            process = cls(**dict(_value(codec, line["parameters"])))
            stored = dict(_value(codec, line["stored"]))
            yield IncarnationRecord(number, line["at_us"], recovered(process, stored), codec)
        elif codec is None:
            raise ValueError(f"{path}: not a recording: its first line has no 'schema' key")
        elif "sync" in line:
            yield SyncRecord(line["at_us"], line["took_us"], line["covers"])
        else:
            event = _value(codec, line["event_bytes"])
            effects = base64.b64decode(line["effects_bytes"])
            inputs = (line["at_us"], line["now_us"], event, line["chosen"], line["drawn"])
            yield StepRecord(number, *inputs, effects, line.get("state", {}))


@dataclass(frozen=True)
class Mismatch:
    """A step whose replay differs from the recording; ``line`` is 1-based."""

    line: int
    event: Any
    recorded: Any
    replayed: Any


def replay(path: Path, process_class: type | None = None) -> tuple[int, list[Mismatch]]:
    """Replay a recording and return the number of steps and the mismatches.

    A step mismatches if its effects or resulting state differ; in the latter case ``replayed``
    names the differing fields. ``process_class`` overrides the recorded class.

    Raises:
        ValueError: If the file is not a recording.
    """
    steps, mismatches = 0, []
    incarnation: Any = None
    for entry in read(path, process_class):
        if isinstance(entry, IncarnationRecord):
            incarnation = entry
        elif isinstance(entry, StepRecord):
            effects = step(
                incarnation.process, entry.event, now_us=entry.now_us, choose=entry.choose()
            )
            steps += 1
            if incarnation.codec.encode(effects) != entry.effects:
                recorded = incarnation.codec.decode(entry.effects)
                mismatches.append(Mismatch(entry.line, entry.event, recorded, effects))
            elif fields := entry.changed(incarnation.process):
                mismatches.append(Mismatch(entry.line, entry.event, (), tuple(fields)))
    return steps, mismatches


def _lines(path: Path) -> Iterator[dict[str, Any]]:
    with gzip.open(path, "rb") if path.suffix == ".gz" else open(path, "rb") as file:
        for line in file:
            if line.endswith(b"\n"):
                try:
                    yield msgspec.json.decode(line)
                except msgspec.DecodeError as error:
                    raise ValueError(f"{path}: not a recording: {error}") from error


def _value(codec: Codec, text: str) -> Any:
    return codec.decode(base64.b64decode(text))
