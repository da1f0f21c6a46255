"""Checkers for the failure detectors of a run."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from splitbrain.scenarios.checks.definition import Checker, Parameters
from splitbrain.scenarios.checks.inputs.checker_inputs import (
    correct_nodes,
    describe_stray_output,
    pair_records,
    pause_times,
)
from splitbrain.scenarios.checks.inputs.deadlines import disturbances
from splitbrain.scenarios.checks.inputs.rerun_scope import scope_of
from splitbrain.sim.check import detector_timing, detectors
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Obligation, Ok, Result, Unknown, Violated
from splitbrain.sim.check.stream import NodeEvent
from splitbrain.sim.check.suspicion_timeline import PairRecord
from splitbrain.sim.node_lists import format_nodes
from splitbrain.sim.units import format_duration

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult

_MAX_LISTED = 5


def per_detector(
    rule: Obligation,
    check_records: Callable[[Sequence[PairRecord], RunResult, Parameters], Result],
) -> Checker:
    """Return a checker that applies ``check_records`` to each detector, or to the selected one."""

    def checker(run: RunResult, parameters: Parameters) -> Result | dict[str, Result]:
        records = pair_records(run)
        wanted = parameters["detector"]
        results = {
            name: check_records(_in_scope(pairs, run), run, parameters)
            for name, pairs in records.items()
            if wanted in ("", name)
        }
        if not results:
            why = f"no detector {wanted!r} in this run; available: {', '.join(records)}"
            return Evidence().undecided(rule, why)
        for name, result in results.items():
            if result.verdict == "ok" and (why := describe_stray_output(run, name, results)):
                results[name] = Evidence().undecided(rule, why)
            elif isinstance(result, Violated):
                with_time = _with_late_suspicion(result, records[name])
                results[name] = _with_crash_events(with_time, run)
            else:
                scoped = _with_scope(result, run, records[name])
                results[name] = _with_paused_monitors(scoped, records[name])
        if len(records) > 1:
            return results
        (only_result,) = results.values()
        return only_result

    return checker


def _in_scope(records: Sequence[PairRecord], run: RunResult) -> Sequence[PairRecord]:
    """Return the pairs to check: all, unless the run is to repeat the violation of one."""
    wrong = scope_of(run.cluster).wrong_output
    if wrong is None:
        return records
    of_target = [record for record in records if record.target == wrong.target]
    pair = [record for record in of_target if record.monitor == wrong.monitor]
    # Whether a monitor that is down leaves its target undetected depends on the other monitors.
    return pair if all(record.monitor_is_correct() for record in pair) else of_target


def _violated_from_us(run: RunResult) -> int:
    """Return the time of the violation that the run is to repeat, or 0."""
    wrong = scope_of(run.cluster).wrong_output
    return 0 if wrong is None else wrong.time_us


def _with_late_suspicion(violation: Violated, records: Sequence[PairRecord]) -> Violated:
    """Add to a missed detection when the suspicion came, if it did while the target was down."""
    counterexample = violation.counterexample
    missed_us = counterexample.time_us
    if violation.obligation not in (detectors.STRONG_COMPLETENESS, detector_timing.DETECTION_TIME):
        return violation
    record = next(one for one in records if (one.monitor, one.target) == counterexample.nodes)
    downtimes = (span for span in record.target_downtimes() if span[0] <= missed_us)
    down_from_us, down_until_us = max(downtimes, default=(0, 0))
    was_suspected = record.find_first_output_equal_to(True, down_from_us, missed_us) is not None
    adverb = "again" if was_suspected else "only"
    for change in record.suspicion_changes():
        if change.suspected and missed_us < change.time_us < down_until_us:
            at_us = -(-change.time_us // 1000) * 1000  # rounded up, to stay after the deadline
            when = f"{record.monitor} suspected it {adverb} at {format_duration(at_us)}"
            summary = f"{violation.happened}; {when}"
            return replace(violation, counterexample=replace(counterexample, summary=summary))
    return violation


def _with_crash_events(violation: Violated, run: RunResult) -> Violated:
    """Blame the crashes for a violation in which the monitor, too, is down for good."""
    counterexample = violation.counterexample
    if counterexample.event_ids or run.cluster.nodes[counterexample.nodes[0]].up:
        return violation
    crashes = {
        node: event
        for at_us, node, seen, event in run.stream
        if seen is NodeEvent.CRASH
        and node in counterexample.nodes
        and at_us <= counterexample.time_us
        and event >= 0
    }
    return replace(
        violation, counterexample=replace(counterexample, event_ids=tuple(sorted(crashes.values())))
    )


def _with_scope(result: Ok | Unknown, run: RunResult, records: Sequence[PairRecord]) -> Result:
    """Add to a result which pairs and crashes it does not cover, because nobody monitors them."""
    nodes = dict.fromkeys(correct_nodes(run))
    pairs = [
        (pair.monitor, pair.target)
        for pair in records
        if pair.monitor in nodes and pair.target in nodes
    ]
    if len(pairs) == len(nodes) * (len(nodes) - 1):  # every node monitors every other
        return result
    targets = {record.target for record in records}
    unmonitored = [node for node in nodes if node not in targets]
    if isinstance(result, Unknown):
        if not (result.vacuous and unmonitored):
            return result
        why = (
            f"{result.why}. This leaves out {describe_unmonitored(unmonitored)} (the parameter "
            "`monitors` lists the nodes that a node watches)"
        )
        return replace(result, why=why)
    neighbours = run.scenario.topology.neighbours
    links = {(node, other) for node in nodes for other in neighbours(node) if other in nodes}
    scope = "between neighbours only" if links == set(pairs) else "for monitored pairs only"
    facts = {**result.facts(), "scope": scope, "unmonitored": unmonitored}
    why = f"{result.why}, {scope}"
    if unmonitored:
        why += f"; not tested: {describe_unmonitored(unmonitored)}"
    return replace(result, why=why, evidence=facts)


def _with_paused_monitors(result: Result, records: Sequence[PairRecord]) -> Result:
    """Add to a result that it demands nothing more of a monitor that never resumes."""
    paused = dict.fromkeys(
        record.monitor
        for record in records
        if any(resumed_us > record.end_us for _, resumed_us in record.monitor_pauses)
    )
    if not paused:
        return result
    verb = "is" if len(paused) == 1 else "are"
    untested = f"not tested: the detector of {format_nodes(paused)}, which {verb} paused for good"
    if isinstance(result, Ok):
        return replace(result, evidence={**result.facts(), "caveat": untested})
    if isinstance(result, Unknown) and result.vacuous:
        return replace(result, why=f"{untested}; give the pause an end")
    return result


def describe_unmonitored(nodes: Sequence[str]) -> str:
    """Name the nodes about which a verdict on a detector says nothing."""
    more = len(nodes) - _MAX_LISTED
    listed = ", ".join(nodes[:_MAX_LISTED]) + (f" and {more} more" if more > 0 else "")
    return f"{listed}, which no node monitors"


def check_completeness(records: Sequence[PairRecord], run: RunResult, p: Parameters) -> Result:
    """Check the ``strong-completeness`` of one detector. Its deadlines count from each crash."""
    from_us = _violated_from_us(run) - p["bound_us"]
    return detectors.check_strong_completeness(records, p["bound_us"], max(0, from_us))


def check_timing(records: Sequence[PairRecord], run: RunResult, p: Parameters) -> Result:
    """Check the ``timely-detection`` bounds of one detector."""
    # Imported here because it loads the bundled detectors, which other runs do not need.
    from splitbrain.scenarios.checks.detectors.affected_pairs import disturbances_by_pair

    bounds = detector_timing.TimingBounds(
        detection_us=p["bound_us"],
        trust_us=p["trust_us"] or p["bound_us"],
        memory_us=p["memory_us"],
        max_mistake_us=p["max_mistake_us"],
        pause_guard_us=p["pause_guard_us"],
    )
    return detector_timing.check_timely_detection(
        records,
        bounds,
        disturbances(run),
        pause_times(run),
        from_us=_violated_from_us(run),
        faults_of_pair=disturbances_by_pair(run),
    )
