"""Gives the check ``agreement`` a run's observations, and the values that its servers returned."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any

from splitbrain.protocols.contract import declaration_of
from splitbrain.sim.check.agreement import Answer, check_agreement_and_validity
from splitbrain.sim.check.result import Result

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult


def check_agreement(run: RunResult, p: Mapping[str, Any]) -> Result:
    """Check that the servers learned one proposed value, and returned no other."""
    byzantine = run.cluster.byzantine
    return check_agreement_and_validity(
        run.settled,
        run.attached["agreement"],
        byzantine,
        {kind for cls in run.scenario.kinds.classes for kind in declaration_of(cls).emits},
        servers=sum(node not in byzantine for node in run.scenario.nodes),
        answers=list(_answers(run)),
    )


def _answers(run: RunResult) -> Iterator[Answer]:
    """Yield the results of the bundled ``Propose``. A user's own operation may return anything."""
    from splitbrain.protocols.consensus.paxos import PaxosServer, Propose

    servers = run.cluster.non_byzantine_nodes
    for record in run.history:
        if not (isinstance(record.call, Propose) and record.node in servers):
            continue
        if record.outcome is None or record.outcome.kind != "ok":
            continue
        # A protocol that is written from scratch may merely acknowledge the proposal.
        value = record.outcome.value
        if value is not None or isinstance(servers[record.node].process, PaxosServer):
            yield Answer(record.completed_us or 0, value, record)
