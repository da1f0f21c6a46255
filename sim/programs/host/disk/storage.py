"""Connects a node's volume to its crashes, its disk faults and the trace.

The files are not fields of the node's process, but the number of changes made to them is one: the
durable field ``file_changes``. To the cluster, a step that changes a file thus writes to disk like
any other. Its messages wait for the disk's latency, and disk faults apply to it.

A second durable field, ``has_files``, is a marker. It is stored with the first change to a file,
and goes missing if a fault erases the disk.
"""

from __future__ import annotations

from functools import partial

from splitbrain.sim.cluster.disk import Disk
from splitbrain.sim.programs.host.disk.inodes import Inode, Write
from splitbrain.sim.programs.host.disk.volume import Change, Relink, Sync, Volume
from splitbrain.sim.programs.host.host import Host
from splitbrain.sim.programs.host.machine import Machine
from splitbrain.sim.programs.output import DirectoryChange, FileSync, FileTruncate, FileWrite

HALT_PROBABILITY = 1 / 3
"""In a step that a crash will end, the chance that it strikes just before a given file change."""
DEFAULT_SYNC_US = 1000


def draw_sync_latency_us(disk: Disk | None) -> int:
    """Draw how long an fsync blocks its thread. Some time must pass, or no race could show."""
    if disk is None:
        return DEFAULT_SYNC_US
    return disk.draw_fsync_latency_us() + (DEFAULT_SYNC_US if disk.sync_us is None else 0)


def _may_undo_steps(disk: Disk) -> bool:
    """Return whether a crash can undo the file changes of a step that still waits for the disk.

    Normally it can. A ``slow`` fault with ``undo: false`` is meant only to delay fsyncs, however.
    If the scenario sets no ``disk.sync``, such faults are the only reason why a step waits.
    """
    slow = [usage.fault for kind, usage in disk.usages if kind == "slow"]
    if disk.sync_us is None and slow:
        return any(fault.undo for fault in slow)
    return True


class Storage:
    """The disk of one machine."""

    def __init__(self, machine: Machine) -> None:
        self._machine = machine
        self.volume = Volume()
        machine.on_crash.append(self._crash)
        machine.on_twin.append(self._copy_files_to_twin)
        if (startup := machine.node.cluster.startup).has_bootstrap and not startup.is_complete:
            startup.when_complete(self._write_back, first=True)

    def _write_back(self, _: int) -> None:
        """Make what `bootstrap` has created durable."""
        self._mark_changes_complete()
        self.volume.write_back()

    def _copy_files_to_twin(self, twin: Machine) -> None:
        """Give a twin the files that a kill would leave at this moment."""
        self._mark_changes_complete()
        volume = self.volume.copy()
        volume.crash(twin.rng, power_loss=False)
        twin.get_or_create_component(Storage).volume = volume

    def volume_for_new_incarnation(self) -> Volume:
        """Return the volume for a new incarnation: an empty one if a disk fault has erased it."""
        disk = self._machine.node.disk
        # An erasure removes both durable fields. A later write brings `file_changes` back, but not
        # `has_files`: its value in memory is still true, and a step stores only what it changed.
        if disk is not None and not ("has_files" in disk.stored and "file_changes" in disk.stored):
            # Keep counting from the same number, so that the next change alters `file_changes`.
            changes = self.volume.changes
            self.volume = Volume()
            self.volume.changes = changes
        return self.volume

    def apply_change(self, host: Host, change: Change) -> None:
        """Apply and record a change. A crash inside this step may strike before or after it."""
        was_pending = host.is_crash_pending
        if was_pending and self._machine.rng.random() < HALT_PROBABILITY:
            host.crash_mid_step()
        self.volume.apply_change(change)
        process = self._machine.node.process
        process.has_files, process.file_changes = True, self.volume.changes
        self._mark_changes_complete()
        host.observe(change_to_observation(change))
        if host.is_crash_pending and not was_pending:  # this change triggered the crash
            host.crash_mid_step()

    def sync(self, host: Host, inode: Inode | None) -> None:
        """Let other threads run, and then sync the changes that were made before the call."""
        change = Sync(inode, self.volume.changes)
        host.threads.wait_for_disk(partial(draw_sync_latency_us, self._machine.node.disk))
        self.apply_change(host, change)

    def _mark_changes_complete(self) -> None:
        """Tell the volume which changes belong to stored steps. A kill cannot undo those."""
        disk = self._machine.node.disk
        stored = self.volume.changes if disk is None else disk.stored.get("file_changes", 0)
        self.volume.mark_changes_complete(stored)

    def _crash(self, power_loss: bool) -> None:
        # Draw no random numbers if files were only read. A library may read a file in one run and
        # use its cache in the next, and that must not shift the seed's later draws.
        if not self.volume.changes:
            return
        if (disk := self._machine.node.disk) is not None and not _may_undo_steps(disk):
            disk.sync(len(disk.unsynced))
        self._mark_changes_complete()
        rng, discards = self._machine.rng, self._machine.discards_unsynced
        for loss in self.volume.crash(rng, power_loss=power_loss, discards=discards):
            self._machine.add_crash_note(escape_surrogates(loss))


def change_to_observation(change: Change) -> object:
    """Describe a change for the trace."""
    if isinstance(change, Relink):
        return DirectoryChange(escape_surrogates(change.description))
    if not isinstance(change, Write):
        return FileSync("/" if change.inode is None else escape_surrogates(change.inode.label))
    path = escape_surrogates(change.file.label)
    if change.data is None:
        return FileTruncate(path, change.offset)
    return FileWrite(path, change.offset, len(change.data))


def escape_surrogates(text: str) -> str:
    """Make a path that is not UTF-8 printable."""
    return text.encode(errors="backslashreplace").decode()
