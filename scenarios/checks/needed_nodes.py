"""Shows the line with which a class declares that it needs its nodes, or needs them back.

Suppose that all nodes ask the first one for a lock. If that node stays down, nobody gets the lock
again, which may be a bug or the design. Only the author knows, so the violation shows the choice.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain._runtime.remarks import Kind, Remark
from splitbrain._runtime.text import join_with_and
from splitbrain.protocols.assumptions import declares, needed_kinds
from splitbrain.scenarios.checks.advised_results import with_relaxation
from splitbrain.scenarios.checks.checker_inputs import crashed_nodes
from splitbrain.scenarios.checks.declared_checks import is_declared_function
from splitbrain.scenarios.runs.fitting_record import is_general_search
from splitbrain.sim.check.result import Result, Violated

if TYPE_CHECKING:
    from splitbrain.scenarios.model import CheckSpec
    from splitbrain.scenarios.runs.result import RunResult


def with_crashes_advice(run: RunResult, result: Result) -> Result:
    """Point out a crashed kind of node that does not declare ``crashes``, although another does."""
    scenario = run.scenario
    if not isinstance(result, Violated) or result.relaxation or not is_general_search(scenario):
        return result
    silent = [kind for kind in scenario.kinds if not declares(kind.protocol.cls, "crashes")]
    if len(silent) == len(scenario.kinds.each) or "crashes" in scenario.assumptions:
        return result
    until_us = result.counterexample.time_us
    lifecycle = run.cluster.lifecycle
    crashed = {node for at_us, node, event in lifecycle if event == "crash" and at_us <= until_us}
    kind = next((kind for kind in silent if crashed.intersection(kind.nodes)), None)
    if kind is None:
        return result
    condition = f"by design no {kind.name} crashes"
    name = kind.protocol.cls.__name__
    advice = f'declare @sb.assumes(crashes="none") on {name}, since each kind has its own `crashes`'
    return with_relaxation(result, Remark(condition, Kind.RELAXATION, advice=advice))


def with_needs_back_advice(run: RunResult, spec: CheckSpec, result: Result) -> Result:
    """Add that line to a violation of liveness in which a search has kept a node down."""
    scenario = run.scenario
    if not isinstance(result, Violated) or result.relaxation or not scenario.from_auto_nemesis:
        return result
    is_liveness = spec.id == "eventually-always" or (
        result.obligation is not None and result.obligation.liveness
    )
    is_ours = is_general_search(scenario) or is_declared_function(spec, scenario.right)
    if not (is_liveness and is_ours):
        return result
    down, declared = crashed_nodes(run), needed_kinds(scenario.right.classes)
    kinds = {kind.name or "all" for node in down for kind in scenario.right.at(node)}
    if "all" in declared or kinds <= declared:  # no node is down, or by a fault of the user's
        return result
    quoted = ", ".join(f'"{kind}"' for kind in sorted(kinds | declared))
    value = quoted if len(kinds | declared) == 1 else f"({quoted})"
    condition = f"by design it needs {join_with_and(down)} back"
    line = f"@sb.assumes(needs_back={value})"
    return with_relaxation(result, Remark(condition, Kind.RELAXATION, advice=f"declare {line}"))
