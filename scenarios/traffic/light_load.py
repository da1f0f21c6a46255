"""Replaces a run's load by a light one, which finds out whether the system has recovered."""

from __future__ import annotations

from collections.abc import Collection
from itertools import cycle, islice

from splitbrain.protocols.clients.messages import SESSION_EXPIRED
from splitbrain.protocols.machines import is_read_only
from splitbrain.scenarios.traffic.client_nodes import FinalReads
from splitbrain.scenarios.traffic.generators import command_of_type
from splitbrain.scenarios.traffic.schedule import MIN_THINK_US, ClientLoop, ClientLoops
from splitbrain.sim.cluster import Cluster, OperationRecord

_MIN_CALLERS = 5
_STEADY_TICKS = 400  # a steady load pauses for at most 1/400 of its duration


class LightLoad:
    """Lets a few of the traffic's clients at a time make one call each, until ``until_us``.

    The scenario's own load stops, because it may be an overload. Every other call is of one of the
    ``wanted`` types, which the caller may shrink. The rest follow the mix, because one type may
    depend on another, as releasing a lock depends on acquiring it.

    A load that ``is_steady`` keeps its pace, so that it meets a service that is up only at times.
    """

    def __init__(
        self, cluster: Cluster, wanted: Collection[type], until_us: int, *, is_steady: bool = False
    ) -> None:
        self._cluster, self._wanted, self._is_steady = cluster, wanted, is_steady
        self._from_us, self._until_us = cluster.now, until_us
        self._final_reads = cluster.get_or_create_shared_state(FinalReads)
        self._calls = 0
        self._exhausted: set[ClientLoop] = set()
        self._expired_by_client: dict[str, type] = {}
        traffic = cluster.get_or_create_shared_state(ClientLoops)
        latest = traffic.latest_by_type()
        loops = traffic.loops.values()
        # The types of read that have yet to succeed under this load.
        self._unread = {kind for kind, command in latest.items() if is_read_only(command)}
        cluster.on_complete.append(self._note_read)
        for loop in loops:
            loop.remaining = 0
        self._turns = dict.fromkeys(loops, 0)
        self._clients = cycle(loops)
        callers = min(len(loops), max(_MIN_CALLERS, len(loops) // 5))
        for _ in range(callers):
            cluster.engine.call_later(1, self._tick, None)

    def repeat_expired_calls(self) -> None:
        """Let a client whose session has expired make a call of the same type in its new session.

        The load's pauses may outlast a session. Every other write then fails, and those could be
        just the ones of a wanted type.
        """

        def note(call: OperationRecord) -> None:
            if call.outcome and call.outcome.value == SESSION_EXPIRED:
                self._expired_by_client[call.node] = type(call.call)

        self._cluster.on_complete.append(note)

    def _tick(self, _: None) -> None:
        # All clients take turns, because any of them may hold a lock that the others wait for.
        idle = filter(self._is_idle, islice(self._clients, len(self._turns)))
        if not self._waits_for_reads() and (loop := next(idle, None)) is not None:
            try:
                command = self._next_command(loop)
            except Exception:  # a user's generator may have no more than the scenario's operations
                self._exhausted.add(loop)
            else:
                loop.invoke(command)
        self._cluster.engine.call_later(self._pause_us(), self._tick, None)

    def _is_idle(self, loop: ClientLoop) -> bool:
        node = self._cluster.nodes.get(loop.name)
        return node is not None and node.up and not loop.pending and loop not in self._exhausted

    def _next_command(self, loop: ClientLoop) -> object:
        expired = self._expired_by_client.pop(loop.name, None)
        if expired is not None and expired in self._wanted:
            return command_of_type(loop.caller, expired)
        self._turns[loop] += 1
        reads = [kind for kind in self._wanted if kind in self._unread and self._reads_first()]
        if not reads and (not self._wanted or self._turns[loop] % 2 == 0):
            return loop.caller.next_command()
        self._calls += 1
        kinds = reads or [*self._wanted]
        return command_of_type(loop.caller, kinds[self._calls % len(kinds)])

    def _note_read(self, call: OperationRecord) -> None:
        if call.outcome and call.outcome.kind == "ok" and call.invoked_us > self._from_us:
            self._unread.discard(type(call.call))

    def _waits_for_reads(self) -> bool:
        return self._reads_first() and self._final_reads.has_unread()

    def _reads_first(self) -> bool:
        """Return whether writes still wait for reads, because they could hide a lost write."""
        # They wait for the first three quarters of the load.
        return self._cluster.now < self._until_us - (self._until_us - self._from_us) // 4

    def _pause_us(self) -> int:
        """Slow down, so that a dead system costs few calls, and speed up again near the end."""
        now = self._cluster.now
        duration_us = self._until_us - self._from_us
        hundredth_us = max(1, duration_us // 100)
        shortest_us = min(MIN_THINK_US, hundredth_us)
        longest_us = max(hundredth_us, (self._until_us - now) // 2)
        if self._is_steady:
            longest_us = max(1, duration_us // _STEADY_TICKS)
        growing_us = (now - self._from_us) // 6
        return min(longest_us, max(shortest_us, growing_us))
