"""Decides whether a class owes its ``eventually``, given the nodes that stay down.

Suppose that all nodes ask the first one for a lock. If that node stays down, nobody gets the lock
again, which may be a bug or the design. Only the author knows, so the violation shows the choice.
Once the class declares ``needs_back``, such a run is inconclusive, whoever chose the crash. So is
one in which no majority is left. A campaign still passes if its other seeds decide the property.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain._runtime.remarks import Kind, Remark
from splitbrain._runtime.text import join_with_and
from splitbrain.protocols.assumptions import declares
from splitbrain.scenarios.checks.advised_results import with_relaxation
from splitbrain.scenarios.checks.declared_checks import is_declared, is_declared_function
from splitbrain.scenarios.checks.inputs.checker_inputs import crashed_nodes
from splitbrain.scenarios.runs.fitting_record import is_general_search
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Obligation, Result, Violated

if TYPE_CHECKING:
    from collections.abc import Collection

    from splitbrain.protocols.values import NodeId
    from splitbrain.scenarios.model import CheckSpec
    from splitbrain.scenarios.process.node_kinds import Kinds
    from splitbrain.scenarios.runs.result import RunResult

NODES_DOWN = Obligation("nodes-stay-down", "runs")


def why_not_owed(kinds: Kinds, down: Collection[NodeId]) -> str:
    """Return why the properties under ``eventually`` need not hold without ``down``, or ""."""
    for kind in kinds:
        lost = [node for node in kind.nodes if node in down]
        if not lost:
            continue
        stay_down = f"{join_with_and(lost)} {'stays' if len(lost) == 1 else 'stay'} down"
        if not kinds.needed_back.isdisjoint(("all", kind.name)):
            return f"{stay_down}, which `needs_back` rules out"
        if 2 * len(lost) >= len(kind.nodes):
            of_kind = f" of the kind {kind.name}" if kind.name else ""
            return f"{stay_down}, which leaves no majority{of_kind}"
    return ""


def withdraw_if_not_owed(run: RunResult, spec: CheckSpec, result: Result) -> Result:
    """Make a violation of a class's liveness unknown if it lacked nodes that it may count on."""
    kinds = run.scenario.right
    if not _violates_liveness(spec, result):
        return result
    # The general search also adds bundled checks, for which its failures advise `needs_back`.
    if not (is_declared(spec, kinds) or (is_general_search(run.scenario) and kinds.needed_back)):
        return result
    if why := why_not_owed(kinds, crashed_nodes(run)):
        return Evidence().lacks(NODES_DOWN, f"the property need not hold, because {why}")
    return result


def _violates_liveness(spec: CheckSpec, result: Result) -> bool:
    if not isinstance(result, Violated):
        return False
    return spec.id == "eventually-always" or bool(result.obligation and result.obligation.liveness)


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
    """Advise ``needs_back`` for a violation of liveness in which a search has kept a node down."""
    scenario = run.scenario
    if not isinstance(result, Violated) or result.relaxation or not scenario.from_auto_nemesis:
        return result
    is_ours = is_general_search(scenario) or is_declared_function(spec, scenario.right)
    if not (_violates_liveness(spec, result) and is_ours):
        return result
    down, declared = crashed_nodes(run), scenario.right.needed_back
    kinds = {kind.name or "all" for node in down for kind in scenario.right.at(node)}
    if "all" in declared or kinds <= declared:
        return result
    quoted = ", ".join(f'"{kind}"' for kind in sorted(kinds | declared))
    value = quoted if len(kinds | declared) == 1 else f"({quoted})"
    condition = f"by design it needs {join_with_and(down)} back"
    line = f"@sb.assumes(needs_back={value})"
    return with_relaxation(result, Remark(condition, Kind.RELAXATION, advice=f"declare {line}"))
