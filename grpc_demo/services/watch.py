"""Key change notifications from a node's state machine, sent once the change is durable."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Iterator
from functools import partial
from itertools import pairwise
from typing import Any, NamedTuple

from splitbrain.grpc_demo.host import Host
from splitbrain.protocols.api import Map
from splitbrain.protocols.clients.messages import Request
from splitbrain.protocols.machines import is_read_only
from splitbrain.protocols.machines.transactions import Txn

QUEUE_CHANGES = 10_000
MAX_VERSIONS = 256
"""Versions of the store kept for resumed watches. Of older changes, each key's last is sent."""
INDEX = "splitbrain-index"
"""Key of the initial metadata that gives the log index after which a watch starts."""

Changes = list[tuple[str, Any]]


class Version(NamedTuple):
    """The store after applying the log up to ``applied``; ``items`` is None if it is unknown."""

    applied: int
    items: Any


class Watcher:
    """One client's subscription to changes of the keys that start with ``prefix``.

    Changes are queued as (key, value, resume index); a value of None means that the key was
    deleted. If the queue overflows, ``lost`` is set and all later changes are dropped.
    """

    def __init__(self, prefix: str) -> None:
        self.prefix = prefix
        self.lost = False
        self.queue: asyncio.Queue[tuple[str, Any, int]] = asyncio.Queue(QUEUE_CHANGES)

    def notify(self, changes: Changes, after: int, through: int) -> None:
        """Queue the changes between two log indexes whose keys match this watcher's prefix."""
        matching = [change for change in changes if change[0].startswith(self.prefix)]
        for count, (key, value) in enumerate(matching, 1):
            self.lost = self.lost or self.queue.full()
            if not self.lost:
                # A client that is cut off within a batch must get the whole batch again.
                self.queue.put_nowait((key, value, through if count == len(matching) else after))


class Watches:
    """Detects key-value changes after each batch of steps and notifies the watchers."""

    def __init__(self, host: Host) -> None:
        self.watchers: list[Watcher] = []
        self._host = host
        self._versions = deque([Version(0, Map())], MAX_VERSIONS)
        host.after_steps.append(self._publish_changes)

    @property
    def possible(self) -> bool:
        """Whether the process applies a log to a key-value state machine."""
        process = self._host.process
        items = getattr(getattr(process, "machine", None), "items", None)
        return type(items) is Map and hasattr(process, "log") and hasattr(process, "last_applied")

    @property
    def applied(self) -> int:
        """The log index up to which changes have been published."""
        return self._versions[-1].applied

    def add(self, prefix: str, after: int | None = None) -> Watcher:
        """Register a watcher for changes to keys with ``prefix``.

        It starts after the log index ``after``, which defaults to and must not exceed `applied`.

        Raises:
            LookupError: If the log has been compacted beyond ``after``.
        """
        watcher = Watcher(prefix)
        if after is not None and after < self.applied:
            if self._host.process.log.first > after + 1:
                raise LookupError(f"the log is compacted beyond index {after}: read the keys again")
            # Nodes batch entries differently, so this one may have no version at `after`.
            start = Version(after, dict(self._versions).get(after))
            for old, new in pairwise([start, *(v for v in self._versions if v.applied > after)]):
                self._publish(old, new, [watcher])
        self.watchers.append(watcher)
        return watcher

    def _publish_changes(self) -> None:
        process, old = self._host.process, self._versions[-1]
        if getattr(process, "last_applied", 0) != old.applied and self.possible:
            self._versions.append(Version(process.last_applied, process.machine.items))
            self._publish(old, self._versions[-1], self.watchers)

    def _publish(self, old: Version, new: Version, watchers: list[Watcher]) -> None:
        if not watchers or new.items is old.items:
            return
        missing = object()
        changes = [
            (key, new.items.get(key))
            for key in dict.fromkeys(self._touched_keys(old, new))
            if old.items is None or old.items.get(key, missing) != new.items.get(key, missing)
        ]
        for watcher in watchers:
            self._host.call_when_durable(partial(watcher.notify, changes, old.applied, new.applied))

    def _touched_keys(self, old: Version, new: Version) -> Iterator[str]:
        """Yield the keys whose values may have changed.

        These are the keys in newly applied log entries, or all keys if a snapshot was installed.
        """
        log = self._host.process.log
        if log.first > old.applied + 1 or new.applied < old.applied:
            yield from (*old.items, *new.items)
            return
        for entry in log[old.applied + 1 : new.applied + 1]:
            if type(entry.command) is Request:
                command = entry.command.command
                for part in command.commands if type(command) is Txn else (command,):
                    if hasattr(part, "key") and not is_read_only(part):
                        yield part.key
