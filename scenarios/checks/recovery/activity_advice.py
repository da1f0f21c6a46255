"""Says which setting kept a run's operations from testing anything, and what to write instead."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import TYPE_CHECKING

from splitbrain._runtime.text import join_first, join_with_or
from splitbrain.protocols.clients.messages import NOT_LEADER
from splitbrain.protocols.commit.transactions import Transact
from splitbrain.protocols.machines import is_read_only
from splitbrain.scenarios.checks.inputs.failed_operations import has_succeeded
from splitbrain.scenarios.checks.recovery.service_limits import (
    describe_missed_leader,
    pinned_servers,
    unasked_leader,
)
from splitbrain.scenarios.traffic.client_processes import Directions
from splitbrain.scenarios.traffic.workload import operations_of
from splitbrain.sim.check.commit import DECISIONS
from splitbrain.sim.check.linearizable.activity import OBSERVED
from splitbrain.sim.check.result import Result, Unknown
from splitbrain.sim.validation import format_flow

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult


def with_activity_advice(run: RunResult, result: Result) -> Result:
    """Add the cause and a remedy to a result that lacks activity, if the cause is known."""
    if not (isinstance(result, Unknown) and result.vacuous):
        return result
    advice = _on_unread_keys(run) if result.obligation == OBSERVED else _on_pinned_clients(run)
    advice = advice or _on_script(run)
    if result.obligation == DECISIONS:
        advice = advice or describe_missing_activity(run)
    return replace(result, why=f"{result.why}; {advice}") if advice else result


def describe_missing_activity(run: RunResult) -> str:
    """Name the section to add if the scenario has nothing that could invoke an operation."""
    scenario, kinds = run.scenario, run.scenario.kinds
    if run.history or scenario.traffic is not None or scenario.workload or scenario.simpy:
        return ""
    if kinds.serving:
        return "the scenario has no `traffic`; add `traffic: {clients: 3}`"
    operations = [name for cls in kinds.classes for name in operations_of(cls)]
    if not operations or kinds.has_programs:  # a program may record operations by itself
        return ""
    return f"the scenario has no `workload`; add one that invokes {join_with_or(operations[:3])}"


def refused_script_warnings(run: RunResult) -> Iterator[str]:
    """Warn if every scripted write went to a server that does not lead."""
    directed = run.cluster.get_or_create_shared_state(Directions).servers
    writes = [run.history[n] for n in directed if not is_read_only(run.history[n].call)]
    if writes and all(call.outcome and call.outcome.value == NOT_LEADER for call in writes):
        yield (
            "every scripted write was refused, because its server was not the leader. A call asks "
            "only the server that it names; name `leader` in its place, or none"
        )


def _on_script(run: RunResult) -> str:
    traffic = run.scenario.traffic
    if traffic is None or not (traffic.calls and traffic.names_servers):
        return ""
    return "the script needs a write that succeeds, and a later successful read of its key"


def _on_pinned_clients(run: RunResult) -> str:
    """Explain that nothing succeeded because Raft's leader is a server that no client asks."""
    if not run.history or any(map(has_succeeded, run.history)):
        return ""
    if (leader := unasked_leader(run)) is None:
        return ""
    asked = pinned_servers(run)
    # Only a server that is up and knows the leader could pass a request on.
    nodes = (run.cluster.nodes[name] for name in asked)
    followers = [node.process for node in nodes if node.up and node.process.leader == leader]
    if any(server.options.forward for server in followers):
        return ""
    remedy = f"`traffic.clients: {len(run.scenario.nodes)}` gives each server a client"
    if followers:
        remedy = f"`parameters.forward: true` passes their requests on, and {remedy}"
    return f"{describe_missed_leader(asked, leader)}. {remedy}"


def _on_unread_keys(run: RunResult) -> str:
    """Explain that the transactions read none of the keys that they write."""
    read: set[str] = set()
    written: set[str] = set()
    first_writer = None
    for record in run.history:
        call = record.call
        if not isinstance(call, Transact):
            continue
        read.update(call.read)
        written.update(call.write, call.add)
        if first_writer is None and (call.write or call.add) and has_succeeded(record):
            first_writer = call
    if first_writer is None or read & written:
        return ""
    key = min([*first_writer.write, *first_writer.add])
    keys = format_flow([*first_writer.read, key])
    cause = "no transaction reads anything"
    if read:
        cause = f"the transactions read only {join_first(sorted(read), 2)}, which none writes"
    return f"{cause}. Give the one that writes {key} `read: {keys}`"
