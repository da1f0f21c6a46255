"""The fault targets that only a scenario can resolve: its node kinds, and ``coordinator``."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial

from splitbrain.protocols.contract import declaration_of
from splitbrain.protocols.values import NodeId
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.process.node_kinds import Kinds
from splitbrain.sim.faults.target_resolver import TargetRules

COORDINATOR = "coordinator"


def inferred_roles(kinds: Kinds | None) -> tuple[str, ...]:
    """Return ``coordinator`` for a commit protocol that does not define that name itself."""
    if kinds is None or not any("Began" in declaration_of(cls).emits for cls in kinds.classes):
        return ()
    return () if COORDINATOR in (*kinds.roles, *kinds.named) else (COORDINATOR,)


def target_rules(
    scenario: Scenario, latest_coordinator: Callable[[], NodeId | None]
) -> TargetRules:
    """Return the rules for a run.

    ``latest_coordinator`` finds the node that began the run's latest transaction. Until there is
    one, ``coordinator`` is the node of the workload's first operation, as in the timeline.
    """

    def find_coordinator() -> list[NodeId]:
        first = min(scenario.workload, key=lambda item: item.at_us, default=None)
        node = latest_coordinator() or (None if first is None else first.node)
        return [] if node is None else [node]

    groups: dict[str, Callable[[], Sequence[NodeId]]] = {
        kind: partial(tuple, nodes) for kind, nodes in scenario.kinds.named.items()
    }
    if inferred_roles(scenario.kinds):
        groups[COORDINATOR] = find_coordinator
    release = scenario.release
    return TargetRules(
        groups,
        release.picks_affected_nodes,
        release.sizes_shapes_over_servers,
        release.shapes_need_target,
    )
