"""Version vectors, which distinguish superseded writes from concurrent ones.

A version supersedes another if its vector dominates the other's. Concurrent versions are
*siblings*, and are kept until a write that has seen both (DeCandia et al., "Dynamo", SOSP 2007,
§4.4, figure 3).

The paper's entries are counters. Here they are local timestamps, raised above all known ones, so
that ids are not reused after a restart and a new write is later than any collected tombstone.
"""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.contract import contract
from splitbrain.protocols.value_class import value_class
from splitbrain.protocols.values import Map, NodeId


@value_class
class Version:
    """A value with its version vector, whose entries are timestamps in µs.

    A value of None is a tombstone.
    """

    clock: Map[NodeId, int]
    value: Any = None

    @property
    def unique_id(self) -> tuple[int, NodeId]:
        """The version's unique id: the (time, writer) of its vector's latest entry."""
        return max((time_us, node) for node, time_us in self.clock.raw_items())

    def supersedes(self, other: Version) -> bool:
        """Return whether this version's vector dominates or equals that of ``other``."""
        mine = self.clock
        return all(mine.get(node, 0) >= time_us for node, time_us in other.clock.raw_items())


@contract(death="death")
@value_class
class Versions:
    """The concurrent versions (siblings) of one key, oldest first."""

    siblings: tuple[Version, ...] = ()

    @property
    def value(self) -> Any:
        """The value of the latest sibling, or None if the key is absent or deleted."""
        return self.siblings[-1].value if self.siblings else None

    @property
    def merged_version_vector(self) -> Map[NodeId, int]:
        """The pointwise maximum of the siblings' version vectors."""
        known: dict[NodeId, int] = {}
        for version in self.siblings:
            for node, time_us in version.clock.items():
                known[node] = max(time_us, known.get(node, 0))
        return Map(known)

    @property
    def death(self) -> int | None:
        """The deletion time if all siblings are tombstones, otherwise None."""
        if not self.siblings or any(version.value is not None for version in self.siblings):
            return None
        return self.siblings[-1].unique_id[0]

    def write(self, me: NodeId, time_us: int, value: Any) -> Versions:
        """Return the key's versions after a write, which supersedes all current siblings.

        ``time_us`` must be later than every sibling's timestamp.
        """
        return Versions((Version(self.merged_version_vector.set(me, time_us), value),))

    def merge(self, other: Versions) -> Versions:
        """Return the union of both sets of siblings, without superseded versions."""
        if self == other or not other.siblings:
            return self
        known = {version.clock: version for version in (*other.siblings, *self.siblings)}
        kept = [
            one
            for one in known.values()
            if not any(two is not one and two.supersedes(one) for two in known.values())
        ]
        return Versions(tuple(sorted(kept, key=lambda version: version.unique_id)))
