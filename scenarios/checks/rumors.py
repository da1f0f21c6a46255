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
    downs, stable_us = down_times(run), stable_from(run)
    results: dict[str, Result] = {
        rumor: gossip.check_eventual_delivery(
            informed,
            correct_nodes(run),
            start_us=min(max(min(at for at, _ in informed), stable_us), run.end_us),
            bound_us=p["bound_us"],
            end_us=run.end_us,
            downs=downs,
        )
        for rumor, informed in rumor_arrivals(run).items()
    }
    for rumor, found in results.items():
        if isinstance(found, Violated):
            *_, seen, event = next(
                one
                for one in run.settled
                if kind_of(one[2]) == "Learned" and str(field_of(one[2], "rumor")) == rumor
            )
            values = (to_trace_form(field_of(seen, "rumor")),)
            events = (event,) if event >= 0 else ()
            shown = replace(found.counterexample, event_ids=events, values=values)
            results[rumor] = replace(found, counterexample=shown)
    if not results:
        why = "no rumor was published, so there is no delivery to check"
        return Evidence().lacks(gossip.DELIVERY, why)
    return results if len(results) > 1 else results.popitem()[1]
