"""Runs a candidate with the class that the user's class extends, so that shrinking keeps the bug.

Suppose that a subclass of Raft elects no leader after a change of members. It elects none either if
one of two voters crashes for good, which is a smaller scenario. But nor does the bundled Raft, so
that scenario has lost the bug, and no fix could make it hold.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from splitbrain.report.explanation.reruns.departures.parents import own_ancestors
from splitbrain.scenarios.checks.violation_kinds import failures
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.process.class_loading import Protocol
from splitbrain.scenarios.process.class_under_test import under_test
from splitbrain.scenarios.process.node_kinds import Kinds
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.verdict.control import as_bundled
from splitbrain.scenarios.verdict.simulator import silence

Control = Callable[[Scenario], Scenario]
"""Replaces the user's classes in a scenario."""


def passing_controls(scenario: Scenario, seed: int) -> list[Control]:
    """Return each way to replace the user's subclasses with which the seed passes.

    The parent may be the user's too, and has its own defaults. The bundled class gets those of the
    subclass, and can run even if the scenario sets a parameter that only the subclass has.
    """
    tested = [*map(under_test, scenario.right.classes)]
    controls: list[Control] = []
    if any(one.defaults or any(own_ancestors(one.cls)) for one in tested):
        controls.append(_with_parents)
    if any(one.is_subclass for one in tested):
        controls.append(as_bundled)
    return [control for control in controls if passes(control, scenario, seed)]


def passes(control: Control, scenario: Scenario, seed: int) -> bool:
    """Return whether no check is violated. A run that ends at a violation is often inconclusive."""
    try:
        with silence():
            run = run_scenario(
                control(scenario), seed, trace=False, probing="in-place", supposes=False
            )
    except Exception:  # the scenario or its checks may need what only the subclass has
        return False
    return not failures(run)


def _with_parents(scenario: Scenario) -> Scenario:
    kinds = (replace(kind, protocol=_parent_of(kind.protocol)) for kind in scenario.right)
    return replace(scenario, right=Kinds(tuple(kinds)), mistake=None)


def _parent_of(protocol: Protocol) -> Protocol:
    tested = under_test(protocol.cls)
    parent = next(own_ancestors(tested.cls), tested.base if tested.is_subclass else None)
    if parent is None:
        return protocol
    path = f"{parent.__module__}:{parent.__qualname__}"
    return Protocol(path, path)
