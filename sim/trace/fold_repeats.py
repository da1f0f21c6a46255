"""Collapses repeating patterns, such as a periodic timer, in a causal chain of events."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from splitbrain.sim.trace.validate import Event
from splitbrain.sim.units import format_duration

_MAX_PATTERN_LENGTH = 4
"""Maximum number of events in a repeating pattern."""
_MIN_REPETITIONS = 3
"""Minimum number of repetitions for a pattern to be collapsed."""


class Repetition(NamedTuple):
    """A placeholder for ``times`` omitted repetitions of a pattern of events in a causal chain.

    ``last`` is the oldest omitted event.
    """

    times: int
    events: int
    last: Event

    def __str__(self) -> str:
        what = (
            "the same" if self.events == self.times else f"these {self.events // self.times} events"
        )
        back = f"#{self.last['id']} at {format_duration(self.last['t'])}"
        return f"{what} {self.times:,} times before, back to {back}"


def collapse_chain_repeats(chain: Sequence[Event]) -> Iterator[Event | Repetition]:
    """Yield a causal chain, keeping only the most recent occurrence of each repeating pattern."""
    keys = [_pattern_key(event) for event in chain]
    index = 0
    while index < len(chain):
        length, times = _find_repeating_pattern(keys, index)
        yield from chain[index : index + length]
        index += length
        if times:
            index += length * times
            yield Repetition(times, length * times, chain[index - 1])


def _find_repeating_pattern(keys: Sequence[object], start: int) -> tuple[int, int]:
    """Detect a repeating sequence of events that begins at index ``start`` of a causal chain.

    Return the sequence's length and number of repetitions, or (1, 0) if nothing repeats.
    """
    best_length = 1
    best_times = 0
    for length in range(1, _MAX_PATTERN_LENGTH + 1):
        pattern = keys[start : start + length]
        times = 0
        at = start + length
        while len(pattern) == length and keys[at : at + length] == pattern:
            times += 1
            at += length
        if times >= _MIN_REPETITIONS and length * times > best_length * best_times:
            best_length, best_times = length, times
    return best_length, best_times


def _pattern_key(event: Event) -> tuple[object, ...]:
    """Return the key for matching repeated events: kind, node, sender and value type."""
    value = event.get("value")
    kind = value.get("$") if isinstance(value, dict) else None
    return event["kind"], event["node"], event.get("src"), kind
