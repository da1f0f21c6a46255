"""Which steps of a trace became durable, by a model of group commit that reads only the trace.

A step writes if it changes a durable field. An idle disk starts an fsync at once. Later writes wait
for the next fsync, and a step without a write waits for the writes before it. A paused node starts
no fsync.
"""

from dataclasses import dataclass, field

from tests.oracles.runs import NEVER

STEPS = ("start", "message", "timer", "operation")


@dataclass
class Disk:
    """A disk whose fsync takes `sync`, except that one that starts from `hangs_at` never ends."""

    sync: int
    hangs_at: float = NEVER
    syncing: list = field(default_factory=list)  # the steps that the current fsync covers
    done_at: float = NEVER
    waiting: list = field(default_factory=list)
    is_paused: bool = False

    def advance(self, time):
        while self.done_at <= time:
            now, self.syncing, self.done_at = self.done_at, [], NEVER
            self.start_fsync(now)

    def start_fsync(self, time):
        if self.waiting and not self.syncing and not self.is_paused:
            self.syncing, self.waiting = self.waiting, []
            self.done_at = time + self.sync if time < self.hangs_at else NEVER

    def add_step(self, step, time, writes):
        if writes or self.waiting:
            self.waiting.append(step)
            self.start_fsync(time)
        elif self.syncing:
            self.syncing.append(step)


def undone_and_pending(events, end, durable_fields, sync, hangs_at):
    """Return the ids of the steps that a crash undid, and of those that still await an fsync.

    `durable_fields` lists each server's, and `hangs_at` says when some servers' disks hang.
    """
    disks = {node: Disk(sync, hangs_at.get(node, NEVER)) for node in durable_fields}
    undone = set()
    for event in events:
        node, kind, time = event["node"], event["kind"], event["t"]
        if (disk := disks.get(node)) is None:
            continue
        disk.advance(time)
        if kind == "crash":
            undone.update(disk.syncing, disk.waiting)
            disks[node] = Disk(sync, disk.hangs_at)
        elif kind in ("pause", "resume"):
            disk.is_paused = kind == "pause"
            disk.start_fsync(time)
        elif kind in STEPS:
            writes = any(name in durable_fields[node] for name in event.get("delta", ()))
            disk.add_step(event["id"], time, writes)
    pending = set()
    for disk in disks.values():
        disk.advance(end)
        pending.update(disk.syncing, disk.waiting)
    return undone, pending
