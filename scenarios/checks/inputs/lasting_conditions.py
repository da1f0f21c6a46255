"""The losses, delays and slowdowns that have no end, and whether the calm leaves them in force."""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.scenarios.checks.inputs.connectivity import is_steady_loss
from splitbrain.sim.faults.faults import Fault

if TYPE_CHECKING:
    from splitbrain.scenarios.model import Scenario
    from splitbrain.scenarios.runs.result import RunResult


def has_endless_link_loss(scenario: Scenario) -> bool:
    """Return whether some link has a ``loss`` or a ``burst`` that ``loss_until`` does not end."""
    of_clients = scenario.topology.outside_link
    is_lossy = scenario.has_lossy_links or bool(of_clients.loss or of_clients.burst)
    return is_lossy and scenario.link_losses_end_us is None


def kept_faults(run: RunResult) -> list[Fault]:
    """Return the losses, delays, slowdowns and clock errors that stay in force in the calm."""
    return [
        record.fault
        for record in run.fault_records
        if record.fault.is_background
        and not run.scenario.is_ended_by_calm(record.usage.fault, record.usage.is_injected)
    ]


def keeps_link_loss(scenario: Scenario) -> bool:
    """Return whether the ``loss`` or ``burst`` of some link stays in force in the calm."""
    return has_endless_link_loss(scenario) and "loss" not in scenario.ends_in_calm


def loses_for_ever(run: RunResult) -> bool:
    """Return whether messages are lost or corrupted even in the calm."""
    corrupts = any(link.corrupt for link in run.scenario.topology.configured_links())
    return corrupts or keeps_link_loss(run.scenario) or any(map(is_steady_loss, kept_faults(run)))


def is_eased_by_calm(run: RunResult) -> bool:
    """Return whether the calm ends a loss, a delay or the like, which lasts until then."""
    scenario = run.scenario
    if has_endless_link_loss(scenario) and not keeps_link_loss(scenario):
        return True
    return sum(one.fault.is_background for one in run.fault_records) > len(kept_faults(run))
