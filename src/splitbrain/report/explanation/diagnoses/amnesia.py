"""Points out a violation after the restart of a watched program that stores nothing.

Many first Rafts leave out persistence. Almost any restart then violates something, and hides the
bugs that the author is looking for.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain._runtime.text import join_nodes
from splitbrain.sim.faults.faults import Crash, CrashLoop, Restart
from splitbrain.sim.programs.output import FileWrite

if TYPE_CHECKING:
    from splitbrain.report.explanation.violation.witness import Witness
    from splitbrain.scenarios.runs.result import RunResult


def describe_amnesia(run: RunResult, witness: Witness) -> str:
    """Return a note if a program that writes no file restarted, unless the crash was needless."""
    if not run.scenario.kinds.watched or run.cluster.recorder is None:
        return ""
    kept = (usage for usage in run.usage if usage.index not in witness.trials.needless)
    crashes = (usage for usage in kept if isinstance(usage.fault, Crash | CrashLoop | Restart))
    crashed = {node for usage in crashes for node in usage.targets}
    recovered = {
        node
        for at_us, node, kind in run.cluster.lifecycle
        if kind == "recover" and at_us <= witness.time_us
    }
    restarted = [
        node
        for node in run.scenario.nodes
        if node in crashed and node in recovered
        if getattr(run.cluster.nodes[node].process, "command_watch", None)
    ]
    if not restarted or any(type(seen) is FileWrite for _, _, seen, _ in run.observations):
        return ""
    return (
        f"The program writes no file, so {join_nodes(restarted)} restarted with nothing. To test "
        "the rest, remove the `crash` faults, or give `nemesis: auto` the key "
        "`assumptions: {crashes: none}`"
    )
