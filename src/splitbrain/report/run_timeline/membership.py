"""Membership changes, as facts: the requests, and the configurations that they commit."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any

from splitbrain.protocols.contract import field_of
from splitbrain.report.run_timeline.facts import Fact, format_nodes, group_by
from splitbrain.report.run_timeline.faults import RoleAt, intervention_fact
from splitbrain.report.run_timeline.operations import MEMBERSHIP_CHANGE
from splitbrain.report.run_timeline.values import as_data
from splitbrain.sim.check.observation_kinds import documented_kind

if TYPE_CHECKING:
    from splitbrain.report.run_timeline.record import RunRecord
    from splitbrain.sim.cluster import OperationRecord

_MAX_REQUESTS = 4
# What each class of change asks for, with one node and with several.
_CHANGES = {
    "AddVoter": ("make {} a voter", "make {} voters"),
    "AddLearner": ("make {} a learner", "make {} learners"),
    "Remove": ("remove {}", "remove {}"),
    "Update": ("update {}", "update {}"),
}


def request_facts(record: RunRecord, role_at: RoleAt) -> Iterator[Fact]:
    """Yield each request that was not rejected, as a fault: it may cost the cluster its majority.

    If there are many, the committed configurations stand for those that succeeded.
    """
    requests = [one for one in record.history if type(one.call).__name__ == MEMBERSHIP_CHANGE]
    left_out = ("fail", "ok") if len(requests) > _MAX_REQUESTS else ("fail",)
    for request in requests:
        changes = _changes_of(request)
        if not changes or (request.outcome and request.outcome.kind in left_out):
            continue
        role = role_at(request.node, request.invoked_us)
        asked = f"{request.node} ({role})" if role else request.node
        clauses = [
            _describe_change(kind, [change["node"] for change in same])
            for kind, same in group_by(changes, lambda change: change["$"]).items()
        ]
        text = f"{asked} is asked to {' and '.join(clauses)}"
        nodes = tuple(dict.fromkeys(change["node"] for change in changes))
        yield intervention_fact(request.invoked_us, nodes, text, "membership change")


def _changes_of(request: OperationRecord) -> list[dict[str, Any]]:
    """Return a request's changes as a trace has them. A user's class of that name has none."""
    changes = as_data(request.call).get("changes")
    if not isinstance(changes, list):
        return []
    return [
        one
        for one in changes
        if isinstance(one, dict) and one.get("$") in _CHANGES and "node" in one
    ]


def _describe_change(kind: str, nodes: Sequence[str]) -> str:
    singular, plural = _CHANGES[kind]
    return (singular if len(nodes) == 1 else plural).format(format_nodes(nodes))


def find_configurations(record: RunRecord) -> list[tuple[int, str, Any]]:
    """Return when and where each configuration was first committed, and the configuration."""
    first: dict[object, tuple[int, str, Any]] = {}
    for at, node, seen, _ in record.honest:
        if documented_kind(seen, ["ConfigurationChanged"]):
            first.setdefault(field_of(seen, "index"), (at, node, field_of(seen, "configuration")))
    return [*first.values()]


def membership_facts(record: RunRecord) -> Iterator[Fact]:
    """Yield each configuration that is not joint, when the first node commits it."""
    for number, (at, node, configuration) in enumerate(find_configurations(record)):
        if not field_of(configuration, "voters_outgoing"):
            text = f"the voters become {format_nodes(field_of(configuration, 'voters', ()))}"
            if learners := format_nodes(field_of(configuration, "learners", ())):
                text += f", and the learners {learners}"
            yield Fact(at, "membership", _describe_memberships, (node,), text=text, key=number)


def _describe_memberships(facts: Sequence[Fact]) -> str:
    last = facts[-1].text
    return f"{len(facts)} membership changes; {last}" if len(facts) > 1 else last
