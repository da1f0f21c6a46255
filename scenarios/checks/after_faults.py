"""What a run's clients achieved after its faults. Evidence from before a fault does not test it."""

from __future__ import annotations

from itertools import takewhile
from typing import TYPE_CHECKING, Any

from splitbrain.scenarios.checks.checker_inputs import stable_from
from splitbrain.scenarios.checks.failed_operations import describe_failures, has_succeeded
from splitbrain.scenarios.runs.failed_admin_operations import is_administrative
from splitbrain.sim.history.errors import HistoryError
from splitbrain.sim.history.from_simulation import call_to_op_key_value
from splitbrain.sim.units import format_duration

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult

_MIN_FAILURES = 3  # a call or two may still meet a connection that a fault broke


def describe_stall(run: RunResult) -> str:
    """Describe how operations kept failing after all faults had ended, or return ""."""
    latest = (one for one in reversed(run.history) if not is_administrative(one))
    failing = [*takewhile(lambda one: not has_succeeded(one), latest)]
    if len(failing) < _MIN_FAILURES or len(run.unused) == len(run.usage):
        return ""
    healed_us = max([stable_from(run), *(back_us for _, back_us in _outages(run))])
    failed = [one for one in reversed(failing) if one.outcome and one.invoked_us > healed_us]
    if len(failed) < _MIN_FAILURES or any(end_us > healed_us for _, end_us in _successes(run)):
        return ""
    return (
        f"no operation succeeded after the last fault ended at {format_duration(healed_us)}: "
        f"{describe_failures(failed)}. Lost data would go unnoticed; check that the nodes "
        "restart and the clients reconnect, or raise duration"
    )


def spans_crash(run: RunResult) -> bool | None:
    """Return whether operations succeeded both before a crash and after the node's recovery.

    It is None if the run gave no occasion: no node recovered from a crash that followed a success,
    or the scenario lists its faults and ends its workload before the recovery.
    """
    if not run.cluster.lifecycle or not (successes := _successes(run)):
        return None
    first_us = min(end_us for _, end_us in successes)
    backs = [back for crash, back in _outages(run) if first_us <= crash and back <= run.end_us]
    if not backs:
        return None
    back_us = min(backs)
    if any(start_us >= back_us for start_us, _ in successes):
        return True
    is_tried = any(one.invoked_us >= back_us and not is_administrative(one) for one in run.history)
    is_random = run.scenario.nemesis is not None or run.scenario.from_auto_nemesis
    return False if is_tried or is_random else None


def reads_across_crash(run: RunResult) -> bool:
    """Return whether some result shows data from before a crash.

    A result that no operation wrote, such as a counter's, may derive from any earlier success.
    """
    outages = _outages(run)
    first_us = min((end_us for _, end_us in _successes(run)), default=run.end_us)
    written_us: dict[tuple[Any, Any], int] = {}
    first_results: dict[str, Any] = {}
    for one in run.history:
        result = one.outcome.value if one.outcome and has_succeeded(one) else None
        try:
            name, key, value = call_to_op_key_value(one.call)
            written_us[key, value] = one.invoked_us
            since_us = written_us.get((key, result), first_us if result else run.end_us)
        except (HistoryError, TypeError):  # its values cannot be traced, so do not raise doubt
            return True
        if result is None or is_administrative(one):
            continue
        if value is not None and first_results.setdefault(name, result) == result:
            continue  # an update's constant acknowledgement
        if any(since_us <= crash and back <= one.invoked_us for crash, back in outages):
            return True
    return False


def _successes(run: RunResult) -> list[tuple[int, int]]:
    """Return when each successful client operation began and ended."""
    return [
        (one.invoked_us, one.completed_us or 0)
        for one in run.history
        if has_succeeded(one) and not is_administrative(one)
    ]


def _outages(run: RunResult) -> list[tuple[int, int]]:
    """Return the times of each crash and its recovery, which may lie after the end of the run."""
    outages, down = [], {}
    for at_us, node, kind in run.cluster.lifecycle:
        if kind == "crash":
            down[node] = at_us
        elif kind == "recover" and node in down:
            outages.append((down.pop(node), at_us))
    return outages + [(at_us, run.end_us + 1) for at_us in down.values()]
