"""Select the first few operations of each client in a scenario, without their timing."""

from __future__ import annotations

from dataclasses import replace
from random import Random
from typing import Any

from splitbrain.protocols.client import ok
from splitbrain.protocols.values import NodeId
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.traffic.generators import CommandGenerator
from splitbrain.scenarios.traffic.spec import Traffic
from splitbrain.scenarios.traffic.workload import call_of, nodes_handling, operation_class

DEFAULT_CALLS_PER_CLIENT = 2
"""The default number of operations per client, for repeated or randomly generated operations."""
Calls = dict[NodeId, tuple[Any, ...]]
_TRIES = 1_000


def workload_calls_by_node(scenario: Scenario, max_calls: int | None = None) -> tuple[Calls, int]:
    """Return the workload's operations per node in time order, and the number omitted.

    Operations that target a random node or a role are assigned to nodes round-robin, and are
    treated as coming from a single client. ``max_calls`` limits the operations per client. If it is
    None, only repeating operations are limited, to `DEFAULT_CALLS_PER_CLIENT`.
    """
    due = [
        (item.at_us + number * item.every_us, item, number + 1)
        for item in scenario.workload
        for number in range(item.times)
    ]
    by_node: Calls = {}
    taken: dict[Any, int] = {}
    round_robin = 0
    for _, item, number in sorted(due, key=lambda call: call[0]):
        one_off = max_calls is None and item.times == 1
        if not one_off:
            taken[item.node] = taken.get(item.node, 0) + 1
            if taken[item.node] > (DEFAULT_CALLS_PER_CLIENT if max_calls is None else max_calls):
                continue
        operation = operation_class(scenario.kinds, item.invoke, item.node)
        nodes = nodes_handling(scenario.kinds, operation)
        node = item.node or nodes[round_robin % len(nodes)]
        round_robin += item.node is None
        call = call_of(item, operation, number)
        by_node[node] = (*by_node.get(node, ()), call)
    return by_node, len(due) - sum(map(len, by_node.values()))


def traffic_calls_by_client(
    traffic: Traffic, clients: int, max_calls: int | None, seed: int
) -> Calls:
    """Return the operations that each client invokes during model checking.

    If the scenario scripts its client calls, those are used. Otherwise operations are drawn for
    ``clients`` clients from the command probabilities in ``traffic.mix``. They all use one key, so
    that they can conflict. Where possible, odd-numbered clients write and the others read; a
    single client reads after a write that returned nothing, which could otherwise be lost unseen.
    """
    if traffic.calls:
        listed: Calls = {}
        for call in sorted(traffic.calls, key=lambda call: call.at_us):
            mine = listed.get(call.client, ())
            listed[call.client] = mine if len(mine) == max_calls else (*mine, call.command)
        return listed
    rng = Random(seed)
    few = replace(traffic, keys=2 if traffic.machine == "bank" else 1)
    callers = {n: few.caller(n, few, Random(rng.getrandbits(64))) for n in few.names[:clients]}
    machine = few.initial_machine()
    drawn: Calls = dict.fromkeys(callers, ())
    is_unseen = False
    for _ in range(DEFAULT_CALLS_PER_CLIENT if max_calls is None else max_calls):
        for index, (name, caller) in enumerate(callers.items()):
            command = _draw_command(caller, read=bool(index % 2) or is_unseen)
            if isinstance(command, machine.commands):
                machine, answer = machine.apply(command)
                caller.heard(command, ok(answer))
                is_unseen = len(callers) == 1 and answer is None and not is_unseen
            drawn[name] = (*drawn[name], command)
    return drawn


def _draw_command(caller: CommandGenerator, *, read: bool) -> Any:
    """Draw a client command of the requested category, either a read or a write.

    If the workload generates no commands of that category, return any command.
    """
    for _ in range(_TRIES):
        command = caller.next_command()
        if caller.wanted.initial_machine().read_only(command) == read:
            break
    return command
