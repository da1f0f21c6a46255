"""Stops a run whose events multiply, and says what they were.

Suppose that a node forwards every message to every peer, and forgets to stop at one that it knows.
The messages then double with each hop, and two simulated seconds would take for ever. A user who
writes a scenario may want such a flood, so only the runs that we have made up are watched.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable

from splitbrain._runtime.error_attribution import Runaway, definition, handler_of
from splitbrain._runtime.limits import EVENTS_AT_ONCE, events_at_once
from splitbrain._runtime.text import join_with_and
from splitbrain.protocols.message_dependencies import content_of
from splitbrain.protocols.step import Receive
from splitbrain.protocols.values import MS
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.process.class_under_test import under_test
from splitbrain.scenarios.runs.fitting_record import follows_pilot
from splitbrain.scenarios.traffic.running_callers import Caller, Callers
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.in_flight import list_in_flight_messages
from splitbrain.sim.cluster.timers import timers_by_deadline
from splitbrain.sim.units import format_duration

_USUAL_PAIRS = 100  # of nodes; a larger cluster gets a larger budget
_LIMITS_PER_TRIAL = 10
_NAMED_TYPES = 3


def watch_if_generated(scenario: Scenario, cluster: Cluster) -> None:
    """Watch a seed that we have drawn for a user's class, also when it is run again."""
    is_generated = scenario.from_auto_nemesis or scenario.has_generated_faults
    if any(under_test(cls).own_classes for cls in scenario.kinds.classes) and (
        is_generated or follows_pilot(scenario.raw)
    ):
        _watch(scenario, cluster, is_trial=False)


def watch_trial(scenario: Scenario, cluster: Cluster) -> None:
    """Watch a trial run, and also limit the number of its events."""
    _watch(scenario, cluster, is_trial=True)


def _watch(scenario: Scenario, cluster: Cluster, *, is_trial: bool) -> None:
    if (limit := events_at_once()) and not scenario.kinds.has_programs:
        size = max(1, len(cluster.nodes) ** 2 // _USUAL_PAIRS)
        cluster.engine.look = _Budget(cluster, limit * size, is_trial).check


class _Budget:
    """Examines a run every few thousand events.

    Half of ``limit`` may be in flight, a caller may spin for ``limit`` events, and a trial
    may have `_LIMITS_PER_TRIAL` times as many in all.
    """

    def __init__(self, cluster: Cluster, limit: int, is_trial: bool) -> None:
        self._cluster, self._limit, self._is_trial = cluster, limit, is_trial
        self._earlier_check = cluster.engine.look
        self._place = ""  # the handler that is to blame, once it is known
        # For a caller and its number of calls, the event since which it has been seen to spin.
        self._spinning: dict[tuple[Caller, int], int] = {}

    def check(self) -> None:
        if why := self._multiplying_messages() or self._spinning_caller() or self._too_many():
            run = "a trial run" if self._is_trial else "the run"
            at = format_duration(self._cluster.now)
            error = Runaway(
                f"{run} stopped at {at}, because {why}. If that is intended, raise the "
                f"limit, as with {EVENTS_AT_ONCE}={10 * events_at_once()}"
            )
            error.place = self._place
            raise error
        self._earlier_check()

    def _multiplying_messages(self) -> str:
        if self._cluster.engine.pending_count() <= self._limit // 2:
            return ""
        envelopes = [one.envelope for one in list_in_flight_messages(self._cluster)]
        if len(envelopes) <= self._limit // 4:  # the others are timers, or calls of the workload
            return ""
        messages = [_name(one.message) for one in envelopes]
        typical = envelopes[messages.index(Counter(messages).most_common(1)[0][0])]
        if (node := self._cluster.nodes.get(typical.dst)) is not None:
            handler = handler_of(node.process, Receive(typical.src, typical.message))
            self._place = definition(handler or type(node.process))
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
        if not self._is_trial or self._cluster.engine.events_processed <= budget:
            return ""
        nodes = self._cluster.nodes.values()
        timers = [timer.value for node in nodes for timer in timers_by_deadline(node)]
        messages = [one.envelope.message for one in list_in_flight_messages(self._cluster)]
        busy = _commonest([*map(_name, (*messages, *timers))] or ["its calls"])
        return (
            f"it had taken {budget:,} events, and was busy with {busy}; let the nodes wait for "
            "longer between their steps, or set a shorter time_scale"
        )


def _name(value: object) -> str:
    return type(content_of(value)).__name__


def _commonest(types: Iterable[str]) -> str:
    return join_with_and([name for name, _ in Counter(types).most_common(_NAMED_TYPES)])
