"""Evaluates a check with ``bound: unknown``, which passes if the run is seen to meet it.

Suppose that a rumor spreads on a ring, for which no time bound is derived. If it has reached every
live node, any bound would have been met or missed only by its timing, so the check passes and says
that its time was not judged. If it has not, the protocol may be broken or merely slow. That is no
violation: the guarantee is *unmet*, and `splitbrain.scenarios.verdict.unmet_guarantees` goes on.

No deadline separates a protocol that works from one that does nothing, so a pass needs something
to have happened: a node has learned the rumor from another, or a detector has suspected someone.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.protocols.contract import field_of, kind_of
from splitbrain.scenarios.checks.deadlines import stable_from
from splitbrain.scenarios.checks.definition import Checker, Parameters
from splitbrain.scenarios.checks.failure_detectors import per_detector
from splitbrain.scenarios.checks.leadership import check_eventual_leader
from splitbrain.scenarios.checks.rumors import check_delivery
from splitbrain.sim.check import detectors, gossip
from splitbrain.sim.check.detectors import EVENTUAL_STRONG_ACCURACY, STRONG_COMPLETENESS
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Obligation, Ok, Result, Unknown, Violated
from splitbrain.sim.check.suspicion_timeline import PairRecord

if TYPE_CHECKING:
    from splitbrain.scenarios.model import CheckSpec
    from splitbrain.scenarios.runs.result import RunResult

NamedResults = list[tuple[str, Result]]

SEEN = Obligation("seen-to-hold", "guarantees without a time bound")
_FINAL_SHARE = 4  # a state must last for the last quarter of the time since the faults


class Unmet(NamedTuple):
    """A check without a known bound that a run was not seen to meet."""

    spec: CheckSpec
    name: str
    result: Unknown


def calm_from_us(run: RunResult, check: str) -> int:
    """Return the time from which a check's bound would count."""
    if check == "strong-completeness":  # it is owed even under a partition that never heals
        return max((at_us for at_us, _, _ in run.cluster.lifecycle), default=0)
    calls_us = (call.invoked_us for call in run.history if check == "delivered-to-all")
    return max(stable_from(run), max(calls_us, default=0))


def _final_period_start_us(run: RunResult, check: str) -> int:
    """Return from when a state must last, because one that flaps may be right at any instant."""
    return run.end_us - max(0, run.end_us - calm_from_us(run, check)) // _FINAL_SHARE


def _see_leader(run: RunResult, parameters: Parameters) -> Result:
    bound_us = _final_period_start_us(run, "eventual-leader") - stable_from(run)
    if bound_us <= 0:
        return Evidence().undecided(SEEN, "the faults are not over when the run ends")
    return check_eventual_leader(run, {"bound_us": bound_us})


def _see_delivery(run: RunResult, parameters: Parameters) -> Result | dict[str, Result]:
    live = {node for node in run.scenario.nodes if run.cluster.nodes[node].up}
    sources: dict[str, set[str]] = {}
    for call in run.history:
        if kind_of(call.call) == "Publish":
            sources.setdefault(str(field_of(call.call, "rumor")), set()).add(call.node)
    if sources and all(live <= nodes for nodes in sources.values()):
        return Evidence().lacks(gossip.DELIVERY, "every live node is itself a source of the rumor")
    results = check_delivery(run, {"bound_us": run.end_us + 1})  # no deadline comes
    if isinstance(results, dict):
        return {rumor: _without_deadline(result) for rumor, result in results.items()}
    return _without_deadline(results)


def _without_deadline(result: Result) -> Result:
    if isinstance(result, Unknown) and result.due_us:
        return Evidence().undecided(SEEN, "the rumor has not reached every live node")
    return result


def _see_completeness(records: Sequence[PairRecord], run: RunResult, p: Parameters) -> Result:
    if all(record.permanent_crash_us() is None for record in records):
        return _see_longest_outage(records)
    from_us = _final_period_start_us(run, "strong-completeness")
    return detectors.check_strong_completeness(records, 0, from_us)


