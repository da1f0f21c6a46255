"""Counts the runs of a campaign, a sweep or a test that have each kind of caveat.

A *caveat* is a note that says what a run did not check. Suppose that 3 of 100 seeds hold only
because no service was demanded of them. The campaign holds too, and must not hide that::

    in 3 of 100 runs (first seed 5), service was not checked, because nodes join or leave

There is one line per kind, however the texts differ from seed to seed. Every pytest session imports
this module, so it does not import the simulator.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

from splitbrain._runtime.text import pluralize

Row = Mapping[str, Any]


class _KeyedKind(NamedTuple):
    """A kind of caveat that a row has under a ``key`` of its own, and that has its own ``note``."""

    key: str
    note: str


_KEYED_KINDS = {
    "snapshot-assumed": _KeyedKind(
        "compacted",
        "a log lost its first entries in {runs}{first}; raft-logs takes that for a snapshot, so if "
        "the program takes none, look for lost entries",
    ),
    "stuck-follower": _KeyedKind("stuck_follower", "a follower ends stuck in {runs}; {example}"),
    "unfair-bound": _KeyedKind(
        "unfair_bound",
        "a missed time bound was not counted as a violation in {runs}; {example}. To check it, "
        "give a bound of your own with `--set checks.CHECK.bound=DURATION`",
    ),
}
_SNAPSHOT_ASSUMED = "a log lost its first entries, which raft-logs takes for a snapshot"


def _texts_by_kind(row: Row) -> dict[str, str]:
    """Return the first caveat of each kind in a run's row."""
    texts: dict[str, str] = {}
    for caveat in row.get("caveats", ()):
        texts.setdefault(caveat["kind"], caveat["text"])
    for kind, keyed in _KEYED_KINDS.items():
        if value := row.get(keyed.key):
            texts[kind] = _SNAPSHOT_ASSUMED if value is True else value  # only that one is a flag
    return texts


@dataclass(slots=True)
class _Count:
    """The runs with one kind of caveat: the first one's row and text, and their number."""

    first: Row
    text: str
    runs: int = 0
    has_other_texts: bool = False

    @property
    def first_run(self) -> str:
        """The seed and the settings that repeat the first run; "" for an example of Hypothesis."""
        if "seed" not in self.first:
            return ""
        settings = (f", {path}={value}" for path, value in self.first.get("settings", {}).items())
        return f"seed {self.first['seed']}{''.join(settings)}"


class CaveatCounts:
    """Totals over the rows of many runs, which must be added in a reproducible order."""

    def __init__(self, rows: Iterable[Row] = ()) -> None:
        self._n_runs = 0
        self._counts: dict[str, _Count] = {}
        for row in rows:
            self.add(row)

    def add(self, row: Row) -> None:
        """Add a run, even if it has no caveat."""
        self._n_runs += 1
        for kind, text in _texts_by_kind(row).items():
            count = self._counts.setdefault(kind, _Count(row, text))
            count.runs += 1
            count.has_other_texts |= text != count.text

    def to_json(self) -> list[dict[str, Any]]:
        """Return each kind's number of runs, and the text, seed and any settings of the first."""
        entries = []
        for kind, count in self._counts.items():
            first = {key: count.first[key] for key in ("seed", "settings") if key in count.first}
            entries.append({"kind": kind, "count": count.runs, "text": count.text, **first})
        return entries

    def notes(self) -> list[str]:
        """Return one note for each kind."""
        return [self._note(kind, count) for kind, count in self._counts.items()]

    def _note(self, kind: str, count: _Count) -> str:
        first_run = count.first_run
        first = f" (first {first_run})" if first_run else ""
        if kind in _KEYED_KINDS:
            example = f"in {first_run or 'one'}, {count.text}"
            runs = pluralize(count.runs, "run")
            return _KEYED_KINDS[kind].note.format(runs=runs, first=first, example=example)
        share = f"{count.runs:,} of {pluralize(self._n_runs, 'run')}"
        if count.has_other_texts:
            like = f"that of {first_run}" if first_run else "this"
            return f"{share} have a note like {like}: {count.text}"
        return f"in {share}{first}, {count.text}"
