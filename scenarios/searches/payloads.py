"""Finds the arguments by which a class's properties tell its calls apart.

Suppose that a class handles ``Say(line: str)`` and promises that no line is delivered twice, and
that another handles ``Book(seat: str)`` and promises that no seat is sold twice. The first needs a
new line in every call, whereas the second is tested only by calls that want the same seat. The
annotations are alike, so a pilot repeats each argument, with one call at a time and no fault. If
that alone breaks a property, and the class refuses no repetition, the argument is drawn as a
payload. That may hide a bug, so no run passes until the user declares which it is.
"""

from __future__ import annotations

from collections.abc import Collection

from splitbrain.scenarios.reading.draw_syntax import DRAWN_CALLS
from splitbrain.scenarios.reading.scenario import read_scenario
from splitbrain.scenarios.reading.setting_paths import Raw
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.runs.undeclared_payloads import written_values
from splitbrain.scenarios.searches.pilots import run_once
from splitbrain.scenarios.traffic.drawn_calls import (
    SCALES_PER_SEARCH,
    possible_payloads,
    repeating_calls,
)
from splitbrain.sim.units import format_duration


def find_payloads(raw: Raw, scale_us: int) -> tuple[str, ...]:
    """Return the payloads of the general search ``raw``, besides those that are known anyway."""
    if DRAWN_CALLS not in (raw.get("draw") or {}):
        return ()
    kinds = read_scenario({**raw, "draw": None}).kinds

    def pilot(repeated: Collection[str]) -> RunResult:
        calls = repeating_calls(kinds, scale_us, repeated)
        duration = format_duration((len(calls) + SCALES_PER_SEARCH) * scale_us)
        changes = {"workload": calls, "duration": duration, "faults": [], "episodes": None}
        return run_once({**raw, **changes})

    written = written_values(raw)
    candidates = [path for path in possible_payloads(kinds) if path not in written]
    if not candidates or not _has_failed(pilot(candidates)):
        return ()
    distinct = pilot(())
    if _has_failed(distinct):
        return ()
    keys: list[str] = []
    for path in candidates:
        run = pilot([*keys, path])
        # A class that refuses some repetitions expects them, so it must handle the others too.
        if not _has_failed(run) or _count_refusals(run) > _count_refusals(distinct):
            keys.append(path)
    return tuple(path for path in candidates if path not in keys)


def _has_failed(run: RunResult) -> bool:
    return run.verdict.verdict == "violated"


def _count_refusals(run: RunResult) -> int:
    return sum(call.outcome is not None and call.outcome.kind == "fail" for call in run.history)
