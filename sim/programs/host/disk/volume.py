"""The durability model: which changes to files survive a kill or a power loss.

A change goes through three stages:

1. It is in the *journal* while, as far as other nodes can tell, the step that made it is still in
   progress. Any crash may undo it, as if the crash had come first.
2. It is then *complete* but *unsynced* (in the page cache). Only a power loss can lose it.
3. After an fsync, it is *durable*.
"""

from __future__ import annotations

import itertools
import os
import stat
import sys
from collections import deque
from collections.abc import Iterable, Iterator
from copy import deepcopy
from math import inf
from random import Random
from typing import Literal, NamedTuple

from splitbrain.sim.programs.host.disk.inodes import Directory, Entry, File, Inode, Write
from splitbrain.sim.programs.host.disk.sparse import PAGE_BYTES

SECTOR_BYTES = 512
MAX_UNSYNCED = 1024
"""Older changes are written back, so that a program that never syncs uses bounded memory."""


class Relink(NamedTuple):
    """An atomic change of directory entries: a creation, a removal or a rename."""

    entries: tuple[Entry, ...]
    description: str
    number: int = 0  # its position among the volume's changes

    @property
    def is_rename(self) -> bool:
        """Whether this is a rename, which alone changes two entries."""
        return len(self.entries) > 1

    def changed_directories(self) -> list[Directory]:
        """List the directories that change."""
        return [entry.directory for entry in self.entries]

    def persist(self) -> None:
        """Make the change durable."""
        for entry in self.entries:
            entry.apply(entry.directory.durable)


class Sync(NamedTuple):
    """An fsync of one inode, or of everything.

    Attributes:
        upto: It covers only this many changes: those that were made before it began.
        ranges: If given, it covers only the pages of the file that these (start, end) touch.
        others: More inodes that it covers. A sync of everything walks the directories, so it
            misses a file without a name unless that is listed here.
    """

    inode: Inode | None
    upto: float = inf
    ranges: tuple[tuple[int, int], ...] = ()
    others: tuple[Inode, ...] = ()


Change = Write | Relink | Sync


class Loss(NamedTuple):
    """What a crash did to some changes. Those that are ``undone`` were still in the journal."""

    kind: Literal["undone", "lost", "torn"]
    description: str


