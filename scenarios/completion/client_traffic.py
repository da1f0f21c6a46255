"""The clients that ``checks: auto`` gives Raft.

Suppose that a partition lasts for one second, ten minutes into a run. Clients that think for 100 ms
would make 18,000 requests before it begins. So the clients of a long run think for longer, here for
3 s, and would then miss the partition. They therefore get a burst at the usual pace wherever one of
the first few faults begins or ends.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from splitbrain.protocols.values import MS
from splitbrain.scenarios.completion.activity import format_roughly, longest_bound_us
from splitbrain.scenarios.completion.conditions import Conditions, planned_end_us
from splitbrain.scenarios.model import Scenario
from splitbrain.sim.faults.faults import NAMES
from splitbrain.sim.units import format_duration

CLIENTS = 3
_THINK_US = 100 * MS
_MAX_REQUESTS = 300  # of one client, outside the bursts
_MAX_AIMED = 3  # the faults that get bursts
_LEAD_US = 10 * _THINK_US  # so that the fault finds recent writes
_MAX_FOLLOW_US = 100 * _THINK_US


def raft_traffic(scenario: Scenario, conditions: Conditions) -> dict[str, Any]:
    """Return the section ``traffic`` for Raft."""
    # A write takes two round trips.
    timeout_us = max(100 * MS, 8 * conditions.network.slowest_us)
    think = format_roughly(max(_THINK_US, scenario.duration_us // _MAX_REQUESTS))
    traffic = {
        "clients": CLIENTS,
        "think": think,
        "keys": 3,
        "client": {"timeout": format_roughly(timeout_us)},
    }
    usual = format_duration(_THINK_US)
    if think != usual and scenario.faults and scenario.release.fits_activity_to_faults:
        traffic["bursts"] = [
            {"from": format_duration(from_us), "until": format_duration(until_us), "think": usual}
            for from_us, until_us in _busy_periods(scenario, conditions)
        ]
    return traffic


def _busy_periods(scenario: Scenario, conditions: Conditions) -> list[tuple[int, int]]:
    """Return the periods around the start and the end of the first few faults, without overlaps."""
    follow_us = min(longest_bound_us(scenario, conditions), _MAX_FOLLOW_US)
    periods: list[tuple[int, int]] = []
    for change_us in sorted(_changes_us(scenario)):
        from_us = max(0, change_us - _LEAD_US)
        if periods and from_us <= periods[-1][1]:
            from_us, _ = periods.pop()
        periods.append((from_us, change_us + follow_us))
    return periods


def _changes_us(scenario: Scenario) -> Iterator[int]:
    # An entry that only ends another fault, as `heal` does, is not one of the few.
    endings = {fault.ended_by for fault in scenario.faults}
    faults = [fault for fault in scenario.faults if NAMES[type(fault)] not in endings]
    starts_us = sorted({fault.at_us for fault in faults})[:_MAX_AIMED]
    for fault in faults:
        if fault.at_us in starts_us:
            yield fault.at_us
            end_us = planned_end_us(fault, scenario)
            if end_us is not None and end_us < scenario.duration_us:
                yield end_us
