"""A Dynamo node's storage: versions, tombstones, hinted handoff and anti-entropy.

Section numbers are those of DeCandia et al., "Dynamo", SOSP 2007.
"""

from __future__ import annotations

from functools import lru_cache
from typing import ClassVar

from splitbrain.protocols.api import (
    MS,
    SECOND,
    Context,
    Map,
    NodeId,
    durable,
    on,
    on_timer,
    process,
)
from splitbrain.protocols.replication.dynamo_messages import (
    CollectDue,
    Compare,
    CompareDue,
    Copies,
    Exchange,
    Found,
    GetVersions,
    HandOff,
    HandOffDue,
    PutVersions,
    Stored,
    TakenOver,
)
from splitbrain.protocols.replication.merkle import (
    ROOT,
    MerkleTree,
    child_indexes,
    leaf_index_of_key,
)
from splitbrain.protocols.replication.placement import Ring
from splitbrain.protocols.replication.versions import Versions

NO_VERSIONS = Versions()
_ring = lru_cache(maxsize=64)(Ring)


@lru_cache(maxsize=10_000)
def preference_list(members: tuple[NodeId, ...], key: str) -> tuple[NodeId, ...]:
    """Return the key's preference list: all nodes, in ring order from the key.

    See the Dynamo paper, §4.3.
    """
    return _ring(members).preference_list(key, len(members))


