"""Finds a running campaign's lowest failing seed, as soon as no lower one can take its place.

Suppose that seed 7 fails while another worker is still running seed 5. If we reported seed 7 at
once, the report would depend on the workers. So we wait for seed 5, which may fail too.

A seed whose check was deferred counts as finished, as it does for ``--until-failure``: its search
is repeated only at the end of its round, up to a thousand seeds later.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from splitbrain.search.campaign.campaign_directory import Folder


class FirstFailure:
    """Watches the ``folder`` of a campaign that is about to run ``seeds``, in ascending order.

    A stored failure counts too, so a resumed campaign reports the seed that it reported before.
    """

    def __init__(self, seeds: Sequence[int], folder: Folder) -> None:
        self._seeds = seeds
        self._folder = folder
        self._n_finished = 0  # the seeds before this index all have a row
        self._ever_deferred = set(folder.deferred)
        self.last_seed = next((seed for seed in reversed(seeds) if seed not in folder), None)
        """The highest seed that had no row when the campaign started."""

    def find(self) -> int | None:
        """Return the lowest failing seed, or None if it is not yet known. Call it for each row."""
        folder = self._folder
        self._ever_deferred.update(folder.deferred)
        while self._n_finished < len(self._seeds) and self._seeds[self._n_finished] in folder:
            self._n_finished += 1
        if not folder.bad:
            return None
        seed = min(folder.bad)
        if self._n_finished < len(self._seeds) and self._seeds[self._n_finished] < seed:
            return None
        # The deferred seeds are running again, and a lower one of them may fail too.
        if seed in self._ever_deferred and any(other < seed for other in folder.deferred):
            return None
        return seed
