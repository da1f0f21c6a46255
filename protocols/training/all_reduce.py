"""Ring all-reduce: in each training step, every rank obtains the sum of all ranks' gradients.

Claim
  With p ranks, S bytes, bandwidth B and latency a, a collective takes 2(p - 1)(S/(pB) + a): p - 1
  hops of reduce-scatter, then p - 1 of all-gather, each of which moves one chunk per link.
Paper
  Patarasuk, Yuan, "Bandwidth Optimal All-reduce Algorithms for Clusters of Workstations", Journal
  of Parallel and Distributed Computing 69(2), 2009.
Assumptions
  No crashes and no message loss: either hangs every rank. Messages may be delayed, reordered or
  duplicated.
Left out
  Pipelining, multiple rings and overlap with computation. One integer stands for each chunk.
Invariants
  After hop h < p - 1, rank r holds the sum of h + 2 contributions to chunk r - h - 1.
How to run it
  ``splitbrain run all-reduce-straggler``
"""

from __future__ import annotations

from splitbrain.protocols.api import (
    MS,
    Context,
    Delay,
    Map,
    NodeId,
    message,
    observation,
    on,
    on_timer,
    process,
    timer,
    volatile,
)
from splitbrain.protocols.assumptions import assumes
from splitbrain.protocols.contract import contract
from splitbrain.protocols.training.parameters import require_parameter_minimums

__all__ = ["Chunk", "Computed", "Contributed", "Reduced", "RingAllReduce"]

Collective = tuple[int, int]
"""(attempt, step). The attempt distinguishes a step from its recomputation after a restart."""


@message
class Chunk:
    """A partial or complete sum, which occupies the link for ``size_bytes``."""

    collective: Collective
    hop: int
    value: int
    size_bytes: int


@timer
class Computed:
    """The forward and backward passes are done."""


@observation
class Contributed:
    """The rank entered a collective among ``ranks`` with this gradient."""

    collective: Collective
    ranks: tuple[NodeId, ...]
    values: tuple[int, ...]


@observation
class Reduced:
    """The rank left a collective with this result."""

    collective: Collective
    values: tuple[int, ...]


@assumes(crashes="none", loss=False)
@contract(emits=("Contributed", "Reduced"))
@process
class RingAllReduce:
    """A rank that alternately computes for ``compute_us`` and sums ``gradient_mb`` megabytes."""

    me: NodeId
    members: tuple[NodeId, ...]
    gradient_mb: int = 100
    compute_us: Delay = 100 * MS

    ring: tuple[NodeId, ...] = volatile(())
    collective: Collective = volatile((0, 0))
    hop: int = volatile(0)
    values: tuple[int, ...] = volatile(())
    """The chunks of the collective in progress; empty between collectives."""
    buffered: Map[tuple[Collective, int], int] = volatile(Map())
    """Chunks that arrived before their hop."""

    def on_start(self, ctx: Context) -> None:
        """Form a ring of all nodes and compute the first gradient."""
        self.ring = self.members
        self.begin_step(ctx)

    def begin_step(self, ctx: Context) -> None:
        """Compute the next gradient."""
        ctx.set_timer(Computed(), after=self.compute_us)

    @on_timer(Computed)
    def enter_collective(self, ctx: Context, t: Computed) -> None:
        """Enter the collective with values that vary by rank, step and chunk, to expose mix-ups."""
        rank, step = self.ring.index(self.me), self.collective[1]
        self.values = tuple((rank + 1) * (step + chunk + 1) for chunk in range(len(self.ring)))
        ctx.observe(Contributed(self.collective, self.ring, self.values))
        self.send_chunk_or_finish(ctx)
        self.apply_buffered_chunks(ctx)

    @on(Chunk)
    def receive_chunk(self, ctx: Context, src: NodeId, m: Chunk) -> None:
        """Buffer the chunk, unless its hop is over."""
        if (m.collective, m.hop) >= (self.collective, self.hop):
            self.buffered = self.buffered.set((m.collective, m.hop), m.value)
            self.apply_buffered_chunks(ctx)

    def apply_buffered_chunks(self, ctx: Context) -> None:
        """Add (reduce-scatter) or copy (all-gather) the buffered chunks in hop order."""
        while self.values and (key := (self.collective, self.hop)) in self.buffered:
            size = len(self.ring)
            chunk = (self.ring.index(self.me) - self.hop - 1) % size
            value = self.buffered[key] + (self.values[chunk] if self.hop < size - 1 else 0)
            self.values = (*self.values[:chunk], value, *self.values[chunk + 1 :])
            self.buffered = self.buffered.delete(key)
            self.hop += 1
            self.send_chunk_or_finish(ctx)

    def send_chunk_or_finish(self, ctx: Context) -> None:
        """Send this hop's chunk to the next rank, or leave the collective after the last hop."""
        rank, size = self.ring.index(self.me), len(self.ring)
        if self.hop < 2 * (size - 1):
            value = self.values[(rank - self.hop) % size]
            chunk = Chunk(self.collective, self.hop, value, self.gradient_mb * 10**6 // size)
            ctx.send(self.ring[(rank + 1) % size], chunk)
            return
        ctx.observe(Reduced(self.collective, self.values))
        attempt, step = self.collective
        self.collective, self.hop, self.values = (attempt, step + 1), 0, ()
        self.begin_step(ctx)

    @staticmethod
    def check_parameters(rank: RingAllReduce) -> None:
        """Raise ValueError if a parameter is below its minimum."""
        require_parameter_minimums(rank, gradient_mb=0, compute_us=1)
