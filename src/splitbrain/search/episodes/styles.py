"""The styles of play, of which each seed has one.

Suppose that a bug needs a ballot whose two phases reach different quorums. An adversary that keeps
one group for a whole exchange never finds it. But one that always draws new listeners seldom lets
a leader finish, which other bugs need. So no habit is fixed, and the seeds take turns. A seed keeps
its style, because its archive is full of the states from which that style can go on.

Where a field is a tuple, each rollout draws one of its values.
"""

from __future__ import annotations

from typing import Literal, NamedTuple


class Style(NamedTuple):
    """How the episodes of a seed differ from those of others.

    Attributes:
        sizes: The numbers of nodes, of which the seed would like one.
        episodes_from_start: The length of a rollout that begins in the initial state.
        episodes_from_archive: The length of any other.
        other_quorum: See `group.Habits`.
        one_listener: Likewise.
        reads: The share of reads among the calls.
        closing_reads: How many groups read in turn at the end of a rollout.
        retries: The weight of a client's retry among the triggers.
        duel: The duel that most rollouts play instead of episodes, if any.
        steps_per_world: After so many steps, if any, the seed draws new options and drops its
            archive. Duels hardly need that, and a bug may hide behind any option.
    """

    sizes: tuple[int, ...] = (3, 3, 3, 3, 3, 3, 3, 4, 5)
    episodes_from_start: tuple[int, ...] = (4, 12, 40)
    episodes_from_archive: tuple[int, ...] = (2, 4, 8)
    other_quorum: tuple[float, ...] = (0,)
    one_listener: tuple[float, ...] = (0,)
    reads: tuple[float, ...] = (0.15,)
    closing_reads: tuple[int, ...] = (1,)
    retries: tuple[int, ...] = (0,)
    duel: Literal["supersede", "overtake"] | None = None
    steps_per_world: int | None = None


STEADY_GROUPS = Style()
"""A group hears a whole exchange, which lets leaders follow each other."""

SHIFTING_QUORUMS = Style(
    # If a leader votes for itself at once, two quorums without it can differ only among five nodes.
    sizes=(3, 3, 5),
    other_quorum=(0, 0.3, 0.7),
    one_listener=(0, 0.15, 0.4),
    closing_reads=(1, 2, 3),
    duel="supersede",
    steps_per_world=2_000,
)
"""Each phase has its own listeners."""

BUSY_CLIENTS = Style(
    episodes_from_start=(4, 12),
    reads=(0.15, 0.5, 0.5),
    closing_reads=(1, 1, 2),
    retries=(0, 2, 4),
    duel="overtake",
    steps_per_world=2_000,
)
"""Calls overlap, and are repeated."""

_TURNS = (STEADY_GROUPS, SHIFTING_QUORUMS, BUSY_CLIENTS)


def style_of(seed: int) -> Style:
    """Return a seed's style. Every eighth seed gets each in turn, as consecutive seeds do."""
    return _TURNS[seed % len(_TURNS)]
