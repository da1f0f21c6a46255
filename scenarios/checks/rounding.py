"""Rounds times to figures that a user would write in a scenario."""

from __future__ import annotations


def round_up(time_us: int, digits: int) -> int:
    """Return the next later time that has only this many significant digits."""
    unit: int = 10 ** max(0, len(str(time_us)) - digits)
    return (time_us // unit + 1) * unit


def two_digits(time_us: int) -> int:
    """Round to two significant digits."""
    return round(time_us, 2 - len(str(time_us)))
