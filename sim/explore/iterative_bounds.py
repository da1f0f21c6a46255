"""Repeats model checking while allowing more timeouts per node: 0, 1, 2, then unlimited.

With unlimited timeouts, most state spaces are infinite and the search never reaches the end of an
execution. Raising the bound gradually first finds the bugs that need few timeouts, which are easier
to understand.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from splitbrain._runtime.text import pluralize
from splitbrain.sim.check.result import Violated
from splitbrain.sim.explore.explorer import explore
from splitbrain.sim.explore.model import Model
from splitbrain.sim.explore.result import CompletedBound, Exploration

ROUNDS = (0, 1, 2, None)


def explore_with_growing_bounds(
    model: Model,
    *,
    time_s: float,
    on_completed: Callable[[CompletedBound], None] | None = None,
    **options: Any,
) -> Exploration:
    """Model-check repeatedly, allowing more timeouts per node in each round.

    Stops when a violation is found, when a round finishes without ever reaching its timeout bound,
    or when the time limit expires. The time limit is divided equally among the rounds. ``options``
    are passed to `explore`, and the result's notes summarize the earlier rounds. Since the next
    round may take minutes, ``on_completed`` receives each exhaustive round as soon as it ends.
    """
    notes: list[str] = []
    completed = None
    # Only safety violations are final: more timeouts may satisfy reachability or liveness.
    safety = [p.name for p in model.properties if p.kind in ("always", "each", "step")]
    for rounds_done, timeouts in enumerate(ROUNDS):
        share_s = round(time_s / (len(ROUNDS) - rounds_done), 1)
        found = explore(model.but(timeouts=timeouts), time_s=share_s, **options)
        time_s -= found.time_s
        # A round is conclusive if it saw every state, and its bound held no timer back.
        is_conclusive = found.exhausted and (timeouts is None or not found.timers_left)
        is_violated = any(isinstance(found.results.get(name), Violated) for name in safety)
        if is_conclusive or found.interrupted or is_violated or timeouts is None:
            break
        if found.exhausted:
            completed = CompletedBound(timeouts, found.unique, found.verdict.verdict)
            if on_completed is not None:
                on_completed(completed)
        coverage = "every state" if found.exhausted else f"incomplete: {found.why_not_exhausted}"
        notes.append(f"with timeouts {timeouts}: {pluralize(found.unique, 'state')}, {coverage}")
    bounds = dict(found.bounds)
    if is_conclusive:
        bounds.pop("timeouts", None)
    return replace(
        found,
        bounds=bounds,
        notes=(*found.notes, *notes),
        completed=None if is_conclusive or is_violated else completed,
    )
