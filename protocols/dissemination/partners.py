"""Uniform random selection of gossip partners."""

from __future__ import annotations

from splitbrain.protocols.api import Context, NodeId

SMALL_GROUP_SIZE = 64
"""The largest group sampled without rejection, so that the model checker's choices are finite."""


def choose_partners(
    ctx: Context, me: NodeId, members: tuple[NodeId, ...], count: int
) -> tuple[NodeId, ...]:
    """Choose up to ``count`` distinct members other than ``me``, uniformly at random.

    Large groups use rejection sampling, so that all nodes can share ``members`` without copying it.
    """
    if len(members) <= max(SMALL_GROUP_SIZE, 2 * count):
        return _sample_without_replacement(ctx, tuple(one for one in members if one != me), count)
    chosen: tuple[NodeId, ...] = ()
    while len(chosen) < count:
        one = ctx.choose(members)
        if one != me and one not in chosen:
            chosen = (*chosen, one)
    return chosen


def _sample_without_replacement(
    ctx: Context, others: tuple[NodeId, ...], count: int
) -> tuple[NodeId, ...]:
    chosen: tuple[NodeId, ...] = ()
    while others and len(chosen) < count:
        one = ctx.choose(others)
        chosen = (*chosen, one)
        others = tuple(other for other in others if other != one)
    return chosen
