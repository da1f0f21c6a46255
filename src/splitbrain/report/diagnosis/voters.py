"""Finds the voters among which the servers of a Raft cluster count a majority.

A server uses the latest configuration in its log, committed or not. So a change that never commits
can still stop the cluster, and two servers may count different voters.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from itertools import islice
from typing import TYPE_CHECKING, Any, NamedTuple

import msgspec

from splitbrain.scenarios.runs.initial_states import initial_states
from splitbrain.sim.node_lists import format_nodes
from splitbrain.sim.trace.replay import UP_AFTER, StateReplay

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult

_FIELD = "configuration"
_MARKS = (f'"{_FIELD}":'.encode(), *(f'"kind":"{kind}"'.encode() for kind in UP_AFTER))


class Voters(NamedTuple):
    """The voters of one configuration. A joint one needs a majority of ``outgoing`` too."""

    incoming: tuple[str, ...]
    outgoing: tuple[str, ...] = ()

    def has_majority_in(self, nodes: Collection[str]) -> bool:
        """Return whether some nodes are a quorum of this configuration."""
        return all(
            2 * sum(voter in nodes for voter in voters) > len(voters) for voters in self if voters
        )

    def __str__(self) -> str:
        text = format_nodes(self.incoming)
        return f"{text} jointly with {format_nodes(self.outgoing)}" if self.outgoing else text


def voters_in_force(
    run: RunResult, servers: Sequence[str], since_us: int, until_us: int
) -> list[Voters]:
    """Return the configurations that running servers used in a period, if the trace has them."""
    recorder = run.cluster.recorder
    initial = initial_states(run)
    if recorder is None or not all(_FIELD in initial[node]["fields"] for node in servers):
        return []
    replay = StateReplay(initial)
    current: dict[str, Voters | None] = {}
    replaced: list[Voters | None] = []  # within the period
    for line in islice(recorder.lines(), 1, None):
        if not any(mark in line for mark in _MARKS):
            continue
        event = msgspec.json.decode(line)
        node = event["node"]
        if event["t"] > until_us:
            break
        if node not in servers:
            continue
        if event["t"] > since_us:
            replaced.append(current.get(node))
        delta = {name: change for name, change in event.get("delta", {}).items() if name == _FIELD}
        replay.apply({"node": node, "kind": event["kind"], "delta": delta})
        current[node] = _voters_of(replay.fields(node)[_FIELD]) if replay.is_up(node) else None
    found = [voters for voters in dict.fromkeys((*replaced, *current.values())) if voters]
    # A removed server may never hear of the end of a joint configuration. Whatever is a quorum of
    # that one is a quorum of its successor too, so it adds nothing.
    return [one for one in found if not (one.outgoing and Voters(one.incoming) in found)]


def _voters_of(configuration: Any) -> Voters | None:
    """Read a traced configuration. That of a spare server has no voters."""
    match configuration:
        case {"voters": [_, *_] as incoming, "voters_outgoing": [*outgoing]}:
            return Voters(tuple(incoming), tuple(outgoing))
    return None