class Volume:
    """The files of one node, across its incarnations.

    Args:
        real: The real directory whose files it starts with, or "" to start with only ``/data``.
        folders: The absolute paths of more folders that it starts with.
    """

    def __init__(self, real: str = os.sep, folders: Iterable[str] = ()) -> None:
        self.inode_numbers = itertools.count(1 << 48)  # above those of real files
        self.root = Directory(1, stat.S_IFDIR | 0o755, real=real)
        if self.root.get("data") is None:
            self._add_initial_folder(self.root, "data")
        for path in folders:
            self._ensure_initial_path(path)
        self.changes = 0  # how many have been made
        self._journal: deque[Change] = deque()
        self._unsynced: deque[Relink] = deque()  # unsynced writes are kept by their files

    def _ensure_initial_path(self, path: str) -> None:
        parent = self.root
        for name in filter(None, path.split(os.sep)):
            try:
                found = parent.get(name)
            except OSError:  # no permission to search the real folder
                found = None
            if not isinstance(found, Directory):
                found = self._add_initial_folder(parent, name)
            parent = found

    def _add_initial_folder(self, parent: Directory, name: str) -> Directory:
        folder = parent.initial[name] = Directory(next(self.inode_numbers), self.root.mode)
        folder.links = 1
        return folder

    def copy(self) -> Volume:
        """Return an independent copy."""
        number = next(self.inode_numbers)  # Python 3.14 cannot copy an `itertools.count`
        self.inode_numbers = itertools.count(number)
        return deepcopy(self, {id(self.inode_numbers): itertools.count(number)})

    def apply_change(self, change: Change) -> None:
        """Make a change visible to the program."""
        self.changes += 1
        self._journal.append(
            change if isinstance(change, Sync) else change._replace(number=self.changes)
        )
        if isinstance(change, Write):
            change.file.apply(change)
        elif isinstance(change, Relink):
            for entry in change.entries:
                if (replaced := entry.directory.get(entry.name)) is not None:
                    replaced.links -= 1
                if entry.inode is not None:
                    entry.inode.links += 1
                entry.apply(entry.directory.entries)

    def mark_changes_complete(self, count: int) -> None:
        """Move the first ``count`` changes ever made out of the journal, and perform the fsyncs."""
        while len(self._journal) > self.changes - count:
            change = self._journal.popleft()
            if isinstance(change, Write):
                change.file.unsynced_writes.append(change)
                _persist_unsynced_writes(change.file, keep=MAX_UNSYNCED)
            elif isinstance(change, Relink):
                self._unsynced.append(change)
                if len(self._unsynced) > MAX_UNSYNCED:
                    self._unsynced.popleft().persist()
            elif change.ranges and isinstance(change.inode, File):
                for start, end in change.ranges:
                    _persist_pages(change.inode, start, end, change.upto)
            else:
                for inode in (change.inode, *change.others):
                    self._sync(inode, change.upto)

    def write_back(self) -> None:
        """Make the complete changes durable, as the kernel does in time without being asked."""
        self._sync(None, self.changes)

    def _sync(self, inode: Inode | None, upto: float) -> None:
        if inode is None:
            while self._unsynced and self._unsynced[0].number <= upto:
                self._unsynced.popleft().persist()
            for found in self._walk_inodes(durable=True):
                self._sync(found, upto)
        elif isinstance(inode, File):
            later = sum(write.number > upto for write in inode.unsynced_writes)
            _persist_unsynced_writes(inode, keep=later)
        elif isinstance(inode, Directory):
            # A rename between two directories is atomic, and each directory's changes persist in
            # order. Syncing one therefore also persists the other's changes up to the rename.
            needed, changes, synced = {inode}, self._unsynced, []
            self._unsynced = deque()
            for change in reversed(changes):
                if change.number > upto or needed.isdisjoint(change.changed_directories()):
                    self._unsynced.appendleft(change)
                else:
                    needed.update(change.changed_directories())
                    synced.append(change)
            for change in reversed(synced):
                change.persist()

    def crash(
        self, rng: Random, *, power_loss: bool, tears: bool = False, discards: bool = False
    ) -> list[Loss]:
        """Draw the state after a crash, and describe the losses.

        With ``tears``, a power loss tears one unsynced write of each file. With ``discards``, it
        keeps nothing else that is unsynced.
        """
        losses = []
        damaged: set[File] = set()
        if self._journal:
            undone = rng.randrange(len(self._journal) + 1)
            self.mark_changes_complete(self.changes - undone)
            damaged.update(change.file for change in self._journal if isinstance(change, Write))
            self._journal.clear()
            if undone:
                text = f"the crash preceded the last {undone} file operation(s)"
                losses.append(Loss("undone", text))
        if power_loss:
            losses += (Loss("lost", text) for text in self._lose_unsynced_entries(rng, discards))
        self._rebuild_directories()
        for inode in self._walk_inodes():
            if isinstance(inode, File):
                if (
                    power_loss
                    and inode.unsynced_writes
                    and (loss := _lose_unsynced_writes(inode, rng, tears, discards))
                ):
                    losses.append(loss)
                    damaged.add(inode)
                inode.invalidate_cached_data()
                if inode in damaged:
                    inode.reallocate_after_loss()
        return losses

    def _lose_unsynced_entries(self, rng: Random, discards: bool) -> Iterator[str]:
        """Keep a prefix of each directory's unsynced changes."""
        cut: set[Directory] = set()  # a directory that loses a change loses all later ones too
        # The chance that a change survives: lose all, lose early, lose about one, or lose none.
        survival = 0 if discards else rng.choice((0, 0.5, 1 - 1 / (len(self._unsynced) + 1), 1))
        while self._unsynced:
            change = self._unsynced.popleft()
            if cut.isdisjoint(change.changed_directories()) and rng.random() < survival:
                change.persist()
            else:
                if not cut.issuperset(change.changed_directories()):
                    yield f"power loss: directory rolled back to before {change.description}"
                cut.update(change.changed_directories())

    def _rebuild_directories(self) -> None:
        """Derive the current directory entries and link counts from the surviving changes."""
        unsynced: dict[Inode, list[Entry]] = {}
        for change in self._unsynced:
            for entry in change.entries:
                unsynced.setdefault(entry.directory, []).append(entry)
        links: dict[Inode, int] = {}
        for inode in self._walk_inodes():
            inode.links = links[inode] = links.get(inode, 0) + 1
            if isinstance(inode, Directory):
                inode.entries = dict(inode.durable)
                for entry in unsynced.get(inode, ()):
                    entry.apply(inode.entries)

    def _walk_inodes(self, *, durable: bool = False) -> Iterator[Inode]:
        """Yield the inode of each known path. A directory is read after it has been yielded."""
        queue: deque[Inode | None] = deque([self.root])
        while queue:
            inode = queue.popleft()
            if inode is not None:
                yield inode
            if isinstance(inode, Directory):
                entries = inode.initial | (inode.durable if durable else inode.entries)
                queue += (entries[name] for name in sorted(entries))


