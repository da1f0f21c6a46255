"""Warns of a scenario that did not run as its author probably meant it to.

These warnings are lines of a run's or a campaign's report and JSON. They are not Python warnings,
which would fail the tests of those who treat warnings as errors.
"""

from __future__ import annotations

from collections.abc import Iterator

from splitbrain._runtime.remarks import Kind, Remark, of_kind
from splitbrain._runtime.text import join_first, pluralize
from splitbrain.scenarios.checks.hints.timing_warnings import short_timeout_warnings
from splitbrain.scenarios.checks.recovery.activity_advice import refused_script_warnings
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.process.parameters import start_parameters
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.setup_advice.ignored_settings import (
    ignored_in_any_run,
    ignored_setting_remarks,
)
from splitbrain.scenarios.setup_advice.misleading_settings import misleading_settings
from splitbrain.sim.faults.nemesis import faults_cut_by_stop
from splitbrain.sim.faults.nemesis_spec import NemesisSpec
from splitbrain.sim.reasons import decode_dead_relay
from splitbrain.sim.units import format_duration


def setup_warnings(run: RunResult) -> tuple[str, ...]:
    """Return the warnings on a finished run."""
    return tuple(map(str, setup_remarks(run)))


def setup_remarks(run: RunResult) -> tuple[Remark, ...]:
    """Return the `setup_warnings` as records."""
    has_start = any(start_parameters(kind.protocol.cls) for kind in run.scenario.kinds)
    found = of_kind(Kind.WARNING, run.scenario.maker().warnings() if has_start else [])
    found += misleading_settings(run.scenario)
    found += short_timeout_warnings(run)
    found += of_kind(Kind.WARNING, (*_dead_relay_warnings(run), *_cut_fault_warnings(run)))
    found += of_kind(Kind.OBSTACLE, refused_script_warnings(run))
    found += ignored_setting_remarks(run)
    return tuple(dict.fromkeys(found))


def warnings_without_run(scenario: Scenario) -> tuple[str, ...]:
    """Return the warnings that a loaded scenario gets with every seed."""
    is_fixed = scenario.draw is None
    ignored = ignored_in_any_run(scenario.for_seed(scenario.seeds[0])) if is_fixed else ()
    return tuple(dict.fromkeys(map(str, (*misleading_settings(scenario), *ignored))))


def _dead_relay_warnings(run: RunResult) -> Iterator[str]:
    dropped = run.cluster.network.drop_counts_by_reason()
    counts = {relay: dropped[why] for why in dropped if (relay := decode_dead_relay(why))}
    if counts:
        yield (
            f"{pluralize(sum(counts.values()), 'message')} did not arrive because a relay was down "
            f"({join_first([*counts], 5, ', ')}); with `mode: hops`, routes are fixed and do not "
            "avoid a failed node"
        )


def _cut_fault_warnings(run: RunResult) -> Iterator[str]:
    spec = run.scenario.nemesis
    if not isinstance(spec, NemesisSpec) or spec.stop_us >= run.scenario.duration_us:
        return
    generated = [fault for fault in run.initial_plan if fault not in run.scenario.faults.faults]
    for keyword, length_us, shortest_us in faults_cut_by_stop(spec, generated):
        yield (
            f"the nemesis's `stop` ({format_duration(spec.stop_us)}) ends a generated {keyword} "
            f"after {format_duration(length_us)}, although its `for` asks for at least "
            f"{format_duration(shortest_us)}; set a later `stop`, or `heal_at` in liveness mode"
        )
        return