@process(clock=True)
class DynamoCopies:
    """The storage role of a Dynamo node: its own replicas, and hints held for other nodes.

    Attributes:
        n: The replication factor.
        hand_off_us: The interval between hinted handoff attempts; None disables them.
        anti_entropy_interval_us: The interval between anti-entropy rounds; None disables them.
        tombstones_us: The tombstone retention time, or None to keep them forever. A replica that
            is away for longer can bring a deleted value back.
        depth: The depth of the Merkle trees, from 0 to 24.
    """

    me: NodeId
    members: tuple[NodeId, ...]
    n: int = 3
    hand_off_us: int | None = 500 * MS
    compare_us: int | None = 1 * SECOND
    tombstones_us: int | None = None
    depth: int = 4
    __aliases__: ClassVar = {"anti_entropy_interval_us": "compare_us"}

    copies: Copies = durable(Map())
    hints: Map[NodeId, Copies] = durable(Map())

    def start_background_timers(self, ctx: Context) -> None:
        """Start the timers for hinted handoff, anti-entropy and tombstone collection."""
        if self.hand_off_us is not None:
            ctx.set_timer(HandOffDue(), after=self.hand_off_us)
        if self.compare_us is not None:
            ctx.set_timer(CompareDue(), after=(1, self.compare_us))
        for key, versions in self.copies.items():
            self.schedule_tombstone_collection(ctx, key, versions)

    def replicas_of_key(self, key: str) -> tuple[NodeId, ...]:
        """Return the N replicas of ``key``."""
        return preference_list(self.members, key)[: self.n]

    # -- reads and writes -----------------------------------------------------------------

    @on(GetVersions)
    def receive_get_versions(self, ctx: Context, src: NodeId, m: GetVersions) -> None:
        """Respond with the stored versions of the key, including hinted ones."""
        found = self.copies.get(m.key, NO_VERSIONS)
        for hinted in self.hints.values():
            found = found.merge(hinted.get(m.key, NO_VERSIONS))
        ctx.send(src, Found(m.operation, found))

    @on(PutVersions)
    def receive_put_versions(self, ctx: Context, src: NodeId, m: PutVersions) -> None:
        """Store the versions as a replica, or as a hint for another node (Dynamo paper, §4.6)."""
        if m.hint is None:
            self.merge_versions(ctx, m.key, m.versions)
        else:
            hinted = self.hints.get(m.hint, Map())
            merged = hinted.get(m.key, NO_VERSIONS).merge(m.versions)
            self.hints = self.hints.set(m.hint, hinted.set(m.key, merged))
        ctx.send(src, Stored(m.operation))

    def merge_versions(self, ctx: Context, key: str, versions: Versions) -> None:
        """Merge ``versions`` into the stored versions of ``key``."""
        held = self.copies.get(key, NO_VERSIONS)
        merged = held.merge(versions)
        if self.is_expired_tombstone(ctx, merged):
            if held.siblings:
                self.copies = self.copies.delete(key)
        elif merged != held:
            self.copies = self.copies.set(key, merged)
            self.schedule_tombstone_collection(ctx, key, merged)

    # -- tombstones -----------------------------------------------------------------------

    def is_expired_tombstone(self, ctx: Context, versions: Versions) -> bool:
        """Return whether ``versions`` holds only tombstones that are past their retention time."""
        if versions.death is None or self.tombstones_us is None:
            return False
        return ctx.now() >= versions.death + self.tombstones_us

    def schedule_tombstone_collection(self, ctx: Context, key: str, versions: Versions) -> None:
        """Schedule garbage collection if ``versions`` is a tombstone."""
        if versions.death is not None and self.tombstones_us is not None:
            left_us = versions.death + self.tombstones_us - ctx.now()
            ctx.set_timer(CollectDue(key), after=max(1, left_us))

    @on_timer(CollectDue)
    def collect_tombstone(self, ctx: Context, t: CollectDue) -> None:
        """Garbage-collect an expired tombstone, unless the key has been rewritten."""
        versions = self.copies.get(t.key, NO_VERSIONS)
        if self.is_expired_tombstone(ctx, versions):
            self.copies = self.copies.delete(t.key)
        else:
            self.schedule_tombstone_collection(ctx, t.key, versions)

    # -- hinted handoff, §4.6 -------------------------------------------------------------

    @on_timer(HandOffDue)
    def send_hinted_writes(self, ctx: Context, t: HandOffDue) -> None:
        """Send the writes held for unreachable replicas to those replicas (hinted handoff)."""
        for node, copies in self.hints.items():
            ctx.send(node, HandOff(copies))
        if self.hand_off_us is not None:
            ctx.set_timer(t, after=self.hand_off_us)

    @on(HandOff)
    def receive_hinted_writes(self, ctx: Context, src: NodeId, m: HandOff) -> None:
        """Merge handed-off versions and acknowledge them."""
        for key, versions in m.copies.items():
            self.merge_versions(ctx, key, versions)
        ctx.send(src, TakenOver(m.copies))

    @on(TakenOver)
    def receive_handoff_ack(self, ctx: Context, src: NodeId, m: TakenOver) -> None:
        """Delete the hinted writes that their intended replica has acknowledged.

        Keep any hint that was updated after it was handed off.
        """
        left = self.hints.get(src, Map())
        for key, versions in m.copies.items():
            if left.get(key) == versions:
                left = left.delete(key)
        if left:
            self.hints = self.hints.set(src, left)
        elif src in self.hints:
            self.hints = self.hints.delete(src)

    # -- anti-entropy with Merkle trees, §4.7 ---------------------------------------------

    def copies_shared_with(self, other: NodeId) -> Copies:
        """Return the locally stored versions of the keys that node ``other`` also replicates."""
        return Map(
            (key, held) for key, held in self.copies.items() if other in self.replicas_of_key(key)
        )

    def build_shared_keys_merkle_tree(self, other: NodeId) -> MerkleTree:
        """Build the Merkle tree of the keys shared with ``other``."""
        return MerkleTree.of(self.copies_shared_with(other), self.depth)

    @on_timer(CompareDue)
    def start_anti_entropy(self, ctx: Context, t: CompareDue) -> None:
        """Start anti-entropy by sending a Merkle root hash to a random node."""
        others = tuple(node for node in self.members if node != self.me)
        if others:
            other = ctx.choose(others)
            ctx.send(other, Compare(self.build_shared_keys_merkle_tree(other).hashes_at((ROOT,))))
        if self.compare_us is not None:
            ctx.set_timer(t, after=self.compare_us)

    @on(Compare)
    def receive_merkle_hashes(self, ctx: Context, src: NodeId, m: Compare) -> None:
        """Compare a peer's Merkle tree hashes with the local hashes.

        For a differing inner node, reply with its children's hashes; for a differing leaf, send the
        leaf's data.
        """
        tree = self.build_shared_keys_merkle_tree(src)
        if any(index >= len(tree.hashes) for index, _ in m.hashes):
            return  # the sender's tree is deeper: a restart is changing ``depth``
        indexes = tree.differing_indexes(m.hashes)
        if indexes and tree.is_leaf(indexes[0]):
            ctx.send(src, Exchange(indexes, self.copies_in_merkle_leaves(src, indexes)))
        elif indexes:
            ctx.send(src, Compare(tree.hashes_at(child_indexes(indexes))))

    @on(Exchange)
    def receive_version_exchange(self, ctx: Context, src: NodeId, m: Exchange) -> None:
        """Merge the sender's versions and send back those that it lacks."""
        for key, versions in m.copies.items():
            self.merge_versions(ctx, key, versions)
        mine = self.copies_in_merkle_leaves(src, m.leaves)
        newer = Map((key, held) for key, held in mine.items() if m.copies.get(key) != held)
        if newer:
            ctx.send(src, HandOff(newer))

    def copies_in_merkle_leaves(self, other: NodeId, leaves: tuple[int, ...]) -> Copies:
        """Return the data shared with ``other`` that falls into the given Merkle leaves."""
        shared = self.copies_shared_with(other).items()
        return Map(
            (key, held) for key, held in shared if leaf_index_of_key(key, self.depth) in leaves
        )
