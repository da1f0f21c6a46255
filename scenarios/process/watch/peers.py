"""Finds the node that an entry of a program's member list stands for."""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import Any

from splitbrain.sim.cluster import Cluster
from splitbrain.sim.programs.command.keys import launch_of
from splitbrain.sim.programs.host.world import World

_ADDRESS_PART = re.compile(r"[A-Za-z0-9.]+")
_HOSTNAME = re.compile(r"[\w.-]+")


class Peers:
    """The names by which the nodes of a run know each other.

    Attributes:
        watchers: The nodes that watch ``alive``.
        unknown: The entries that stood for no node when they were read, each with its reader.
        listed: By node, the peers that any of its incarnations has listed.
    """

    def __init__(self, cluster: Cluster) -> None:
        self._nodes = nodes = cluster.nodes
        # All programs of a run share one world, so any node's will do.
        self._world: World = next(node.guest.world for node in nodes.values() if node.guest)  # type: ignore[attr-defined]
        self.watchers = [n for n in nodes if "alive" in getattr(nodes[n].process, "_watched", ())]
        self.unknown: dict[str, str] = {}
        self.listed: dict[str, set[str]] = {}
        self._hosts = {host: node for node in nodes for host in (node, self._world.ip_of(node))}
        self._found_hosts: dict[str, str | None] = {}  # by entry
        self._ids = self._read_ids()

    def find(self, entry: str) -> str | None:
        """Return the node with this id, or else with a host name, address or port in ``entry``."""
        if node := self._ids.get(entry) or self._find_host(entry):
            return node
        # A port identifies a node only if no other node has used it.
        ports = (int(part) for part in _ADDRESS_PART.findall(entry) if part.isdecimal())
        servers = map(self._world.port_history.nodes_at_port, ports)
        return next((nodes.pop() for nodes in servers if len(nodes) == 1), None)

    def _find_host(self, entry: str) -> str | None:
        if entry not in self._found_hosts:
            nodes = [self._world.hostnames.get(name) for name in _HOSTNAME.findall(entry.lower())]
            nodes += (self._hosts.get(part) for part in _ADDRESS_PART.findall(entry))
            self._found_hosts[entry] = next(filter(None, nodes), None)
        return self._found_hosts[entry]

    def _read_ids(self) -> dict[str, str]:
        """Return the node that each id stands for, such as n2 for the ``7`` in ``--id=7``.

        A value that stands for several nodes, in different settings, is left out.
        """
        nodes_by_id: dict[str, set[str]] = {}
        for node_by_value in self._read_settings():
            if self._is_id_setting(node_by_value):
                for value, node in node_by_value.items():
                    nodes_by_id.setdefault(value, set()).add(node)
        return {id: nodes.pop() for id, nodes in nodes_by_id.items() if len(nodes) == 1}

    def _read_settings(self) -> list[dict[str, str]]:
        """Map values to their nodes, for each argument position and environment variable."""
        settings: dict[object, dict[str, str]] = {}
        for node in self.watchers:
            process: Any = self._nodes[node].process
            launch = launch_of(process, lambda n: self._nodes[n].process, self._world.ip_of, node)
            for position_or_name, text in (*enumerate(launch.words), *launch.env.items()):
                value = text.rpartition("=")[2]
                settings.setdefault(position_or_name, {})[value] = node
        return list(settings.values())

    def _is_id_setting(self, values: Collection[str]) -> bool:
        """Return whether a setting with these distinct values tells each node its own id."""
        differs_on_every_node = len(self.watchers) > 1 and len(values) == len(self.watchers)
        # A setting of host names may give each node another's name, such as its successor's. Read
        # as ids, they would stand for the wrong nodes, so `find` resolves them as hosts instead.
        return differs_on_every_node and not all(self._find_host(value) for value in values)
