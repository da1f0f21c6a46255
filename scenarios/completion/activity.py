"""The operations without which a core protocol's checks would test nothing."""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.values import MS
from splitbrain.scenarios.checks.deadline_advice import round_up
from splitbrain.scenarios.completion.conditions import Conditions
from splitbrain.scenarios.model import Scenario
from splitbrain.sim.units import format_duration

Raw = dict[str, Any]

CLIENTS = 3
_MAX_PARTICIPANTS = 6
_MAX_AIMED = 3  # the transactions that are timed to meet a fault
_STEADY_TRANSACTIONS = 8
_RUMORS_UNDER_NEMESIS = 4


def _roughly(time_us: int) -> str:
    """Round a time up to one significant digit."""
    return format_duration(round_up(max(0, time_us - 1), digits=1))


def raft_traffic(scenario: Scenario, conditions: Conditions) -> Raw:
    """Return the section ``traffic`` for Raft."""
    # A write takes two round trips. A long run gets slower clients, so that it stays cheap.
    timeout_us = max(100 * MS, 8 * conditions.network.slowest_us)
    think_us = max(100 * MS, scenario.duration_us // 300)
    return {
        "clients": CLIENTS,
        "think": _roughly(think_us),
        "keys": 3,
        "client": {"timeout": _roughly(timeout_us)},
    }


def rumor_workload(scenario: Scenario, conditions: Conditions) -> list[Raw]:
    """Return the section ``workload`` for gossip."""
    # Just before the first fault, so that the rumor has yet to spread when that begins.
    first_us = min((fault.at_us for fault in scenario.faults), default=0)
    call: Raw = {"at": format_duration(max(0, first_us - MS))}
    rumor = "news"
    if conditions.nemesis_us:  # its faults may find the source down, and come at any time
        every = _roughly(conditions.nemesis_us // (2 * _RUMORS_UNDER_NEMESIS))
        call = {"at": "0s", "every": every, "times": _RUMORS_UNDER_NEMESIS}
        rumor = "news {i}"
    stopped_at_once = [
        target.name
        for fault in scenario.faults
        if fault.at_us == 0 and fault.affects == "process"
        for target in getattr(fault, "targets", ())
    ]
    candidates = sorted(
        scenario.nodes, key=lambda node: node in conditions.down or node in stopped_at_once
    )
    # One source more than the faults can stop at random, or the rumor could die with them.
    sources = candidates[: conditions.unnamed_down + 1]
    return [
        {**call, "node": node, "invoke": "Publish", "with": {"rumor": rumor}} for node in sources
    ]


def transaction_workload(scenario: Scenario, conditions: Conditions) -> list[Raw]:
    """Return the section ``workload`` for two-phase commit."""
    coordinator, *others = scenario.nodes
    targets = (target for fault in scenario.faults for target in getattr(fault, "targets", ()))
    named = [target.name for target in targets]
    # In a large cluster, the nodes that the faults name must be among the participants.
    by_interest = sorted(others, key=lambda node: node not in named)
    participants = [node for node in others if node in by_interest[:_MAX_PARTICIPANTS]]
    keys = [f"{node}/x" for node in participants or [coordinator]]
    call = {
        "node": coordinator,
        "invoke": "Transact",
        "with": {"read": keys, "add": dict.fromkeys(keys, 1)},
    }
    network = conditions.network
    # The transactions end with the faults or by the middle of the run, which leaves them the time
    # to be decided. They write the same keys, so each must be over before the next begins.
    busy_us = min(max(conditions.faults_end_us, scenario.duration_us // 2), scenario.duration_us)
    every_us = round_up(max(busy_us // _STEADY_TRANSACTIONS, 8 * network.slowest_us), digits=1)
    times = min(busy_us // every_us + 2, (scenario.duration_us - 1) // every_us + 1)
    schedules: list[Raw] = [{"at": "0s", "every": format_duration(every_us), "times": times}]
    # A transaction takes milliseconds, so a fault would miss it. Begin one so that the votes are on
    # their way when the fault starts.
    lead_us = 3 * (network.fastest_us + network.slowest_us) // 4
    starts_us = sorted({fault.at_us for fault in scenario.faults if fault.after is None})
    aimed_us = [at_us - lead_us for at_us in starts_us if at_us > lead_us]
    schedules += [{"at": format_duration(at_us)} for at_us in aimed_us[:_MAX_AIMED]]
    return [{**schedule, **call} for schedule in schedules]
