"""Chooses the next call of an execution, among those that its stage offers."""

from __future__ import annotations

from collections.abc import Sequence
from random import Random
from typing import Literal

from splitbrain.protocols.machines import is_read_only, kv
from splitbrain.protocols.values import NodeId
from splitbrain.search.episodes.stage import CLIENTS, Call
from splitbrain.search.episodes.world import World

_CLOSING_CALLS = 3  # kept for the end of a rollout
_MAX_OPEN_CALLS = 4  # the check of linearizability may have to try them in every order
_WORKLOAD_WINDOW = 6  # a call may pass over this many of the workload

Purpose = Literal["any", "read", "write", "closing"]
"""What a call is wanted for. A closing one is a read that may exceed the rollout's limits."""


class CallChooser:
    """Draws calls for the current state of a world, with the habits of one rollout."""

    def __init__(self, world: World, rng: Random) -> None:
        self._world, self._rng, self._stage = world, rng, world.stage
        self._positions = {id(call): n for n, call in enumerate(self._stage.workload)}
        # A read shows every append that was lost, but of other writes only the last.
        appends = [calls for calls in self._stage.writes if type(calls[0].operation) is kv.Append]
        self._writes = [*self._stage.writes, *appends * 3] or [()]

    def draw_habits(self, share_reads: float) -> None:
        """Draw how many more calls the coming episodes may make, and which writes."""
        made = len(self._world.outside.invocations)
        self._max_calls = min(made + self._rng.choice((3, 4, 9)), CLIENTS - _CLOSING_CALLS)
        self._favourite_writes = self._rng.choice(self._writes)
        self._share_reads = share_reads

    def lift_limit(self) -> None:
        """Let the coming episodes make all the calls that the ending does not need."""
        self._max_calls = CLIENTS - _CLOSING_CALLS

    def draw(self, nodes: Sequence[NodeId], purpose: Purpose) -> Call | None:
        """Return a call for one of ``nodes``, or None if the execution has had enough."""
        stage, rng = self._stage, self._rng
        made = [id(move.call) for move in self._world.outside.invocations]
        if len(made) >= (CLIENTS if purpose == "closing" else self._max_calls):
            return None
        if stage.reads and (not stage.writes or self._is_read(purpose)):
            return rng.choice(stage.reads)
        if stage.writes and not (stage.workload and purpose != "write" and rng.random() < 0.25):
            if purpose != "closing" and self._count_open_writes() >= _MAX_OPEN_CALLS:
                return None
            calls = self._favourite_writes if stage.clients else rng.choice(self._writes)
            unused = [one for one in calls if id(one) not in made]
            return rng.choice(unused or stage.reads or (None,))
        # The workload may mean its order, as in Acquire and Release. Any of its calls may be lost.
        following = 1 + max((self._positions.get(one, -1) for one in made), default=-1)
        window = stage.workload[following : following + _WORKLOAD_WINDOW]
        possible = [call for call in window if any(node in call.nodes for node in nodes)]
        return possible[int(len(possible) * rng.random() ** 2)] if possible else None

    def _is_read(self, purpose: Purpose) -> bool:
        return self._rng.random() < self._share_reads if purpose == "any" else purpose != "write"

    def _count_open_writes(self) -> int:
        records = self._world.operations
        undecided = (one for one in records if not one.outcome or one.outcome.kind == "info")
        return sum(not is_read_only(one.call) for one in undecided)
