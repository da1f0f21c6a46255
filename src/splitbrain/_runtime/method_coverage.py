"""Names the methods that a user added to a bundled protocol, and that none of several runs called.

The pytest plugin imports this module, so it does not import the simulator.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from splitbrain._runtime.text import join_first

_MAX_LISTED = 3


class MethodCoverage:
    """Which of the user's methods some run has called.

    Under ``methods``, a run's row maps each of them to None if it ran. Otherwise the value says why
    it cannot run, or is empty if the run merely did not reach it.
    """

    def __init__(self, rows: Iterable[Mapping[str, Any]] = ()) -> None:
        self._causes: dict[str, str | None] = {}
        for row in rows:
            self.add(row)

    def add(self, row: Mapping[str, Any]) -> None:
        """Add a run."""
        for method, cause in row.get("methods", {}).items():
            if cause is None or method not in self._causes:
                self._causes[method] = cause

    def notes(self, *, has_failed: bool) -> list[str]:
        """Describe the methods that never ran.

        After a failure, only those that cannot run are named. The others matter only to a pass, and
        a run that raised or hung has no row to say that it called them.
        """
        notes = [f"{name} never ran: {cause}" for name, cause in self._causes.items() if cause]
        unreached = [name for name, cause in self._causes.items() if cause == ""]
        if unreached and not has_failed:
            pronoun = "it" if len(unreached) == 1 else "them"
            names = join_first(unreached, _MAX_LISTED)
            notes.append(f"{names} never ran, so the verdict says nothing about {pronoun}")
        return notes
