"""Clients increment a counter under a lock with a lease: acquire, load, save, release.

A client that pauses after its load outlives its lease, and then overwrites the increments of the
next holder. The cure is for the counter to reject the token of an earlier holder (Kleppmann, "How
to do distributed locking", 2016).
"""

from dataclasses import dataclass, field, replace
from typing import ClassVar

import splitbrain as sb
from splitbrain.protocols.machines.lock import Acquire, LockService, Release


@sb.operation
class Load:
    token: int


@sb.operation
class Save:
    token: int
    value: int


@dataclass(frozen=True)
class Fenced(sb.Machine):
    """A lock service and a counter, which knows of the lock only through the clients' tokens."""

    locks: LockService = field(default_factory=LockService)
    value: int = 0
    fence: int = 0  # the highest token so far
    commands = (Acquire, Release, Load, Save)

    def admits(self, token):
        return token >= self.fence

    def apply(self, command, now_us=0):
        match command:
            case Load(token) | Save(token) if not self.admits(token):
                return self, None
            case Load(token):  # a load fences too, or a stale save could slip in before the next
                return replace(self, fence=token), self.value
            case Save(token, value):
                return replace(self, fence=token, value=value), value
        locks, result = self.locks.apply(command, now_us)
        return replace(self, locks=locks), result


class Unfenced(Fenced):
    def admits(self, token):
        return True


class Increments(sb.CommandGenerator):
    mix: ClassVar = {"increment": 1.0}
    token = following = None

    def increment(self):
        return self.following or Acquire("counter", self.client, lease_us=sb.SECOND)

    def heard(self, command, outcome):
        result = outcome.value if outcome.kind == "ok" else None
        match command:
            case Acquire() if result is not None:
                self.token, self.following = result, Load(result)
            case Load() if result is not None:
                self.following = Save(self.token, result + 1)
            case Save():
                self.following = Release("counter", self.client, self.token)
            case _:
                self.following = None


def no_lost_increment(run):
    """No two increments save the same value."""
    ended = (one for one in run.history if isinstance(one.call, Save) and one.outcome)
    accepted = (one for one in ended if one.outcome.kind == "ok" and one.outcome.value)
    saved = {}
    for save in sorted(accepted, key=lambda one: one.completed_us):
        if first := saved.get(save.call.value):
            return f"{save.node} saved {save.call.value}, which {first} had already saved"
        saved[save.call.value] = save.node
    return bool(saved) or sb.Unknown("no increment was saved")
