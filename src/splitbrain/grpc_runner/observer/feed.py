"""Merges the growing files of a cluster's recording, and adds what the process table shows."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence

import msgspec

from splitbrain.grpc_demo.disk.atomic_files import lock_holder
from splitbrain.grpc_demo.persistent_cluster import process_state
from splitbrain.grpc_demo.persistent_cluster.recording_folder import (
    ProcessRecord,
    ProcessState,
    RecordingFolder,
)
from splitbrain.grpc_demo.recording import (
    IncarnationRecord,
    LineTail,
    Record,
    RecordDecoder,
    machine_us,
)

SETTLE_US = 100_000
"""Records are merged once they are this old, because the nodes flush at different times."""
# The minimum time between two polls of the processes' states. Without /proc, each poll runs ps.
_LOOK_US = 0 if sys.platform == "linux" else 1_000_000

Entry = tuple[str, Record | ProcessRecord]


class Feed:
    """The records of ``nodes`` in time order.

    Attributes:
        has_ended: Whether the recording has ended, so that `take` has returned all of it.
    """

    def __init__(self, folder: RecordingFolder, nodes: Sequence[str]) -> None:
        self._processes: dict[tuple[str, int], ProcessRecord] = {}  # the latest, by node and pid
        self._folder, self._notes = folder, folder.follow_processes()
        self._tails = {
            node: (LineTail(folder.steps(node)), RecordDecoder(folder.steps(node)))
            for node in nodes
        }
        self._queue: list[Entry] = []
        self._pids: dict[str, int] = {}  # of the latest incarnations
        self._last_record_us: dict[tuple[str, int], int] = {}  # by node and pid
        self._looked_us: int | None = None
        self.has_ended = False

    def take(self) -> tuple[list[Entry], int]:
        """Return the new records up to some recent time, and that time."""
        # Read the clock before the files. A node flushes a step before it sends its messages, so
        # for any delivery before `now_us`, the files already contain the step that sent it.
        now_us = machine_us()
        self.has_ended = not self._folder.is_active
        self._read()
        if self.has_ended:
            rest, self._queue = sorted(self._queue, key=lambda entry: entry[1].at_us), []
            return rest, now_us
        if self._looked_us is None or now_us - self._looked_us >= _LOOK_US:
            self._note_changes()
            self._looked_us = now_us
        until_us = now_us - SETTLE_US
        self._queue.sort(key=lambda entry: entry[1].at_us)
        settled = [entry for entry in self._queue if entry[1].at_us <= until_us]
        del self._queue[: len(settled)]
        return settled, until_us

    def latest_processes(self) -> dict[str, dict[str, object]]:
        """Return the ``pid`` and ``state`` of each node's latest process, preferring a live one."""
        ordered = sorted(self._processes.values(), key=lambda one: (one.state != "dead", one.at_us))
        return {
            one.node: {"pid": one.pid, "state": "dead" if self.has_ended else one.state}
            for one in ordered
        }

    def _read(self) -> None:
        for node, (tail, decoder) in self._tails.items():
            for record in map(decoder.decode, tail.read()):
                if isinstance(record, IncarnationRecord) and record.pid:
                    self._pids[node] = record.pid
                    self._update(ProcessRecord(record.at_us, node, record.pid, "running"))
                self._last_record_us[node, self._pids.get(node, 0)] = record.at_us
                self._queue.append((node, record))
        for line in self._notes.read():
            note = msgspec.json.decode(line, type=ProcessRecord)
            self._update(note)
            self._queue.append((note.node, note))

    def _update(self, record: ProcessRecord) -> None:
        known = self._processes.get((record.node, record.pid))
        if known is None or known.at_us <= record.at_us:
            self._processes[record.node, record.pid] = record

    def _note_changes(self) -> None:
        """Store what has happened to the processes, so that a later server shows the same past."""
        before = dict(self._processes)
        if not (changes := [*self._changes()]):
            return
        self._read()  # the command that caused a change may have stored it meanwhile
        for node, pid, state in changes:
            if self._processes.get((node, pid)) is before.get((node, pid)):
                # A death or pause found by the first poll happened at an unknown earlier time. Date
                # it just after the process's last record.
                last_us = self._last_record_us.get((node, pid))
                was_missed = self._looked_us is None and last_us and state != "running"
                at_us = max(last_us or 0, before[node, pid].at_us) + 1 if was_missed else None
                self._folder.note(node, pid, state, at_us)
        self._read()

    def _changes(self) -> Iterator[tuple[str, int, ProcessState]]:
        holders = {node: lock_holder(self._folder.path.parent / node) for node in self._tails}
        for node, holder in holders.items():
            if holder is not None and (node, holder) not in self._processes:
                yield node, holder, "unrecorded"
        for (node, pid), known in self._processes.items():
            if known.state == "starting":  # it may not hold its lock yet
                if process_state(pid) in ("", "Z", "X"):  # gone, zombie or dead
                    yield node, pid, "dead"
            elif known.state not in ("dead", "removed") and holders.get(node, pid) != pid:
                yield node, pid, "dead"
            elif known.state in ("running", "paused"):
                is_paused = process_state(pid) == "T"
                if is_paused != (known.state == "paused"):
                    yield node, pid, "paused" if is_paused else "running"
