"""Names the user's methods and lines that no run reached, and says if that rules out a pass.

The pytest plugin imports this module, so it does not import the simulator.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping
from copy import deepcopy
from typing import Any, TypedDict

from splitbrain._runtime.text import join_first, join_with_and, join_with_or

SEEDS_FOR_HANDLERS = 100
"""After so many seeds, a handler must have run. 28 correct classes needed at most 18."""
_MAX_LISTED = 12
_OPT_OUT = "`# splitbrain: ignore`"


class UnreachedLines(TypedDict):
    """The lines of a method that one run did not reach."""

    file: str
    lines: list[int]


class RequiredCode(TypedDict):
    """What one run has left for the other seeds of its campaign to reach.

    Attributes:
        handlers: The handlers among the ``methods`` that did not run.
        callers: The callers that never returned, each with the file and line of its assertions.
        has_changed: For each class with state fields, whether one changed or none needs to.
    """

    handlers: list[str]
    callers: dict[str, list[list[Any]]]
    has_changed: dict[str, bool]


def with_further_reach(
    row: Mapping[str, Any],
    outcomes: Mapping[str, str | None],
    unreached: Mapping[str, UnreachedLines],
) -> dict[str, Any]:
    """Return a row in which the methods and lines of a further search count as reached too."""
    methods = dict(row.get("methods", {}))
    lines = dict(row.get("unreached_lines", {}))
    for method, cause in outcomes.items():
        if cause is None and methods.get(method) is not None:
            methods[method] = None
            if method in unreached:
                lines[method] = unreached[method]
    for method, entry in [*lines.items()]:
        if outcomes.get(method) is not None or (method in methods and method not in outcomes):
            continue  # the search did not call it, or had no such class
        further = unreached[method]["lines"] if method in unreached else []
        if common := [line for line in entry["lines"] if line in further]:
            lines[method] = UnreachedLines(file=entry["file"], lines=common)
        else:
            del lines[method]
    merged = {**row, "methods": methods, "unreached_lines": lines}
    empty = [key for key in ("methods", "unreached_lines") if not merged[key]]
    return {key: value for key, value in merged.items() if key not in empty}


class MethodCoverage:
    """Which of the user's methods, and which of their lines, some run has reached.

    Under ``methods``, a run's row maps each of them to None if it ran. Otherwise the value says why
    it cannot run, or is empty if the run merely did not reach it.

    Under ``unreached_lines``, a row maps a method that ran to its `UnreachedLines`. Without such an
    entry, any line of the method may have run: the row may be older than that field, or the source
    may have been unavailable. A generator can have an entry, but is not among the ``methods``.

    Only rows with `RequiredCode` under ``required_code`` can cause a `problem`.
    """

    def __init__(self, rows: Iterable[Mapping[str, Any]] = ()) -> None:
        self._causes: dict[str, str | None] = {}
        self._runs = 0
        self._calls: Counter[str] = Counter()  # how many runs called each method
        self._entries: Counter[str] = Counter()  # and how many listed lines of it
        self._unreached: dict[str, UnreachedLines] = {}  # the lines that all of those listed
        self._demanding_runs = 0  # those with `RequiredCode`
        self._handlers: set[str] = set()
        self._unfinished_callers: dict[str, list[list[Any]]] = {}  # in all of those runs
        self._has_changed: dict[str, bool] = {}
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
        if "required_code" in row:
            self._add_required(row["required_code"])

    def _add_required(self, required: RequiredCode) -> None:
        earlier = self._unfinished_callers if self._demanding_runs else required["callers"]
        self._unfinished_callers = {
            caller: places for caller, places in earlier.items() if caller in required["callers"]
        }
        self._demanding_runs += 1
        self._handlers.update(required["handlers"])
        for cls, has_changed in required["has_changed"].items():
            self._has_changed[cls] = self._has_changed.get(cls, False) or has_changed

    @property
    def problem(self) -> str:
        """Why the code that never ran makes the runs inconclusive; empty if it does not."""
        return self._handler_problem() or self._caller_problem() or self._state_problem()

    def _overdue_handlers(self) -> list[str]:
        if self._demanding_runs < SEEDS_FOR_HANDLERS:
            return []
        return [name for name in self._idle_methods() if name in self._handlers]

    def _handler_problem(self) -> str:
        if not (idle := self._overdue_handlers()):
            return ""
        noun = "handler" if len(idle) == 1 else "handlers"
        return (
            f"the {noun} {join_first(idle, _MAX_LISTED)} ran in none of {self._runs:,} seeds. Look "
            "for a timer that is never set or a message that is never sent, or run more seeds. If "
            f"the assumptions or the parameters rule an event out, put {_OPT_OUT} on the `def` line"
        )

    def _caller_problem(self) -> str:
        unreached = self._lines_by_file()
        for caller, places in self._unfinished_callers.items():
            for file, line in places:
                if line in unreached[file]:
                    return (
                        f"the caller {caller} came to its end in no seed, and its assertion in "
                        f"line {line} of {file} never ran. Let it make fewer calls or retry those "
                        f"that fail, or run more seeds. If that is intended, put {_OPT_OUT} on "
                        "that line"
                    )
        return ""

    def _state_problem(self) -> str:
        unchanged = [cls for cls, has_changed in self._has_changed.items() if not has_changed]
        if not unchanged:
            return ""
        return (
            f"no state field of {join_with_or(unchanged)} changed in any seed, so only the initial "
            "state was tested. If a change needs a certain call, write a caller that makes it. If "
            f"none is meant to happen, put {_OPT_OUT} on the `class` line"
        )

    def _idle_methods(self) -> list[str]:
        """Return the methods that never ran, although some run might call them."""
        return [name for name, cause in self._causes.items() if cause == ""]

    def to_json(self) -> dict[str, Any]:
        """Return all methods and lines that never ran, of which the `notes` name the first."""
        methods = [name for name, cause in self._causes.items() if cause is not None]
        lines = {file: sorted(numbers) for file, numbers in self._lines_by_file().items()}
        return {"methods": methods, "lines": lines} if methods or lines else {}

    def notes(self, *, has_failed: bool, is_problem_shown: bool = False) -> list[str]:
        """Describe the methods and lines that never ran.

        After a failure, only methods that cannot run are named. The rest matters only to a pass,
        and a run that raised or hung has no row to say what it reached. With
        ``is_problem_shown``, the handlers that the `problem` names are left out.
        """
        notes = [f"{name} never ran: {cause}" for name, cause in self._causes.items() if cause]
        shown = self._overdue_handlers() if is_problem_shown else []
        unreached = [name for name in self._idle_methods() if name not in shown]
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
    if len(ranges) > _MAX_LISTED:
        ranges[_MAX_LISTED - 1 :] = [f"{len(ranges) - _MAX_LISTED + 1} more places"]
    noun, pronoun = ("line", "it") if len(lines) == 1 else ("lines", "them")
    place = f"{noun} {join_with_and(ranges)} of {file}"
    return f"{place} never ran, so the verdict says nothing about {pronoun}"
