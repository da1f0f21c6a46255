"""Shows the line with which a class declares that it needs its nodes back.

Suppose that all nodes ask the first one for a lock. If that node stays down, nobody gets the lock
again, which may be a bug or the design. Only the author knows, so the violation shows the choice.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain._runtime.remarks import Kind, Remark
from splitbrain._runtime.text import join_with_and
from splitbrain.protocols.assumptions import needed_kinds
from splitbrain.scenarios.checks.advised_results import with_relaxation
from splitbrain.scenarios.checks.checker_inputs import crashed_nodes
from splitbrain.scenarios.checks.declared_checks import is_declared_function
from splitbrain.scenarios.runs.fitting_record import is_general_search
from splitbrain.sim.check.result import Result, Violated

if TYPE_CHECKING:
    from splitbrain.scenarios.model import CheckSpec
    from splitbrain.scenarios.runs.result import RunResult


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
