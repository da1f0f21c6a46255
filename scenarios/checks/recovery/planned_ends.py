"""When ``recovers`` took the faults to be over before release 0.8.

That time decides whether and from when a run is extended, so a run of such a release keeps its
events only with the same answer. It comes from the plan, and not from what the faults did.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from splitbrain.scenarios.checks.inputs.checker_inputs import crashed_nodes
from splitbrain.sim.faults import faults as f
from splitbrain.sim.faults.records import FaultRecord

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult


def planned_healing_us(run: RunResult) -> int | None:
    """Return when the last fault ends, or None if none had an effect or one does not end."""
    records = run.fault_records
    effective = [record.fault for record in records if record.usage.touched]
    if all(fault.is_background for fault in effective):
        return None
    if any(_is_permanent(run, fault) for fault in effective):
        return None
    healed_us = run.startup_us
    for record in records:
        if (end_us := _planned_end_us(run, record, records)) is None:
            return None
        if isinstance(record.fault, f.Link) and record.fault.optional:
            end_us += _link_delay_us(record.fault)
        healed_us = max(healed_us, end_us)
    return healed_us


def _is_permanent(run: RunResult, fault: f.Fault) -> bool:
    if isinstance(fault, f.Crash) and fault.until_us is None:
        return bool(crashed_nodes(run))
    return fault.acts_at_restart or fault.does_lasting_damage


def _planned_end_us(run: RunResult, record: FaultRecord, plan: Sequence[FaultRecord]) -> int | None:
    fault = record.fault
    if record.usage.used_up_us is not None:
        return record.usage.used_up_us + fault.longest_delay_us
    if fault.until_us is not None:
        return fault.until_us + (fault.duplicate_us if isinstance(fault, f.Link) else 0)
    if fault.is_background:
        return fault.at_us if record.usage.fault in run.scenario.faults.faults else None
    if fault.without_end != "blocks":
        return fault.at_us + fault.longest_delay_us
    if fault.stops and record.acted and record.ended_us is None:
        return None
    # The fault lasts until the next entry of the kind that ends it, as a heal ends a partition.
    endings = (other for other in plan if f.NAMES.get(type(other.fault), "") == fault.ended_by)
    ends_us = (ending.began_us for ending in endings if ending.began_us >= fault.at_us)
    return min(ends_us, default=None)


def _link_delay_us(fault: f.Link) -> int:
    """Return a link's longest delay without ``duplicate_by``, which its end includes already."""
    return fault.longest_delay_us - (fault.duplicate_us if fault.duplicate else 0)
