"""Formats the tallies of the searches. With two sides, the base comes first."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from math import inf
from statistics import geometric_mean, median

from benchmarks.first_violation.sides import Tally

NAME_WIDTH, CELL_WIDTH = 36, 34
_SOON = 100  # a bug that the base finds within so many seeds must be found within twice as many


def line(name: str, cells: Sequence[str], remark: str = "") -> str:
    """Align a row of a table."""
    aligned = "".join(cell.ljust(CELL_WIDTH) for cell in cells)
    return f"{name.ljust(NAME_WIDTH)}{aligned}{remark}".rstrip()


def bug_line(name: str, tallies: Sequence[Tally]) -> str:
    """Show each side's first failing seed, and the CPU time up to and including it."""
    refusals = "; ".join(tally.refusal for tally in tallies if tally.refusal)
    return line(name, [_describe_search(tally) for tally in tallies], refusals)


def _describe_search(tally: Tally) -> str:
    if tally.refusal:
        return "cannot run"
    if not tally.failure:
        return f"{tally.cpu_s:6.2f} s, none in {tally.seeds} seeds"
    raises = " (raises)" if tally.failure == "error" else ""
    return f"{tally.cpu_s:6.2f} s, seed {tally.seeds}{raises}"


def passing_line(name: str, tallies: Sequence[Tally]) -> str:
    """Show the mean CPU time of a seed of a correct protocol."""
    if any(tally.failure or tally.refusal for tally in tallies):
        return bug_line(name, tallies)
    costs_s = [tally.cpu_s / tally.seeds for tally in tallies]
    ratio = f"{costs_s[0] / costs_s[1]:.2f} times as fast" if len(costs_s) == 2 else ""
    return line(name, [f"{cost_s:6.3f} s per seed" for cost_s in costs_s], ratio)


def lost_bugs(results: Mapping[str, Sequence[Tally]]) -> list[str]:
    """Name the bugs that the base finds soon, and the other side late or not within its limits."""

    def is_found(tally: Tally, seeds: int) -> bool:
        return bool(tally.failure) and tally.seeds <= seeds

    return [
        name
        for name, (base, new) in results.items()
        if is_found(base, _SOON) and not is_found(new, 2 * _SOON)
    ]


def summary(results: Mapping[str, Sequence[Tally]]) -> Iterator[str]:
    """Sum up the bugs that every side can run. One that is missed counts as infinitely late."""
    rows = [row for row in results.values() if not any(tally.refusal for tally in row)]
    sides = list(zip(*rows, strict=True))
    if sides:
        found = [sum(bool(tally.failure) for tally in side) for side in sides]
        yield line("found", [f"{count} of {len(rows)}" for count in found])
        medians_s = [median(one.cpu_s if one.failure else inf for one in side) for side in sides]
        yield line("median time to the first violation", [f"{s:6.2f} s" for s in medians_s])
    if not any(len(row) == 2 for row in results.values()):
        return
    if ratios := [base.cpu_s / new.cpu_s for base, new in rows if base.failure and new.failure]:
        speed_up = f"{geometric_mean(ratios):.2f} times as fast"
        yield f"Where both find the bug: {speed_up} (geometric mean of {len(ratios)})"
    lost = ", ".join(lost_bugs(results)) or "none"
    yield f"Found within {_SOON} seeds by the base, but now not within {2 * _SOON}: {lost}"
