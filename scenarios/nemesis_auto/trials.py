"""Trial runs, which show how a class behaves before its seeds are drawn, within a budget of events.

Suppose that a node forwards every message to every peer, and forgets to stop at one that it knows.
The messages then double with each hop, and two simulated seconds would take for ever. A trial runs
while the scenario is being loaded, where no seed's time limit applies. So it counts its events, and
raises `Runaway`, which says what they were.
"""

from __future__ import annotations

import warnings
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from splitbrain._runtime.error_attribution import Runaway, RunError
from splitbrain._runtime.limits import EVENTS_AT_ONCE, events_at_once
from splitbrain._runtime.text import join_with_and
from splitbrain.protocols.values import MS
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.runner import build, run_scenario
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.traffic.running_callers import Caller, Callers
from splitbrain.scenarios.verdict.simulator import silence
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.in_flight import list_in_flight_messages
from splitbrain.sim.cluster.own_times import timer_name
from splitbrain.sim.cluster.timers import timers_by_deadline
from splitbrain.sim.faults.faults import Fault
from splitbrain.sim.faults.plan import Plan
from splitbrain.sim.units import format_duration

Event = dict[str, Any]

_SEED = 0
_MAX_RECORDED_EVENTS = 2_500
_USUAL_PAIRS = 100  # of nodes; a larger cluster gets a larger budget
_LIMITS_PER_TRIAL = 10
_NAMED_TYPES = 3


def run_trial(scenario: Scenario, seed: int = _SEED) -> RunResult:
    """Run a scenario without a trace or an extension. An exception is the run's ``error``.

    Raises:
        Runaway: If the run exceeds its budget.
    """

    def prepare(cluster: Cluster) -> None:
        limit_events(scenario, cluster)

    with silence():
        run = run_scenario(
            scenario, seed, trace=False, prepare=prepare, raises=False, probing="never"
        )
    if isinstance(run.error, Runaway):
        raise run.error
    return run


class _EnoughEvents(Exception):
    """Ends a recorded trial early."""


def record_trial(
    scenario: Scenario, faults: Sequence[Fault], is_done: Callable[[Cluster], bool] | None = None
) -> tuple[Cluster, list[Event]]:
    """Run until the end or an exception, or until ``is_done`` (by default, a few thousand events).

    The seeds will report any other problem than a `Runaway`. The events' times are those of the
    scenario, so they are negative during start-up.
    """
    clusters: list[Cluster] = []  # `prepare` keeps the cluster, because the run may not return
    startup_events = 0

    def stop_if_enough(cluster: Cluster) -> None:
        nonlocal startup_events
        count = cluster.recorder.next_id if cluster.recorder else 0
        if cluster.startup.is_complete:
            has_enough_events = count > startup_events + _MAX_RECORDED_EVENTS
            if is_done(cluster) if is_done else has_enough_events:
                raise _EnoughEvents
        elif scenario.kinds.has_asyncio:
            startup_events = count
        cluster.engine.call_later(MS + cluster.now // 16, stop_if_enough, cluster)

    def prepare(cluster: Cluster) -> None:
        clusters.append(cluster)
        limit_events(scenario, cluster)
        stop_if_enough(cluster)

    try:
        with warnings.catch_warnings(action="ignore"):
            run_scenario(scenario, _SEED, plan=Plan(tuple(faults)), prepare=prepare)
    except Runaway:
        raise
    except _EnoughEvents, RunError:
        pass
    cluster = clusters[-1] if clusters else build(scenario, _SEED)
    events = cluster.recorder.events() if cluster.recorder else []
    if offset_us := cluster.startup.offset_us:
        events = [{**event, "t": event["t"] - offset_us} for event in events]
    return cluster, events


def type_name(value: object) -> str:
    """Return the class of a value in a trace, including that of a value that it wraps."""
    if not isinstance(value, dict) or "$" not in value:
        return ""
    return f"{value['$']} {type_name(value.get('value'))}" if value["$"] == "Inner" else value["$"]


def limit_events(scenario: Scenario, cluster: Cluster) -> None:
    """Give a run of protocol classes the budget of a trial."""
    if (limit := events_at_once()) and not scenario.kinds.has_programs:
        size = max(1, len(cluster.nodes) ** 2 // _USUAL_PAIRS)
        cluster.engine.look = _Budget(cluster, limit * size).check


class _Budget:
    """Examines a run every few thousand events.

    Half of ``limit`` may be in flight, a caller may spin for ``limit`` events, and the whole run
    may have `_LIMITS_PER_TRIAL` times as many.
    """

    def __init__(self, cluster: Cluster, limit: int) -> None:
        self._cluster, self._limit = cluster, limit
        self._check_for_livelock = cluster.engine.look
        # For a caller and its number of calls, the event since which it has been seen to spin.
        self._spinning: dict[tuple[Caller, int], int] = {}

    def check(self) -> None:
        self._check_for_livelock()
        if why := self._multiplying_messages() or self._spinning_caller() or self._too_many():
            at = format_duration(self._cluster.now)
            raise Runaway(
                f"a trial run stopped at {at}, because {why}. If that is intended, raise the "
                f"limit, as with {EVENTS_AT_ONCE}={10 * events_at_once()}"
            )

    def _multiplying_messages(self) -> str:
        if self._cluster.engine.pending_count() <= self._limit // 2:
            return ""
        messages = self._messages()
        if len(messages) <= self._limit // 4:  # the others are timers, or calls of the workload
            return ""
        return (
            f"its messages multiply: {len(messages):,} are in flight, mostly {_commonest(messages)}"
            "; let a node pass on only what is new to it"
        )

    def _spinning_caller(self) -> str:
        cluster, events = self._cluster, self._cluster.engine.events_processed
        keys = [
            (caller, len(caller.calls))
            for caller in cluster.get_or_create_shared_state(Callers).started
            if cluster.now <= caller.pause_us[1] < caller.pause_us[0] + MS
        ]
        self._spinning = {key: self._spinning.get(key, events) for key in keys}
        for (caller, _), since in self._spinning.items():
            if events - since > self._limit // 2:
                pause_us = caller.pause_us[1] - caller.pause_us[0]
                return (
                    f"the caller {caller.name} never waits: it keeps yielding {pause_us}, and "
                    "makes no call; let it end, or yield a longer pause, such as 10 * sb.MS"
                )
        return ""

    def _too_many(self) -> str:
        budget = _LIMITS_PER_TRIAL * self._limit
        if self._cluster.engine.events_processed <= budget:
            return ""
        nodes = self._cluster.nodes.values()
        timers = [timer_name(timer.value) for node in nodes for timer in timers_by_deadline(node)]
        busy = _commonest([*self._messages(), *timers] or ["its calls"])
        return (
            f"it had taken {budget:,} events, and was busy with {busy}; let the nodes wait for "
            "longer between their steps, or set a shorter time_scale"
        )

    def _messages(self) -> list[str]:
        in_flight = list_in_flight_messages(self._cluster)
        return [type(one.envelope.message).__name__ for one in in_flight]


def _commonest(types: Iterable[str]) -> str:
    return join_with_and([name for name, _ in Counter(types).most_common(_NAMED_TYPES)])
