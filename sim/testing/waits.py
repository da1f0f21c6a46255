"""Lets a state machine's rule ``pass_time`` also wait for as long as the nodes' own times."""

from __future__ import annotations

from collections.abc import Iterable

from hypothesis import strategies as st

from splitbrain.protocols.values import MS, NodeId
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.own_times import GUESSED_TIMES_US, pending_times, reads_clock

# A test takes this rule about a thousand times.
_MAX_EVENTS_PER_WAIT = 10_000
_MAX_EVENTS_PER_GUESS = 1_000


def waits_ms(
    usual: st.SearchStrategy[int], longest_ms: int, cluster: Cluster, nodes: Iterable[NodeId]
) -> st.SearchStrategy[int]:
    """Add to the ``usual`` waits, of up to ``longest_ms``, those that outlast a node's time."""
    if cluster.now < longest_ms * MS:  # it is too early to tell what a long wait would cost
        return usual
    events_per_us = cluster.engine.events_processed / cluster.now
    live = [cluster.nodes[node] for node in nodes if node in cluster.nodes]
    known_us = (time.us for time in pending_times(live))
    times_us = [us for us in known_us if us * events_per_us <= _MAX_EVENTS_PER_WAIT]
    if any(node.guest is None and reads_clock(type(node.process)) for node in live):
        times_us += (us for us in GUESSED_TIMES_US if us * events_per_us <= _MAX_EVENTS_PER_GUESS)
    longer_ms = sorted({us // MS + 1 for us in times_us if us > longest_ms * MS})
    return usual | st.sampled_from(longer_ms) if longer_ms else usual
