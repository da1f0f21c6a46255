"""Detect when changes to a generated scenario take it outside its assumptions."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TypeVar

from splitbrain.protocols.values import SECOND
from splitbrain.scenarios.auto.fault_model import fault_model
from splitbrain.scenarios.model import Scenario
from splitbrain.sim.faults.faults import ClockDrift, ClockOffset, Crash, Fault, Link

F = TypeVar("F", bound=Fault)


def departures(scenario: Scenario) -> frozenset[str]:
    """Name the limits that a scenario exceeds, among those that shrinking could make it exceed.

    Shrinking adds no kind of fault, but it merges and widens faults, removes nodes and simplifies
    links. A failure that needs any of that would not be the protocol's.
    """
    model, link = fault_model(scenario), scenario.topology.common_link_spec
    # A trigger with `max_down` keeps to the limit by itself.
    unguarded = (one for one in scenario.faults if one.after is None or one.after.max_down is None)
    crashes = [fault for fault in unguarded if isinstance(fault, Crash)]
    delays = [fault for fault in scenario.faults if isinstance(fault, Link)]
    down = max((_nodes_hit(_active(crashes, one.at_us)) for one in crashes), default=0)
    gone = {target.name for crash in crashes if crash.until_us is None for target in crash.targets}
    has_majorities = all(2 * len(gone.intersection(nodes)) < len(nodes) for nodes in model.groups)
    assumptions, limit = model.assumptions, model.assumptions.max_failures
    exceeded = {
        "fifo": assumptions.fifo and link is not None and not link.fifo,
        "max_failures": limit is not None and down > limit,
        "minority": limit is None and not has_majorities,
        "max_delay": assumptions.max_delay is not None
        and any(len(_active(delays, one.at_us)) > 1 for one in delays),
        "max_clock_skew": 0 < assumptions.max_clock_skew < _worst_skew_us(scenario),
    }
    return frozenset(name for name, is_exceeded in exceeded.items() if is_exceeded)


def _worst_skew_us(scenario: Scenario) -> int:
    steps = [fault for fault in scenario.faults if isinstance(fault, ClockOffset)]
    stepped = (sum(abs(step.by_us) for step in _active(steps, one.at_us)) for one in steps)
    drifted = (
        abs(one.ppm) * ((one.until_us or scenario.duration_us) - one.at_us) // SECOND
        for one in scenario.faults
        if isinstance(one, ClockDrift)
    )
    return max(stepped, default=0) + sum(drifted)


def _active(faults: Sequence[F], at_us: int) -> list[F]:
    return [f for f in faults if f.at_us <= at_us and (f.until_us is None or at_us < f.until_us)]


def _nodes_hit(crashes: Sequence[Crash]) -> int:
    return len({target for crash in crashes for target in crash.targets})
