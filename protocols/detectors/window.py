"""A sliding window of samples with exact running sums, for the adaptive detectors.

Sums are integers, so that the variance is exact: the textbook E[x²] - E[x]² in floating point
is often slightly negative for regular heartbeats, and its square root is then NaN.
"""

from __future__ import annotations

from splitbrain.protocols.api import message

_CHUNK = 32


@message  # never sent; used for its faster constructor
class Window:
    """An immutable sliding window over the last ``size`` integer samples.

    To keep appends fast, samples are stored in chunks of 32, with the newest in ``tail``.
    ``evicted`` counts the samples of the oldest chunk that have left the window.
    """

    size: int
    count: int = 0
    total: int = 0
    squares: int = 0
    chunks: tuple[tuple[int, ...], ...] = ()
    tail: tuple[int, ...] = ()
    evicted: int = 0

    def with_sample(self, sample: int) -> Window:
        """Return the window with ``sample`` appended, evicting the oldest sample if it is full."""
        chunks, tail, evicted = self.chunks, (*self.tail, sample), self.evicted
        count, total = self.count + 1, self.total + sample
        squares = self.squares + sample * sample
        if count > self.size:
            oldest = (chunks[0] if chunks else self.tail)[evicted]
            count, total, squares = self.size, total - oldest, squares - oldest * oldest
            evicted += 1
        if len(tail) == _CHUNK:
            chunks, tail = (*chunks, tail), ()
        if evicted == _CHUNK:
            chunks, evicted = chunks[1:], 0
        return Window(self.size, count, total, squares, chunks, tail, evicted)

    def samples(self) -> tuple[int, ...]:
        """Return the samples, oldest first."""
        held = (*(s for chunk in self.chunks for s in chunk), *self.tail)
        return held[self.evicted :]

    @property
    def mean(self) -> float:
        """Arithmetic mean; ZeroDivisionError if the window is empty."""
        return self.total / self.count

    @property
    def variance(self) -> float:
        """Variance of the population, never negative; ZeroDivisionError if empty."""
        n = self.count
        return (n * self.squares - self.total * self.total) / (n * n)
