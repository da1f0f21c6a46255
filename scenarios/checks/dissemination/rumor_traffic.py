"""Counts the messages that carry each rumor, and all that are sent while the rumors spread."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import fields, is_dataclass
from typing import TYPE_CHECKING

from splitbrain.protocols.contract import field_of, kind_of

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.cluster import Cluster

RUMOR_TRAFFIC = "rumor-traffic"
"""The key of a run's `RumorTraffic` in ``RunResult.attached``."""
SPREAD_COST = "spread-cost"
"""The key of its `SpreadCost`."""


class RumorTraffic:
    """Counts sent messages by the rumors in their attribute ``rumors``, or else by all contents."""

    def __init__(self, cluster: Cluster) -> None:
        self.messages: Counter[str] = Counter()
        cluster.network.observe_sends(self._count)

    def _count(self, src: str, dst: str, message: object) -> None:
        self.messages.update(set(_strings_and_numbers(field_of(message, "rumors", message))))


class SpreadCost:
    """Counts all messages from the start of the first rumor until the latest arrival of any."""

    def __init__(self, cluster: Cluster) -> None:
        self.messages = 0
        self._network = cluster.network
        self._sent_before = 0
        self._arrivals: set[tuple[str, str]] = set()
        cluster.observers.append(self._note_arrival)

    def _note_arrival(self, at_us: int, node: str, observation: object) -> None:
        if kind_of(observation) != "Learned":
            return
        if not self._arrivals:
            self._sent_before = self._network.sent
        arrival = node, str(field_of(observation, "rumor", None))
        if arrival not in self._arrivals:  # a node that has lost its disk learns a rumor again
            self._arrivals.add(arrival)
            self.messages = self._network.sent - self._sent_before


def never_stops(run: RunResult) -> bool:
    """Return whether a run's gossip would go on sending, however long the run lasted."""
    from splitbrain.protocols.dissemination.rumor import RumorMongering

    processes = (node.process for node in run.cluster.nodes.values())
    if sites := [process for process in processes if isinstance(process, RumorMongering)]:
        # A site that pulls keeps asking for rumors after it has lost interest in its own.
        return any(site.k is None or site.mode != "push" for site in sites)
    return not any(kind_of(seen) == "Removed" for _, _, seen, _ in run.observations)


def _strings_and_numbers(value: object) -> Iterator[str]:
    if isinstance(value, str | int | float):
        yield str(value)
    elif isinstance(value, Mapping):
        yield from _strings_and_numbers(tuple(value.items()))
    elif isinstance(value, tuple | frozenset):
        for item in value:
            yield from _strings_and_numbers(item)
    elif is_dataclass(value):
        for field in fields(value):
            yield from _strings_and_numbers(getattr(value, field.name))
