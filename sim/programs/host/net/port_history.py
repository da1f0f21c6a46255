"""Which nodes have served which ports during a run."""

from __future__ import annotations

import socket
from collections.abc import Iterator

from splitbrain.sim.programs.host.net.addresses import ANY, Address
from splitbrain.sim.programs.host.net.sockets import Socket

_REMEDY = (
    "Give the nodes the addresses that the program expects, with the parameter `ip` or "
    "`hostnames`, or give the program the nodes' names, as with `{peers}` (docs/test-your-raft.md)"
)


def _format_foreign(address: Address) -> str:
    host, port = address
    return f"{host}:{port}" if port else host


class PortHistory:
    """The bindings of all incarnations, including those that have crashed.

    If the nodes share one ``localhost``, a packet to the port of a node that is down must still go
    to that node. The history also reveals programs that need a shared ``localhost`` but lack it.
    """

    def __init__(self) -> None:
        # The (node, IP) pairs, by (socket type, port).
        self._bindings: dict[tuple[int, int], list[tuple[str, str]]] = {}
        self._unserved: set[tuple[str, int, Address]] = set()
        self._foreign: set[tuple[str, Address]] = set()
        self._last_foreign: dict[str, Address] = {}

    def record_binding(self, sock: Socket) -> None:
        """Record that a socket can receive datagrams or connections."""
        bindings = self._bindings.setdefault((sock.type, sock.port), [])
        if (binding := (sock.net.host.name, sock.ip)) in bindings:
            bindings.remove(binding)
        bindings.append(binding)

    def nodes_that_served(self, kind: int, address: Address) -> list[str]:
        """Return the nodes that have bound an address, with the latest last."""
        bindings = self._bindings.get((kind, address[1]), ())
        return [node for node, ip in bindings if ip in (address[0], ANY)]

    def nodes_at_port(self, port: int) -> set[str]:
        """Return the nodes that have served a port, by TCP or UDP."""
        kinds = socket.SOCK_STREAM, socket.SOCK_DGRAM
        return {node for kind in kinds for node, _ in self._bindings.get((kind, port), ())}

    def record_unserved(self, node: str, kind: int, address: Address) -> None:
        """Record that a node has sent to an address of its own at which nothing was bound."""
        self._unserved.add((node, kind, address))

    def record_foreign(self, node: str, address: Address) -> None:
        """Record that a node has tried an address that no node has. A name lookup has port 0."""
        self._foreign.add((node, address))
        self._last_foreign[node] = address

    def describe_foreign_traffic(
        self, nodes: list[str], used_links: set[tuple[str, str]]
    ) -> Iterator[str]:
        """Describe the foreign addresses that nodes tried instead of talking to each other."""
        for node, (host, port) in sorted(self._foreign):
            # If peers serve that port, they were meant, and traffic with clients proves nothing.
            peers = self.nodes_at_port(port) - {node}
            group = {node, *(peers or nodes)}
            if len(group) > 1 and not any(map(group.issuperset, used_links)):
                address = _format_foreign((host, port))
                yield (
                    f"{node} tried to reach {address}, which is no node, and exchanged no packet "
                    f"with its peers. {_REMEDY}"
                )

    def describe_foreign_attempt(self, node: str) -> str:
        """Name the last address that a node has tried and that no node has, or return ""."""
        if (address := self._last_foreign.get(node)) is None:
            return ""
        return f"{node} tried to reach {_format_foreign(address)}, which is no node. {_REMEDY}."

    def describe_misdirected_traffic(self, ips: dict[str, str]) -> Iterator[str]:
        """Describe the traffic that nodes sent to themselves but evidently meant for a peer."""
        for node, kind, (ip, port) in sorted(self._unserved):  # the same text for most seeds
            if node in self.nodes_that_served(kind, (ip, port)):
                continue
            for peer, bound_ip in sorted(self._bindings.get((kind, port), ())):
                # The second case: both used their own host name. On one real machine that is the
                # same address, but here each node has its own.
                same = bound_ip in (ip, ANY) or (ip, bound_ip) == (ips[node], ips[peer])
                if peer != node and same:
                    verb = "connected" if kind == socket.SOCK_STREAM else "sent"
                    yield (
                        f"{node} {verb} to {ip}:{port}, which is {node} itself, but only {peer} "
                        "has bound that port. To let the nodes reach each other like processes on "
                        "one machine, set the parameter `localhost: cluster`"
                    )
