"""Names the methods and lines that a user added to a bundled protocol, and that no run reached.

The pytest plugin imports this module, so it does not import the simulator.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping
from copy import deepcopy
from typing import Any, TypedDict

from splitbrain._runtime.text import join_first, join_with_and

_MAX_LISTED = 3
_MAX_RANGES = 12


class UnreachedLines(TypedDict):
    """The lines of a method that one run did not reach."""

    file: str
    lines: list[int]


class MethodCoverage:
    """Which of the user's methods, and which of their lines, some run has reached.

    Under ``methods``, a run's row maps each of them to None if it ran. Otherwise the value says why
    it cannot run, or is empty if the run merely did not reach it.

    Under ``unreached_lines``, a row maps a method that ran to its `UnreachedLines`. Without such an
    entry, any line of the method may have run: the row may be older than that field, or the source
    may have been unavailable. A generator can have an entry, but is not among the ``methods``.
    """

    def __init__(self, rows: Iterable[Mapping[str, Any]] = ()) -> None:
        self._causes: dict[str, str | None] = {}
        self._runs = 0
        self._calls: Counter[str] = Counter()  # how many runs called each method
        self._entries: Counter[str] = Counter()  # and how many listed lines of it
        self._unreached: dict[str, UnreachedLines] = {}  # the lines that all of those listed
        for row in rows:
            self.add(row)

    def add(self, row: Mapping[str, Any]) -> None:
        """Add a run."""
        self._runs += 1
        for method, cause in row.get("methods", {}).items():
            self._calls[method] += 1 if cause is None else 0  # a method that never ran needs its 0
            if cause is None or method not in self._causes:
                self._causes[method] = cause
        for method, entry in row.get("unreached_lines", {}).items():
            self._entries[method] += 1
            earlier = self._unreached.get(method, entry)
            common = sorted({*earlier["lines"]} & {*entry["lines"]})
            self._unreached[method] = UnreachedLines(file=entry["file"], lines=common)

    def notes(self, *, has_failed: bool) -> list[str]:
        """Describe the methods and lines that never ran.

        After a failure, only methods that cannot run are named. The rest matters only to a pass,
        and a run that raised or hung has no row to say what it reached.
        """
        notes = [f"{name} never ran: {cause}" for name, cause in self._causes.items() if cause]
        unreached = [name for name, cause in self._causes.items() if cause == ""]
        if unreached and not has_failed:
            pronoun = "it" if len(unreached) == 1 else "them"
            names = join_first(unreached, _MAX_LISTED)
            notes.append(f"{names} never ran, so the verdict says nothing about {pronoun}")
        if not has_failed:
            notes += (_describe_lines(file, lines) for file, lines in self._lines_by_file().items())
        return notes

    @property
    def has_gaps(self) -> bool:
        """Whether some method or line that could run never did."""
        return "" in self._causes.values() or bool(self._lines_by_file())

    def first_gain(self, row: Mapping[str, Any]) -> str:
        """Name a method or a line that a further run reaches and no other did, or return ""."""
        more = deepcopy(self)
        more.add(row)
        for method, cause in self._causes.items():
            if cause == "" and more._causes[method] is None:
                return method
        remaining = more._lines_by_file()
        for file, lines in self._lines_by_file().items():
            if gained := lines - remaining[file]:
                return f"line {min(gained)} of {file}"
        return ""

    def _lines_by_file(self) -> dict[str, set[int]]:
        """Return the lines that every run which may have reached them lists as unreached."""
        by_file: dict[str, set[int]] = defaultdict(set)
        for method, entry in self._unreached.items():
            possible_runs = self._calls.get(method, self._runs)
            if entry["lines"] and self._entries[method] >= possible_runs:
                by_file[entry["file"]].update(entry["lines"])
        return by_file


def _describe_lines(file: str, lines: set[int]) -> str:
    firsts = [line for line in sorted(lines) if line - 1 not in lines]
    lasts = [line for line in sorted(lines) if line + 1 not in lines]
    ranges = [
        str(first) if first == last else f"{first}-{last}"
        for first, last in zip(firsts, lasts, strict=True)
    ]
    if len(ranges) > _MAX_RANGES:
        ranges[_MAX_RANGES - 1 :] = [f"{len(ranges) - _MAX_RANGES + 1} more places"]
    noun, pronoun = ("line", "it") if len(lines) == 1 else ("lines", "them")
    place = f"{noun} {join_with_and(ranges)} of {file}"
    return f"{place} never ran, so the verdict says nothing about {pronoun}"