def _persist_unsynced_writes(file: File, keep: int = 0) -> None:
    while len(file.unsynced_writes) > keep:
        file.unsynced_writes.popleft().apply(file.durable)


def _persist_pages(file: File, start: int, end: int, upto: float) -> None:
    """Persist what has been written to the pages of a range, as ``O_DSYNC`` and ``msync`` do."""
    start, end = start - start % PAGE_BYTES, end + -end % PAGE_BYTES  # round outwards
    unsynced: list[Write] = []
    for write in file.unsynced_writes:
        if write.number > upto:
            unsynced.append(write)
        elif write.data is None:
            # The pages cannot be read back without the file's size, so a truncation persists too.
            write.apply(file.durable)
            unsynced = [part for one in unsynced for part in _clip(one, 0, write.offset)]
        else:
            for part in _clip(write, start, end):
                part.apply(file.durable)
            unsynced += (*_clip(write, 0, start), *_clip(write, end, sys.maxsize))
    file.unsynced_writes = deque(unsynced)


def _clip(write: Write, start: int, end: int) -> Iterator[Write]:
    """Yield the part of a write that lies in a range, if there is one."""
    start, data = max(start, write.offset), write.data or b""
    if start < min(end, write.offset + len(data)):
        yield write._replace(offset=start, data=data[start - write.offset : end - write.offset])


def _lose_unsynced_writes(file: File, rng: Random, tears: bool, discards: bool) -> Loss | None:
    """Draw which unsynced writes survive a power loss, and describe the loss, if there is one."""
    count = len(file.unsynced_writes)
    outcomes = ("lost", "lost", "prefix", "torn", "reordered", "kept")
    outcome = "torn" if tears else "lost" if discards else rng.choice(outcomes)
    prefix = f"power loss: {file.label}: lost"
    loss = None
    if outcome == "kept":
        _persist_unsynced_writes(file)
    elif outcome == "reordered":
        if sectors := _lose_sectors(file, rng):
            loss = Loss("lost", f"{prefix} {sectors} sector(s) of {count} unsynced write(s)")
    else:
        lost = count if outcome == "lost" else 1 + rng.randrange(count)
        _persist_unsynced_writes(file, keep=lost)
        loss = Loss("lost", f"{prefix} the last {lost} of {count} unsynced write(s)")
        if outcome == "torn" and (kept := _tear_write(file.unsynced_writes[0], rng)):
            loss = Loss("torn", f"{loss.description}, except for {kept} byte(s) of a torn write")
    file.unsynced_writes.clear()
    return loss


def _tear_write(write: Write, rng: Random) -> int:
    """Persist a prefix of a write and return its length. Overwriting a sector is atomic."""
    file, offset, data, _ = write
    if not data:
        return 0
    end = offset + rng.randrange(len(data))
    if end < len(file.durable):
        end = max(offset, end - end % SECTOR_BYTES)
    if end > offset:
        Write(file, offset, data[: end - offset]).apply(file.durable)
    return end - offset


def _lose_sectors(file: File, rng: Random) -> int:
    """Persist the file's size, but leave random sectors at an older version. Count those."""
    stale: set[int] = set()
    for write in file.unsynced_writes:
        _, offset, data, _ = write
        if data is None:
            write.apply(file.durable)
            continue
        end = offset + len(data)
        Write(file, end, b"").apply(file.durable)  # extends the file with zeros
        for sector in range(offset - offset % SECTOR_BYTES, end, SECTOR_BYTES):
            if sector in stale or rng.random() < 0.5:
                stale.add(sector)
            else:
                low, high = max(sector, offset), min(sector + SECTOR_BYTES, end)
                file.durable[low:high] = data[low - offset : high - offset]
    return len(stale)
