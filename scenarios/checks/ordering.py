"""The check of distributed snapshots, and metrics for logical clocks and mutual exclusion."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Any

from splitbrain.protocols.contract import kind_of
from splitbrain.sim.check.clocks import clock_metrics
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Result
from splitbrain.sim.check.snapshots import CONSERVATION, NEEDS_BALANCE, check_snapshot_totals

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult


def check_snapshots(run: RunResult) -> Result:
    """Check that each snapshot adds up to the sum of the balances before the nodes booted."""
    total = run.attached["snapshots"]
    if total is None:
        why = f"nothing to check: expected {NEEDS_BALANCE}"
        return Evidence().undecided(CONSERVATION, why, NEEDS_BALANCE)
    return check_snapshot_totals(run.honest(run.settled), run.scenario.nodes, total)


def clocks(run: RunResult) -> dict[str, Any]:
    """Measure how many events are concurrent, and how far hybrid clocks run ahead.

    The results are the number of events, the fraction of event pairs that are concurrent, and the
    lead of hybrid clocks over physical time.
    """
    return clock_metrics(run.honest(run.settled))


def critical_sections(run: RunResult) -> dict[str, Any]:
    """Count critical-section entries, and the messages sent per entry."""
    observations = run.honest(run.settled)
    entered = Counter(node for _, node, seen, _ in observations if kind_of(seen) == "Entered")
    entries = entered.total()
    return {
        "entries": entries,
        "messages_per_entry": round(run.cluster.network.sent / entries, 2) if entries else None,
        "by_node": dict(sorted(entered.items())),
    }
