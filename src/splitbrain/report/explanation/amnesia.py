"""Points out a violation that needs the restart of a watched program that stores nothing.

Many first Rafts leave out persistence. Almost any restart then violates something, and hides the
bugs that the author is looking for.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from splitbrain._runtime.text import join_nodes
from splitbrain.scenarios.checks.violation_kinds import failures
from splitbrain.sim.faults.faults import Crash, CrashLoop, Recover, Restart
from splitbrain.sim.faults.plan import Plan
from splitbrain.sim.programs.output import FileWrite

if TYPE_CHECKING:
    from splitbrain.report.explanation.witness import Witness
    from splitbrain.scenarios.runs.result import RunResult


def describe_amnesia(
    run: RunResult, witness: Witness, repeat: Callable[..., RunResult | None]
) -> str:
    """Return a note if a program that writes no file fails only with crashes, or else "".

    ``repeat(plan=…)`` repeats the run with another fault plan.
    """
    if not run.scenario.kinds.watched or run.cluster.recorder is None:
        return ""
    if any(type(seen) is FileWrite for _, _, seen, _ in run.observations):
        return ""
    restarted = _restarted_nodes(run, witness)
    crashes = Crash | CrashLoop | Recover | Restart
    others = tuple(fault for fault in run.initial_plan if not isinstance(fault, crashes))
    if not restarted or len(others) == len(run.initial_plan):
        return ""
    again = repeat(plan=Plan(others))
    if again is None or witness.kind in dict(failures(again)):
        return ""
    return (
        f"The program writes no file, so {join_nodes(restarted)} restarted with nothing, and "
        "without crashes this run does not have this failure. To test the rest, remove the "
        "`crash` faults, or give `nemesis: auto` the key `assumptions: {crashes: none}`"
    )


def _restarted_nodes(run: RunResult, witness: Witness) -> list[str]:
    crashed, restarted = set(), set()
    for at_us, node, kind in run.cluster.lifecycle:
        if kind == "crash" and (at_us, node) not in witness.details.delayed_starts:
            crashed.add(node)
        elif kind == "recover" and node in crashed and at_us <= witness.time_us:
            restarted.add(node)
    nodes = run.cluster.nodes
    return [
        node
        for node in run.scenario.nodes
        if node in restarted and getattr(nodes[node].process, "command_watch", None)
    ]
