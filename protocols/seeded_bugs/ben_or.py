"""Seeded bugs for :class:`~splitbrain.protocols.consensus.ben_or.BenOr` (1983, protocol A)."""

from __future__ import annotations

from splitbrain.protocols.api import Context, Map, process
from splitbrain.protocols.consensus.ben_or import BenOr

__all__ = ["BeginsAnew", "CountsOnlyReports", "DecidesOnOneProposal"]


@process
class DecidesOnOneProposal(BenOr):
    """Decides on a single proposal instead of more than f (step 3).

    Servers that missed the proposal flip their coins. They may decide the other value, or never
    decide, because a decided server takes part in only one more round.
    """

    def can_decide(self, proposals: int) -> bool:
        return proposals > 0


@process
class CountsOnlyReports(BenOr):
    """Proposes a value held by a majority of the reports received, not of all servers (step 2).

    Two servers may then propose different values in the same round.
    """

    def is_majority(self, count: int, heard: int) -> bool:
        return count > heard / 2


@process
class BeginsAnew(BenOr):
    """Restarts from round 1 with its initial value after a crash.

    The paper assumes crash-stop. A server that forgets its messages may report a different value in
    the same round, so that both values get a majority.
    """

    def recover(self, ctx: Context) -> None:
        self.round, self.reports, self.proposals = 0, Map(), Map()
        self.decided = self.last_round = None
        self.value = int(self.me in self.ones)
        self.begin_round(ctx)
        self.advance_rounds(ctx)
