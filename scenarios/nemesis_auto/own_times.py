"""Measures which times a user's class waits for, and what it costs to simulate such a wait.

A timer may be set only after a restart, or only while a peer is silent, and a node that is idle
otherwise may then retry all the time. So a class with a long time, or with a timer that the run
without faults did not set, gets one more trial, which has both of those faults.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.values import SECOND
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.nemesis_auto.trials import Event, record_trial, type_name
from splitbrain.scenarios.process.class_under_test import under_test
from splitbrain.scenarios.reading.fault_model import fault_model
from splitbrain.sim.cluster.own_times import (
    GUESSED_TIMES_US,
    OwnTime,
    parameter_times,
    reads_clock,
)
from splitbrain.sim.faults.faults import Crash, Fault, Partition, node_targets


class OwnTimes(NamedTuple):
    """The times of a scenario's classes. The bundled ones have none: their searches know theirs.

    Attributes:
        known: The timers and parameters, longest first. Each stands for those of over half its
            length, and the first that fits into the time scale for all shorter ones.
        guessed: Further times, if a class reads the clock, or has a timer that no trial has set.
        events_per_s: How many events a simulated second of waiting costs.
    """

    known: tuple[OwnTime, ...] = ()
    guessed: tuple[OwnTime, ...] = ()
    events_per_s: float = 0

    def events_in(self, us: int) -> int:
        """Estimate how many events it takes to wait for so long."""
        return round(self.events_per_s * us / SECOND)


NO_OWN_TIMES = OwnTimes()


def measure_own_times(
    scenario: Scenario, scale_us: int, fault_free: Sequence[Event], end_us: int
) -> OwnTimes:
    """Find the times of the user's classes, given a trial without faults until ``end_us``."""
    kinds = [kind for kind in scenario.kinds if under_test(kind.protocol.cls).own_classes]
    if scenario.kinds.has_programs or not kinds:
        return NO_OWN_TIMES
    classes, make = [kind.protocol.cls for kind in kinds], scenario.maker()
    times = [one for kind in kinds for node in kind.nodes for one in parameter_times(make(node))]
    timers = [*_set_timers(scenario, fault_free)]
    events_per_s = _events_per_s(fault_free, end_us)

    def has_hidden_time() -> bool:
        seen = {name for name, _ in timers}
        return any(reads_clock(cls) or not seen.issuperset(_own_timers(cls)) for cls in classes)

    longest_us = max([0, *(one.us for one in times), *(us for _, us in timers)])
    if has_hidden_time() or longest_us > 2 * scale_us:
        cluster, events = record_trial(scenario, _disturbances(scenario, end_us // 4))
        timers += _set_timers(scenario, events)
        events_per_s = max(events_per_s, _events_per_s(events, cluster.now))
    times = [*(OwnTime(us, f"the timer {name}") for name, us in timers), *times]
    known = _representatives(times, scale_us)
    guessed = [
        OwnTime(us)
        for us in (GUESSED_TIMES_US if has_hidden_time() else ())
        if us > 2 * scale_us and not any(us / 2 < one.us < 2 * us for one in known)
    ]
    return OwnTimes(known, tuple(guessed), events_per_s)


def _own_timers(cls: type) -> set[str]:
    base = under_test(cls).base
    inherited = () if base is None else spec_of(base).timers
    return {timer.__name__ for timer in spec_of(cls).timers if timer not in inherited}


def _set_timers(scenario: Scenario, events: Iterable[Event]) -> Iterator[tuple[str, int]]:
    """Yield the type and the delay of each timer that was set, but for a bundled base's."""
    classes = {node: kind.protocol.cls for kind in scenario.kinds for node in kind.nodes}
    own = {cls: _own_timers(cls) for cls in classes.values()}
    for event in events:
        if (cls := classes.get(event["node"])) is None:
            continue
        for effect in event.get("effects", ()):
            if effect.get("after", 0) > 0 and "set" in effect:
                name = type_name(effect["set"]).rpartition(" ")[2]  # without an inner's envelope
                if name in own[cls] or under_test(cls).base is None:
                    yield name, effect["after"]


def _disturbances(scenario: Scenario, at_us: int) -> list[Fault]:
    """Restart the first and the last node, and then lose the first, as the assumptions allow."""
    model, first = fault_model(scenario), scenario.nodes[0]
    restarted = [one for one in model.nodes_that("recover") if one in (first, scenario.nodes[-1])]
    faults: list[Fault] = []
    if restarted:
        faults.append(Crash(at_us=at_us, until_us=at_us + 1, targets=node_targets(restarted)))
    lost = node_targets([first])
    if model.allows_loss and len(scenario.nodes) > 1:
        faults.append(Partition(at_us=at_us + 2, shape="isolate", groups=(lost,)))
    elif model.crashes[first] != "none":
        faults.append(Crash(at_us=at_us + 2, targets=lost))
    return faults


def _events_per_s(events: Iterable[Event], end_us: int) -> float:
    """Return the rate in the second half of a trial, when the first calls have been served."""
    late = sum(event["t"] > end_us // 2 for event in events)
    return late * SECOND / max(1, end_us // 2)


def _representatives(times: Iterable[OwnTime], scale_us: int) -> tuple[OwnTime, ...]:
    kept: list[OwnTime] = []
    for time in sorted(times, key=lambda time: -time.us):
        if not kept or (time.us <= kept[-1].us // 2 and kept[-1].us > scale_us):
            kept.append(time)
    return tuple(kept)
