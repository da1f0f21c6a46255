"""The Hypothesis strategy for whole scenarios."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from hypothesis import strategies as st

from splitbrain.protocols.values import NodeId
from splitbrain.scenarios.model import AUTO
from splitbrain.scenarios.process.node_kinds import parse_kinds
from splitbrain.scenarios.reading.errors import ScenarioError
from splitbrain.sim.faults.plan import Plan, serialize_plan
from splitbrain.sim.testing.fault_strategies import fault_plans, max_time_of_strategy
from splitbrain.sim.testing.strategies import Nodes, Raw, networks
from splitbrain.sim.units import format_duration, parse_duration
from splitbrain.sim.validation import FieldError
from splitbrain.testing.auto_faults import AutoFaults


def _node_ids(protocol: object, nodes: Nodes | Mapping[str, Nodes]) -> list[NodeId]:
    """List the node ids as a scenario file does: numbering continues from one kind to the next."""
    if isinstance(protocol, Mapping) and not (
        isinstance(nodes, Mapping) and nodes.keys() == protocol.keys()
    ):
        example = dict.fromkeys(protocol, 3)
        raise FieldError(nodes, f"the nodes of each kind, such as {example}", path=("nodes",))
    ids: list[NodeId] = []
    for group in nodes.values() if isinstance(nodes, Mapping) else (nodes,):
        if isinstance(group, int) and group > 0:
            ids += [f"n{len(ids) + number}" for number in range(1, group + 1)]
        elif isinstance(group, list | tuple) and group:
            ids += group
        else:
            raise FieldError(group, "a positive count or a list of node ids", path=("nodes",))
    return ids


def _require_clients(protocol: object, subject: object) -> None:
    """Reject traffic for a protocol without clients, before Hypothesis shrinks that error."""
    try:
        kinds = parse_kinds(protocol)
    except FieldError:  # a class may be importable only once the test runs
        return
    if not kinds.serving:
        hint = (
            "replace traffic= with workload=, a list of the protocol's operations such as "
            '[{"at": "1s", "node": "n1", "invoke": NAME, "with": {...}}]'
        )
        raise FieldError(subject, "a protocol that serves clients", path=("traffic",), hint=hint)


def scenarios(
    protocol: str | type | Mapping[str, str | type],
    *,
    nodes: Nodes | Mapping[str, Nodes] = 3,
    duration: str = "10s",
    checks: Sequence[Any] = (),
    parameters: Mapping[str, Any] | None = None,
    faults: st.SearchStrategy[Plan] | None = None,
    traffic: st.SearchStrategy[Raw] | None = None,
    link: st.SearchStrategy[Raw] | None = None,
    **keys: Any,
) -> st.SearchStrategy[Raw]:
    """Return a strategy for scenarios of ``protocol`` with generated faults, traffic and links.

    Args:
        protocol: A protocol name, a class or ``module:Class``; or one for each node kind.
        nodes: A number of nodes or their ids; or either of these for each node kind.
        duration: Simulated length of the run.
        checks: The checks to run, as in a scenario file.
        parameters: The protocol's parameters.
        faults: A strategy such as ``fault_plans``. The default generates faults as
            ``nemesis: auto`` does, to suit the protocol's time scale and assumptions. Those faults
            end by the middle of the run, and Hypothesis shrinks them by removing one at a time.
        traffic: A strategy such as ``workloads``. The default is no traffic.
        link: A strategy for the network. The default is ``networks()``. If the faults are the
            default ones too, it omits any loss or latency that the protocol's assumptions rule out.
        **keys: Further scenario keys, such as ``time_scale`` and ``assumptions``, which are copied
            unchanged. The exception is ``nemesis="auto"``, which generates the default faults in
            addition to your ``faults``.

    Raises:
        FieldError: If ``nodes`` is invalid, a fault or call could fall after the run's end, or
            ``traffic`` is given for a protocol that serves no clients; that takes ``workload=``.
    """
    end_us = parse_duration(duration)
    names = _node_ids(protocol, nodes)
    is_auto = faults is None
    # As a scenario key, the nemesis would draw from the seed, which Hypothesis cannot shrink.
    if keys.get("nemesis") == AUTO:
        is_auto, _ = True, keys.pop("nemesis")
    for name, strategy in (("faults", faults), ("traffic", traffic)):
        if (last_us := max_time_of_strategy(strategy)) > end_us:
            allowed = f"at most the duration, {duration}"
            raise FieldError(format_duration(last_us), allowed, path=(name, "until"))
    subject = (
        " and ".join(protocol)
        if isinstance(protocol, Mapping)
        else getattr(protocol, "__name__", protocol)
    )
    if traffic is not None:
        _require_clients(protocol, subject)
    head: Raw = {"name": "drawn", "title": f"A drawn scenario of {subject}", "protocol": protocol}
    head |= {"parameters": dict(parameters or {}), "nodes": nodes}
    links = networks() if link is None else link
    if not isinstance(links, st.SearchStrategy):
        raise FieldError(link, "a strategy", path=("link",), hint="wrap a fixed link in st.just")
    auto = AutoFaults(until_us=end_us // 2, last_call_us=max_time_of_strategy(traffic))

    @st.composite
    def draw_scenario(draw: st.DrawFn) -> Raw:
        raw = {**head, "link": draw(links)}
        raw["faults"] = [] if faults is None else serialize_plan(draw(faults))
        if traffic is not None:
            raw["traffic"] = {**draw(traffic)}
        raw |= {"checks": list(checks), "duration": duration, **keys}
        if not is_auto:
            return raw
        try:
            return auto.add_to(auto.with_assumed_link(raw) if link is None else raw, draw)
        except ScenarioError:  # the test may complete the scenario; if not, `check` reports this
            more = serialize_plan(draw(fault_plans(names, until=end_us // 2)))
            return {**raw, "faults": [*raw["faults"], *more]}

    return draw_scenario()
