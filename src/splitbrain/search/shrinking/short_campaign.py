"""The part of the original search that a generated regression test repeats."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True, slots=True)
class ShortCampaign:
    """What a regression test runs if its minimal scenario passes.

    Attributes:
        base: The name of a bundled search, or None.
        raw: The overrides of that search, or else the whole scenario, as plain data.
        known_seeds: Seeds that had the failure. They run first.
        n_seeds: The seeds from 1 to this number follow.
        seconds: An estimate of the time that all of them take; None for programs.
        is_cut_short: Whether the failure was so rare that it would take more seeds to find again.
    """

    base: str | None
    raw: Mapping[str, Any]
    known_seeds: tuple[int, ...]
    n_seeds: int
    seconds: int | None
    is_cut_short: bool

    @property
    def size(self) -> int:
        """The number of different seeds."""
        return self.n_seeds + sum(not 1 <= seed <= self.n_seeds for seed in self.known_seeds)
