"""Random choices of ``nemesis: auto``."""

from __future__ import annotations

from collections.abc import Sequence
from copy import copy
from dataclasses import dataclass
from random import Random
from typing import TypeVar

T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class Sampler:
    """Draws choices, and times that are multiples of ``grain_us`` so that they are easy to read."""

    rng: Random
    grain_us: int

    def fork(self, name: str) -> Sampler:
        """Return a sampler with a stream of its own, and leave this one's stream unchanged."""
        return Sampler(Random(f"{name} {copy(self.rng).getrandbits(64)}"), self.grain_us)

    def chance(self, probability: float = 0.5) -> bool:
        """Return True with the given probability."""
        return self.rng.random() > 1 - probability

    def choice(self, options: Sequence[T]) -> T:
        """Return one of the options."""
        return options[self.rng.randrange(len(options))]

    def subset(self, options: Sequence[T], size: int) -> list[T]:
        """Return ``size`` of the options, or all of them, in their order."""
        chosen = self.rng.sample(range(len(options)), min(size, len(options)))
        return [options[index] for index in sorted(chosen)]

    def between(self, low: float, high: float) -> float:
        """Return a number between ``low`` and ``high``."""
        return low + (high - low) * self.rng.random()

    def log_uniform(self, low: float, high: float) -> float:
        """Return a number whose order of magnitude is uniform, to three significant digits."""
        # Rounding hides the last bits of a power, which differ between C libraries.
        return float(f"{low * (high / low) ** self.rng.random():.3g}")

    def time(self, us: float) -> int:
        """Round a time or a duration to the grain, and to at least one grain."""
        return max(1, round(us / self.grain_us)) * self.grain_us
