"""Implements a host's `Isolation` with library patches and copies of global variables."""

from __future__ import annotations

from typing import Any

from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.node import Node
from splitbrain.sim.programs.host.host import Host
from splitbrain.sim.programs.host.machine import Machine
from splitbrain.sim.programs.host.running import BaseHost
from splitbrain.sim.programs.host.world import World
from splitbrain.sim.programs.python.environment import ENVIRONMENT
from splitbrain.sim.programs.python.globals.global_variables import (
    GlobalVariables,
    variables_of_host,
)
from splitbrain.sim.programs.python.globals.module_state import ModuleState
from splitbrain.sim.programs.python.globals.uncopied_values import uncopied_values_of


class PythonIsolation:
    """The isolation of one run. `host.isolation.Isolation` describes the methods."""

    def __init__(self) -> None:
        # Finding a program's variables is slow, so nodes with the same module and settings share
        # the result. Each host still has its own values.
        self._variables: dict[object, GlobalVariables] = {}

    def begin_run(self) -> None:
        ENVIRONMENT.begin_run()

    def library_warnings(self) -> list[str]:
        return ENVIRONMENT.library_warnings()

    def end_run(self) -> None:
        ENVIRONMENT.end_run()

    def variables_of(self, process: Any) -> GlobalVariables:
        key = type(process).__module__, process.isolate, process.share
        if key not in self._variables:
            self._variables[key] = GlobalVariables(*key, ENVIRONMENT.patcher)
        return self._variables[key]

    def new_globals(self, host: BaseHost) -> ModuleState:
        assert isinstance(host, Host)
        return ModuleState(host, variables_of_host(host))

    def report_shared_values(self, cluster: Cluster, unmodelled: dict[str, None]) -> None:
        uncopied_values_of(cluster).report(cluster, unmodelled)


def new_machine(node: Node) -> Machine:
    """Create the machine of a node, in the world that the run's machines share."""
    return Machine(node, node.cluster.get_or_create_shared_state(_new_world), Host)


def _new_world(cluster: Cluster) -> World:
    return World(cluster, PythonIsolation())
