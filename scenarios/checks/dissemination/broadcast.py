"""Checks and metrics for broadcast protocols, computed from a run's observations."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from splitbrain.scenarios.checks.inputs.checker_inputs import correct_nodes, down_times, stable_from
from splitbrain.sim.check.broadcast import (
    RELIABLE_OBLIGATIONS,
    Message,
    Step,
    check_all_correct_deliver,
    check_integrity,
    extract_sends_and_deliveries,
)
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Result
from splitbrain.sim.check.stats import percentile

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult


def check_reliable_broadcast(
    run: RunResult, parameters: Mapping[str, Any]
) -> Result | dict[str, Result]:
    """Check reliable broadcast: integrity, then delivery to all correct nodes.

    Integrity (no duplicated or invented messages) is checked first, because the delivery check is
    not meaningful if integrity is violated.
    """
    events = _broadcast_events(run)
    evidence = Evidence(*RELIABLE_OBLIGATIONS)
    result = check_integrity(events, evidence=evidence)
    if result.verdict == "violated":
        return result
    return check_all_correct_deliver(
        events,
        correct_nodes(run),
        down_times(run),
        stable_us=stable_from(run),
        bound_us=parameters["bound_us"],
        end_us=run.end_us,
        evidence=evidence,
    )


def order_checker(
    demands: Callable[[Sequence[Step]], Result], *, needs_sends: bool = False
) -> Callable[[RunResult, Mapping[str, Any]], Result | dict[str, Result]]:
    """Adapt a delivery-order checker (FIFO, causal or total) to run on a finished scenario.

    If it ``needs_sends``, it gets no messages of Byzantine nodes, whose reports cannot be trusted.
    """

    def checker(run: RunResult, parameters: Mapping[str, Any]) -> Result:
        exempt = run.cluster.byzantine if needs_sends else ()
        steps = [step for step in _broadcast_events(run) if step.message.sender not in exempt]
        return demands(steps)

    return checker


def _broadcast_events(run: RunResult) -> list[Step]:
    return extract_sends_and_deliveries(run.honest(run.settled))


def broadcasts(run: RunResult) -> dict[str, Any]:
    """Measure the number of broadcasts, messages per broadcast and delivery latency (µs).

    In the result, ``to_one_us`` is the time until an individual receiver delivers a broadcast, and
    ``to_all_us`` is the time until all receivers have. Only receivers that are up at the end of the
    run count.
    """
    up = [node for node in correct_nodes(run) if run.cluster.nodes[node].up]
    sent: dict[Message, int] = {}
    delays: dict[Message, dict[str, int]] = {}
    for step in _broadcast_events(run):
        if step.sent:
            sent[step.message] = step.at_us
            delays[step.message] = {}
        elif step.message in sent and step.node in up:
            delays[step.message].setdefault(step.node, step.at_us - sent[step.message])
    to_one = [
        delay
        for message, times in delays.items()
        for node, delay in times.items()
        if node != message.sender
    ]
    to_all = [max(times.values()) for times in delays.values() if times and len(times) == len(up)]
    return {
        "broadcasts": len(sent),
        "to_all": len(to_all),
        "messages_each": round(run.cluster.network.sent / len(sent), 1) if sent else None,
        "to_one_us": _latency_summary(to_one),
        "to_all_us": _latency_summary(to_all),
    }


def _latency_summary(delays: Sequence[int]) -> dict[str, int | None]:
    median = percentile(delays, 50)
    return {"p50": None if median is None else round(median), "max": max(delays, default=None)}
