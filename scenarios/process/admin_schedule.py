"""Starts the commands of the parameters ``bootstrap`` and ``run_at``.

Each runs on a node that joins the cluster when the command is due. Like a client of `traffic`,
that node is not one of the scenario's, so no fault can crash it and no invariant sees it.

Each command runs on a new node, named ``admin1``, ``admin2`` and so on. It has the ``directory``
and ``env`` of the nodes that declare it, but not their files, and its placeholders describe the
first of them. It is traced if it is no Python command, or if their ``runtime`` or ``admin_runtime``
is ``ptrace``. No fault crashes or pauses these nodes, they reach both sides of a partition, and
invariants do not see them. The ``bootstrap`` commands of several kinds run in order. Each command
needs trust, and shrinking keeps them all.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import partial
from itertools import count

from splitbrain.protocols.values import NodeId
from splitbrain.scenarios.process.command_program import AdminCommand, Command
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.programs.command.supervisor import READY_TIMEOUT_US
from splitbrain.sim.units import format_duration


def admin_processes(
    processes: Mapping[NodeId, object], node_parameters: Mapping[NodeId, Mapping[str, object]]
) -> Iterator[tuple[int | None, AdminCommand]]:
    """Yield each kind's commands once, and those of ``node_parameters`` for each such node.

    Each comes with its time, which is None for a ``bootstrap``.
    """
    names = (name for number in count(1) if (name := f"admin{number}") not in processes)
    seen = set()
    for node, owner in processes.items():
        if not isinstance(owner, Command):
            continue
        own_keys = {key.removeprefix("command_") for key in node_parameters.get(node, ())}
        for at_us, command in owner._admin_commands():
            parameter = "bootstrap" if at_us is None else "run_at"
            declared_by = node if parameter in own_keys else owner.members
            key = (declared_by, at_us, command)
            if key not in seen:
                seen.add(key)
                yield at_us, owner._admin_process(next(names), command)


def schedule_admin_commands(
    cluster: Cluster, node_parameters: Mapping[NodeId, Mapping[str, object]]
) -> None:
    """Schedule the commands of `admin_processes`."""
    processes = {name: node.process for name, node in cluster.nodes.items()}
    for at_us, process in admin_processes(processes, node_parameters):
        if at_us is None:
            join = partial(_join, cluster, process)
            cluster.startup.add_bootstrap(process.me, join, READY_TIMEOUT_US)
        else:
            cluster.startup.when_complete(partial(_schedule, cluster, process, at_us))


def _schedule(cluster: Cluster, process: AdminCommand, at_us: int, offset_us: int) -> None:
    rule = f"{process.me}-unfinished"
    due_us = offset_us + at_us
    why = f"the command `{process.text}` was due at {format_duration(due_us)}; raise `duration`"
    cluster.inconclusive[rule] = why
    cluster.engine.call_at(due_us, partial(_join, cluster), process)


def _join(cluster: Cluster, process: AdminCommand) -> None:
    cluster.admin_nodes[process.me] = cluster.now, process.text
    cluster.join(process.me, process)
