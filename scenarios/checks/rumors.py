"""The ``delivered-to-all`` check of gossip protocols."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from splitbrain.protocols.contract import field_of, kind_of
from splitbrain.scenarios.checks.checker_inputs import (
    correct_nodes,
    down_times,
    rumor_arrivals,
    stable_from,
)
from splitbrain.scenarios.checks.definition import Parameters
from splitbrain.sim.check import gossip
from splitbrain.sim.check.evidence import Evidence, to_trace_form
from splitbrain.sim.check.result import Result, Violated

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult


def check_delivery(run: RunResult, p: Parameters) -> Result | dict[str, Result]:
    """Check that each rumor reaches every correct node in time."""
    downs = down_times(run)
    stable_us = stable_from(run)
    results: dict[str, Result] = {}
    for rumor, informed in rumor_arrivals(run).items():
        published_us = min(at_us for at_us, _ in informed)
        result = gossip.check_eventual_delivery(
            informed,
            correct_nodes(run),
            start_us=min(max(published_us, stable_us), run.end_us),
            bound_us=p["bound_us"],
            end_us=run.end_us,
            downs=downs,
        )
        if isinstance(result, Violated):
            result = _with_publication(result, run, rumor)
        results[rumor] = result
    if not results:
        why = "no rumor was published, so there is no delivery to check"
        return Evidence().lacks(gossip.DELIVERY, why)
    if len(results) > 1:
        return results
    (only_result,) = results.values()
    return only_result


def _with_publication(violation: Violated, run: RunResult, rumor: str) -> Violated:
    """Point a counterexample to the rumor's value, and to the event in which it first appeared."""
    observation, event = next(
        (seen, event)
        for _, _, seen, event in run.settled
        if kind_of(seen) == "Learned" and str(field_of(seen, "rumor")) == rumor
    )
    values = (to_trace_form(field_of(observation, "rumor")),)
    events = (event,) if event >= 0 else ()
    counterexample = replace(violation.counterexample, event_ids=events, values=values)
    return replace(violation, counterexample=counterexample)
