"""The facts of a run that is in memory."""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.scenarios.checks.consensus.leadership import ROLE_MONITOR
from splitbrain.sim.check.run_facts import RunFacts
from splitbrain.sim.check.stream import StreamOrder

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult


def facts_of(run: RunResult) -> RunFacts:
    """Return a run's facts, which its metrics and all front ends share."""
    # A run may be continued, and a copy of it shares `known` but may have other observations.
    progress = run.end_us, len(run.observations), len(run.cluster.lifecycle), run.unstored
    observations, known_progress, known = run.known.get(RunFacts, (None, None, None))
    is_current = observations is run.observations and known_progress == progress
    if is_current and isinstance(known, RunFacts):
        return known
    monitor = run.attached.get(ROLE_MONITOR)
    facts = RunFacts(
        run.cluster.get_or_create_shared_state(StreamOrder).merge(run.observations),
        run.end_us,
        unstored=run.unstored,
        byzantine=run.cluster.byzantine,
        needs_began="decisions" not in run.scenario.kinds.watched,
        role_events=() if monitor is None else tuple(monitor.events),
    )
    run.known[RunFacts] = run.observations, progress, facts
    return facts
