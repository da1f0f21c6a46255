"""Build a model for the model checker from a scenario's protocol, nodes, operations and checks.

A model is untimed, so the scenario's latencies, durations, faults and nemesis are ignored. Budgets
bound the number of crashes and dropped messages instead. Clients are the same processes as in the
simulator, and invoke their operations sequentially.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.values import MS, NodeId
from splitbrain.scenarios.checks.declared_checks import declared_in, with_declared_checks
from splitbrain.scenarios.loader import from_value, load_scenario, read_raw
from splitbrain.scenarios.model import AUTO, Scenario
from splitbrain.scenarios.process.node_kinds import Kinds
from splitbrain.scenarios.process.profiles import without_defaults
from splitbrain.scenarios.process.registry import resolve
from splitbrain.scenarios.reading.fault_model import fault_model
from splitbrain.scenarios.searches.class_scenarios import is_from_scratch
from splitbrain.scenarios.searches.named_kinds import classes_named, names_kinds
from splitbrain.scenarios.traffic.argument_types import field_types, has_payload
from splitbrain.scenarios.traffic.client_processes import client_process
from splitbrain.scenarios.traffic.drawn_calls import invoked_in, sample_calls
from splitbrain.scenarios.traffic.membership_roles import roles_in
from splitbrain.scenarios.traffic.workload import started_callers
from splitbrain.search.model_checking.checks import with_checks
from splitbrain.search.model_checking.client_calls import (
    traffic_calls_by_client,
    workload_calls_by_node,
)
from splitbrain.sim.check.replicated_log import FIELDS
from splitbrain.sim.cluster.twins import SUFFIX
from splitbrain.sim.explore.model import Model
from splitbrain.sim.links.latency import Constant
from splitbrain.sim.validation import FieldError, unknown_name_error

DRAW_LEFT_OUT = "the scenario's draw: only the base configuration is explored"


def load_to_explore(name: str, changes: tuple[str, ...] = ()) -> tuple[Scenario, list[str]]:
    """Load a scenario for model checking, without its faults, nemesis, clocks and metrics.

    Dropping these sections lets the caller change the number of nodes. Return the scenario and
    messages that tell the user what was dropped.
    """
    raw = read_raw(name)
    timed = [key for key in ("faults", "nemesis", "clocks") if raw.get(key)]
    bare = ("faults=[]", "nemesis=null", "clocks={}", "metrics=[]", "draw=null")
    hint = "the search uses --crashes, --drops, --duplicates and --partitions instead"
    left_out = [f"the scenario's {' and '.join(timed)}: {hint}"] if timed else []
    if raw.get("draw"):
        left_out.append(DRAW_LEFT_OUT)
    return load_scenario(name, (*changes, *bare)), left_out


def model_of_scenario(
    scenario: Scenario,
    *,
    calls: int | None = None,
    clients: int = 2,
    seed: int = 1,
    twins: Sequence[NodeId] = (),
    **budgets: Any,
) -> tuple[Model, list[str]]:
    """Convert a scenario to a model for the model checker, and return (model, notes).

    The notes tell the user which parts of the scenario the model omits.

    Args:
        scenario: The scenario to model.
        calls: The maximum number of operations per client. None keeps all scripted operations, and
            two repeated or generated ones.
        clients: The number of clients with randomly generated operations.
        seed: The seed for generating operations.
        twins: Byzantine nodes, each of which runs as two copies under one identity.
        **budgets: Fields of `Model`, such as ``crashes``. By default, ``network`` is ``"fifo"`` if
            the scenario `has_fifo_links`.
    """
    if scenario.kinds.has_programs:
        raise FieldError(
            str(scenario.kinds),
            "process classes: the model checker copies states, and a program cannot be copied",
            path=("protocol",),
            hint="fuzz it with `splitbrain fuzz`",
        )
    if callers := started_callers(scenario.workload, scenario.kinds):
        allowed = "operations: the model checker fixes its calls in advance, and runs no caller"
        hint = "use `splitbrain fuzz`, or explore a scenario whose `workload` lists the calls"
        raise FieldError(callers[0], allowed, path=("workload",), hint=hint)
    for item in scenario.workload:
        if roles := roles_in(item.arguments.get("changes"), scenario.kinds.roles, scenario.nodes):
            allowed = "a node in a membership change: the model checker fixes its calls in advance"
            raise FieldError(roles[0], allowed, path=("workload",))
    traffic, make = scenario.traffic, scenario.maker()
    nodes = {node: make(node) for node in scenario.nodes}
    operations, more = workload_calls_by_node(scenario, calls)
    left_out = []
    if more:
        noun = "calls" if more > 1 else "call"
        left_out.append(f"{more} more {noun} of the workload")
    if any(item.node is None for item in scenario.workload):
        left_out.append("random or role-based call targets: nodes are called round-robin instead")
    if traffic is not None:
        first = traffic_calls_by_client(traffic, clients, calls, seed)
        operations |= first
        kinds = scenario.kinds
        for name in first:
            nodes[name] = client_process(kinds.client, traffic, name, kinds.servers)
        if traffic.names_servers:
            left_out.append("the servers that the calls name: a client may ask any server instead")
        if not traffic.calls:
            left_out.append(f"the traffic after the first calls of {len(first)} clients")
    if any(item.reuse for item in scenario.workload):
        left_out.append("`reuse`: the calls keep the arguments under `with`")
    if scenario.simpy:
        left_out.append("the SimPy processes, with their operations and faults")
    if scenario.faults.faults or scenario.nemesis is not None:
        left_out.append("the scenario's faults: enable faults with budgets (--crashes, --drops, …)")
    crashable = budgets.pop("crashable", None) or tuple(scenario.nodes)
    for node in twins:
        if node not in scenario.nodes:
            raise unknown_name_error(node, scenario.nodes, "a node", ("twin",))
        nodes[node + SUFFIX] = nodes[node]
    if budgets.get("network") is None:
        is_auto = scenario.nemesis == AUTO or scenario.from_auto_nemesis
        # Symmetry reduction does not support FIFO links.
        is_fifo = not budgets.get("symmetric") and has_fifo_links(scenario, is_auto=is_auto)
        budgets["network"] = "fifo" if is_fifo else "multiset"
    twin_of = {node + SUFFIX: node for node in twins}
    model = Model(nodes=nodes, operations=operations, crashable=crashable, twins=twin_of, **budgets)
    model, omitted_checks = with_checks(model.but(kinds=scenario.kinds.named), scenario)
    return model, [*left_out, *omitted_checks]


def has_fifo_links(scenario: Scenario, *, is_auto: bool) -> bool:
    """Return whether a scenario's links are declared to deliver in order.

    An assumption of FIFO counts only if a simulation would respect it, as ``nemesis: auto`` does
    (``is_auto``). Otherwise links that reorder are there to show what happens without it.
    """
    topology, nodes = scenario.topology, scenario.nodes
    links = [link for a in nodes for b in nodes if (link := topology.link(a, b))]
    if links and all(link.fifo for link in links):
        return True
    return fault_model(scenario).assumptions.fifo and all(
        not link.reorder and (is_auto or link.fifo or isinstance(link.latency, Constant))
        for link in links
    )


def model_of_protocol(
    path: str, count: int, mistake: str | None = None, **budgets: Any
) -> tuple[Model, list[str]]:
    """Build a model of ``count`` nodes, n1, n2, …, that run a protocol with default parameters."""
    return model_of_scenario(bare_scenario(path, count, mistake), **budgets)


def bare_scenario(
    path: str, count: int | Mapping[str, int], mistake: str | None = None
) -> Scenario:
    """Build a scenario with ``count`` nodes of a protocol, and no faults.

    It has a workload only if a class written from scratch declares properties.
    """
    protocol: str | Mapping[str, str]
    if names_kinds(path):
        protocol = classes_named(path)
        classes = [resolve(name).cls for name in protocol.values()]
    else:
        protocol, classes = path, [resolve(path, mistake).cls]
    has_log = any(set(FIELDS) <= set(spec_of(cls).fields) for cls in classes)
    raw: dict[str, Any] = {
        "name": "explored",
        "title": f"{path} alone",
        "protocol": protocol,
        "nodes": count,
        "link": {"latency": "1ms"},
        "checks": ["replicated-log"] if has_log else [],
        "duration": "1s",
    }
    if mistake is not None:
        raw["mistake"] = mistake
    raw = without_defaults(raw)
    scenario = from_value(raw)
    if not declared_in(scenario.right):
        return scenario
    if all(map(is_from_scratch, scenario.right.classes)):
        raw["workload"] = _racing_calls(scenario.right)
    return from_value(with_declared_checks(raw))


def _racing_calls(kinds: Kinds) -> list[dict[str, Any]]:
    """Call each operation at two nodes, which compete with different and with equal arguments.

    A payload is never equal.
    """
    by_operation: dict[str, list[dict[str, Any]]] = {}
    for call in sample_calls(kinds, MS):
        by_operation.setdefault(call["invoke"], []).append(call)
    hints = {operation.__name__: field_types(operation) for operation in invoked_in(kinds)}
    calls = []
    for name, (first, second, *later) in by_operation.items():
        drawn = [call.get("with", {}) for call in (second, *later)]
        others = [one for one in drawn if one != first.get("with", {})]
        if not others:
            calls += [first, second]
            continue
        calls += [first, {**second, "with": others[0]}]
        payloads = [key for key in first["with"] if has_payload(hints[name].get(key))]
        if len(payloads) < len(first["with"]) and (len(others) > 1 or not payloads):
            new = {key: others[1][key] for key in payloads}
            calls.append({**second, "with": {**first["with"], **new}})
    return calls


def limits(texts: tuple[str, ...]) -> Mapping[str, int]:
    """Parse ``FIELD=N`` strings into bounds on state fields. Raise FieldError if malformed."""
    limits: dict[str, int] = {}
    for text in texts:
        name, _, value = text.partition("=")
        if not name.isidentifier() or not value.isdigit():
            raise FieldError(text, "FIELD=N, such as current_term=2", path=("limit",))
        limits[name] = int(value)
    return limits