def _see_longest_outage(records: Sequence[PairRecord]) -> Result:
    """Pass if the monitors that ran throughout the longest outage came to suspect its node."""
    evidence = Evidence(STRONG_COMPLETENESS)
    outages = {(record.target, *down) for record in records for down in record.target_downtimes()}
    if not outages:
        return evidence.lacks(STRONG_COMPLETENESS, "no monitored node crashed")
    target, from_us, until_us = max(sorted(outages), key=_length_us)
    for record in records:
        absences = (*record.monitor_downs, *record.monitor_pauses)
        was_absent = any(start < until_us and from_us < end for start, end in absences)
        if record.target != target or was_absent:
            continue
        changes = [change for change in record.suspicion_changes() if change.time_us < until_us]
        if not (changes and changes[-1].suspected):
            why = f"{target} came back before {record.monitor} suspected it; let it stay down"
            return Evidence().lacks(STRONG_COMPLETENESS, why)
        evidence.count(STRONG_COMPLETENESS, int(changes[-1].time_us >= from_us))
    return evidence.verdict(f"{target} was suspected while it was down")


def _length_us(outage: tuple[str, int, int]) -> int:
    _, from_us, until_us = outage
    return until_us - from_us


def _see_accuracy(records: Sequence[PairRecord], run: RunResult, p: Parameters) -> Result:
    from_us = _final_period_start_us(run, "eventual-strong-accuracy")
    result = detectors.check_eventual_strong_accuracy(records, from_us, 0)
    changes = (change for record in records for change in record.suspicion_changes())
    if isinstance(result, Ok) and not any(change.suspected for change in changes):
        why = "no node was ever suspected; let a node crash"
        return Evidence().lacks(EVENTUAL_STRONG_ACCURACY, why)
    return result


def _see_both(records: Sequence[PairRecord], run: RunResult, p: Parameters) -> Result:
    from_us = _final_period_start_us(run, "eventually-perfect")
    result = detectors.check_eventually_perfect(records, from_us, 0)
    has_crash = any(record.permanent_crash_us() is not None for record in records)
    if has_crash or not isinstance(result, Ok):
        return result
    outage = _see_longest_outage(records)
    return result if isinstance(outage, Ok) else outage


CHECKERS: dict[str, Checker] = {
    "delivered-to-all": _see_delivery,
    "eventual-leader": _see_leader,
    "eventual-strong-accuracy": per_detector(EVENTUAL_STRONG_ACCURACY, _see_accuracy),
    "eventually-perfect": per_detector(STRONG_COMPLETENESS, _see_both),
    "strong-completeness": per_detector(STRONG_COMPLETENESS, _see_completeness),
}
"""The checks that accept ``bound: unknown``, and how each is then evaluated."""


def as_seen(spec: CheckSpec, results: NamedResults) -> NamedResults | Unmet:
    """Return the results of such a check if all are passes, and otherwise the first that is not."""
    for name, result in results:
        if isinstance(result, Ok):
            continue
        detail = result.why
        if isinstance(result, Violated):
            detail = "it was still breached in the last quarter of the time since the faults"
        elif result.due_us:
            detail = "the faults are not over when the run ends"
        why = f"{name} has no time bound, and was not seen to hold: {detail}"
        is_vacuous = isinstance(result, Unknown) and result.vacuous
        unseen = Evidence().lacks(SEEN, why) if is_vacuous else Evidence().undecided(SEEN, why)
        assert isinstance(unseen, Unknown)
        return Unmet(spec, name, unseen)
    return [(name, _with_remark(spec, result)) for name, result in results]


def _with_remark(spec: CheckSpec, result: Result) -> Result:
    assert isinstance(result, Ok)
    facts = result.facts()
    remark = f"{spec.id} was seen to hold, but its time was not judged"
    caveat = f"{remark}; {facts['caveat']}" if "caveat" in facts else remark
    why = f"{result.why}; its time was not judged"
    return replace(result, why=why, evidence={**facts, "caveat": caveat})
