"""Starts the commands of the parameters ``bootstrap`` and ``run_at``.

Each runs on a node that joins the cluster when the command is due. Like a client of `traffic`,
that node is not one of the scenario's, so no fault can crash it and no invariant sees it.

Each command runs on a new node, named ``admin1``, ``admin2`` and so on. It has the ``directory``
and ``env`` of the nodes that declare it, but not their files, and its placeholders describe the
first of them. It is traced if it is no Python command, or if they have ``runtime: ptrace``. No
fault crashes or pauses these nodes, they reach both sides of a partition, and invariants do not see
them. The ``bootstrap`` commands of several kinds run in order. Each command needs trust, and
shrinking keeps them all.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from itertools import count

from splitbrain.protocols.values import NodeId
from splitbrain.scenarios.process.command_program import AdminCommand, Command
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.programs.command.supervisor import READY_TIMEOUT_US
from splitbrain.sim.units import format_duration


def schedule_admin_commands(
    cluster: Cluster, node_parameters: Mapping[NodeId, Mapping[str, object]]
) -> None:
    """Schedule each kind's commands once, and those of ``node_parameters`` for each such node."""
    taken = {*cluster.nodes}
    names = (name for number in count(1) if (name := f"admin{number}") not in taken)
    seen = set()
    for node in cluster.nodes.values():
        owner = node.process
        own_keys = {key.removeprefix("command_") for key in node_parameters.get(node.id, ())}
        for at_us, command in owner._admin_commands() if isinstance(owner, Command) else ():
            is_own = ("bootstrap" if at_us is None else "run_at") in own_keys
            if (key := (node.id if is_own else owner.members, at_us, command)) in seen:
                continue
            seen.add(key)
            process = owner._admin_process(next(names), command)
            if at_us is None:
                join = partial(_join, cluster, process)
                cluster.startup.add_bootstrap(process.me, join, READY_TIMEOUT_US)
            else:
                cluster.startup.when_complete(partial(_schedule, cluster, process, at_us))


def _schedule(cluster: Cluster, process: AdminCommand, at_us: int, offset_us: int) -> None:
    rule, due_us = f"{process.me}-unfinished", offset_us + at_us
    why = f"the command `{process.text}` was due at {format_duration(due_us)}; raise `duration`"
    cluster.inconclusive[rule] = why
    cluster.engine.call_at(due_us, partial(_join, cluster), process)


def _join(cluster: Cluster, process: AdminCommand) -> None:
    cluster.admin_nodes[process.me] = cluster.now, process.text
    cluster.join(process.me, process)
