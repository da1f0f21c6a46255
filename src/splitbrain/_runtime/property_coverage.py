"""Combines what several runs showed about the users' properties.

A comparison or a test is reported only if no run satisfied its probe. The pytest plugin imports
this module, so it does not import the simulator.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from splitbrain._runtime.text import pluralize

_HOW_TO_SILENCE = "if that is intended, add `# splitbrain: ignore` to the line"


class PropertyCoverage:
    """The probes' findings over several runs. Each run's row has them under ``properties``."""

    def __init__(self, rows: Iterable[Mapping[str, Any]] = ()) -> None:
        self._satisfied: set[str] = set()
        self._unrelated: dict[str, str] = {}
        self._unreached: dict[str, str] = {}
        self._cannot_fail: dict[tuple[str, ...], str] = {}
        for row in rows:
            self.add(row)

    def add(self, row: Mapping[str, Any]) -> None:
        """Add a run."""
        for check, found in row.get("properties", {}).items():
            self._satisfied.update(found.get("satisfied", ()))
            for site, text in found.get("unrelated", {}).items():
                self._unrelated.setdefault(site, text)
            self._unreached |= found.get("unreached", {})
            if sites := found.get("cannot_fail"):
                self._cannot_fail.setdefault(tuple(sites), check)

    def _problems(self) -> dict[str, str]:
        """Map the first impossible comparison of each property that cannot fail to a message."""
        return {
            sites[0]: f"{check} cannot fail: {self._unrelated[sites[0]]}"
            for sites, check in self._cannot_fail.items()
            if self._satisfied.isdisjoint(sites)
        }

    @property
    def problem(self) -> str:
        """Which property cannot fail, and why; empty if none is known to."""
        return next(iter(self._problems().values()), "")

    def mismatches(self) -> list[str]:
        """Describe each comparison whose operands could never have been equal."""
        problems = self._problems()
        return [
            problems.get(site, f"{text}; {_HOW_TO_SILENCE}")
            for site, text in self._unrelated.items()
            if site not in self._satisfied
        ]

    def notes(self, *, have_passed: bool) -> list[str]:
        """Return the `mismatches` and, after a pass, a line on the tests that never ran.

        A violation ends its check, and so may be why a test was not evaluated.
        """
        tests = [text for site, text in self._unreached.items() if site not in self._satisfied]
        if not (tests and have_passed):
            return self.mismatches()
        more = f" (and {pluralize(len(tests) - 1, 'more test')})" if tests[1:] else ""
        line = f"{tests[0]} was never evaluated{more}, so the property may be unable to fail"
        return [*self.mismatches(), line]
