"""Run continuations (random reruns that branch off a failing run) and cache their outcomes.

The search is deterministic, so repeating it with the cache quickly resumes where it stopped.
Entries for a different run or different code are ignored.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from hashlib import blake2b
from pathlib import Path
from time import monotonic
from typing import Any

from splitbrain._runtime.watchdog import TimeUp, call_with_timeout
from splitbrain.scenarios.runs.code_digest import code_digest, modules_named
from splitbrain.search.cache_file import append_row, check_cache_file, recover_rows
from splitbrain.search.root_cause.branched_runs import FailingRun
from splitbrain.sim.campaign.result_store import try_decode_row
from splitbrain.sim.faults.nemesis_spec import NemesisSpec
from splitbrain.sim.faults.plan import serialize_plan

ANSWERS = "answers.jsonl"
ContinuationKey = tuple[bool, int, str]
"""Identifies a continuation: (whether faults are resampled, branch point, RNG name)."""


class BudgetExhausted(Exception):
    """Raised when the run or time budget is exhausted. The results so far remain valid."""


class OutcomeCache:
    """Executes random reruns that branch off one failing run, and caches whether each fails.

    ``runs`` and ``seconds`` limit the number of reruns and the time (None for no limit). ``file``
    persists the cache. ``heard`` is a progress callback, called after each uncached rerun.
    """

    def __init__(
        self,
        run: FailingRun,
        *,
        runs: int | None = None,
        seconds: float | None = None,
        file: Path | None = None,
        heard: Callable[[], None] = lambda: None,
    ) -> None:
        self.run, self.heard = run, heard
        self._asked: dict[ContinuationKey, None] = {}
        self._runs, self._file = runs, file
        self._deadline = None if seconds is None else monotonic() + seconds
        self._run_key = _identity(run)
        self._outcomes = {} if file is None else _read(file, self._run_key)

    @property
    def asked(self) -> int:
        """The number of distinct reruns requested so far, including those found in the cache."""
        return len(self._asked)

    def fails(self, question: ContinuationKey) -> bool:
        """Return whether a random rerun fails, using the cached outcome if there is one.

        Raises `BudgetExhausted` if the limit on reruns or time has been reached.
        """
        if question not in self._asked:
            if self._runs is not None and self.asked >= self._runs:
                raise BudgetExhausted("1 run" if self._runs == 1 else f"{self._runs} runs")
            self._asked[question] = None
        if question not in self._outcomes:
            self._outcomes[question] = self._run(question)
            if self._file is not None:
                row = {"run": self._run_key, "asked": question, "fails": self._outcomes[question]}
                append_row(self._file, row)
            self.heard()
        return self._outcomes[question]

    def _run(self, question: ContinuationKey) -> bool:
        faults, moment, name = question
        if self._deadline is None:
            return self.run.branch(moment, name, faults=faults)
        left = self._deadline - monotonic()
        if left <= 0:
            raise BudgetExhausted("the time")
        try:
            return call_with_timeout(left, lambda: self.run.branch(moment, name, faults=faults))
        except TimeUp:
            raise BudgetExhausted("the time") from None


def _identity(run: FailingRun) -> str:
    """Compute a cache key that identifies the run and the code that produces it."""
    raw, nemesis = run.scenario.raw, run.scenario.nemesis
    settings = nemesis.to_value() if isinstance(nemesis, NemesisSpec) else nemesis
    drawn = [serialize_plan(run.scenario.faults), settings]
    code = code_digest(*modules_named(raw))
    about = [dict(raw), run.seed, serialize_plan(run.plan), drawn, run.kind, run.end_us, code]
    return blake2b(json.dumps(about, sort_keys=True).encode(), digest_size=16).hexdigest()


def save_decision(file: Path, data: Mapping[str, Any]) -> None:
    """Append an analysis result, as returned by `Decision.to_json`, to the cache file."""
    append_row(file, {"run": "", "decided": dict(data)})


def load_decision(file: Path) -> dict[str, Any] | None:
    """Return the latest analysis result in the cache file, or None if there is none."""
    try:
        lines = file.read_bytes().splitlines(keepends=True)
    except OSError:
        return None
    rows = (try_decode_row(line) or {} for line in reversed(lines))
    found = (row["decided"] for row in rows if isinstance(row.get("decided"), dict))
    return next(found, None)


def check_outcome_cache(file: Path) -> None:
    """Raise FieldError if ``file`` exists and is not an outcome cache."""
    check_cache_file(file, "run", "root-cause analysis")


def _read(file: Path, about: str) -> dict[ContinuationKey, bool]:
    """Load the cached outcomes of one run, skipping truncated or corrupt lines."""
    rows = [row for row in recover_rows(file) if row.get("run") == about]
    return {tuple(row["asked"]): row["fails"] for row in rows if type(row.get("fails")) is bool}
