"""A cluster of node processes on this machine, for tests, benchmarks and the CLI.

Nodes are started with ``subprocess`` (never forked), awaited through health checks and always
terminated on exit. Their output goes to log files in the cluster directory.

With ``tls=True``, pass ``credentials=cluster.credentials`` to `KvClient`. For any other call,
``async with cluster.channel("n1")`` opens a channel as an administrator.
"""

from __future__ import annotations

import contextlib
import json
import os
import signal
import socket
import subprocess
import sys
import sysconfig
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import grpc
from grpc_health.v1 import health_pb2, health_pb2_grpc

from splitbrain import _version
from splitbrain._runtime.platforms import require_real_nodes
from splitbrain.grpc_demo.channels import open_blocking_channel, open_channel
from splitbrain.grpc_demo.config import RAFT
from splitbrain.grpc_demo.credentials import ADMIN, NODE, Credentials

__all__ = ["LocalCluster", "free_ports", "reserve_ports"]


def free_ports(count: int) -> list[int]:
    """Return ``count`` currently unused loopback ports. The ports are not reserved."""
    with contextlib.ExitStack() as stack:
        sockets = [stack.enter_context(socket.socket()) for _ in range(count)]
        for each in sockets:
            each.bind(("127.0.0.1", 0))
        return [each.getsockname()[1] for each in sockets]


def reserve_ports(count: int) -> list[int]:
    """Return unused loopback ports for servers that set SO_REUSEADDR, as nodes do.

    A node takes a second to start, and another process could be assigned its port meanwhile. Linux
    does not assign a port that has a connection in TIME_WAIT, which lasts for a minute.
    """
    if sys.platform != "linux":
        return free_ports(count)
    with contextlib.ExitStack() as stack:
        servers = [
            stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)
        ]
        for server in servers:
            with socket.create_connection(server.getsockname()):
                server.accept()[0].close()  # the side that closes first enters TIME_WAIT
        return [server.getsockname()[1] for server in servers]


class LocalCluster:
    """A context manager that starts local node processes and terminates them on exit.

    Args:
        directory: Parent of the nodes' data directories and log files.
        nodes: The node names, or a count to use ``n1``, ``n2``, ….
        process: The process class, as ``package.module:Class``.
        parameters: Process parameters in scenario syntax.
        tls: Create a CA and use mutual TLS. Clients then need ``credentials``.
        record: Record each node's steps in ``<node>.steps.jsonl``.
        patience_s: Startup timeout per node.
        more: Extra command-line arguments for every node.
        import_from: Directories to search for the process's module.

    Raises:
        TimeoutError: If a node is not serving within ``patience_s``.
        RuntimeError: If a node exits during startup. The message includes its output.
    """

    def __init__(
        self,
        directory: Path,
        nodes: int | Sequence[str] = 3,
        *,
        process: str = RAFT,
        parameters: Mapping[str, Any] | None = None,
        tls: bool = False,
        record: bool = False,
        patience_s: float = 30.0,
        more: Sequence[str] = (),
        import_from: Sequence[str] = (),
    ) -> None:
        require_real_nodes()
        self.directory = directory
        names = [f"n{i + 1}" for i in range(nodes)] if isinstance(nodes, int) else nodes
        self.nodes = tuple(names)
        ports = reserve_ports(len(self.nodes))
        self.addresses = {n: f"127.0.0.1:{p}" for n, p in zip(self.nodes, ports, strict=True)}
        self.running: dict[str, subprocess.Popen[bytes]] = {}
        self.patience_s = patience_s
        self.credentials = self._ensure_certificates() if tls else None
        self._process = process
        self._parameters = json.dumps(dict(parameters or {}))
        self._record = record
        self._more = tuple(more)
        self._import_from = tuple(import_from)

    def _ensure_certificates(self) -> Credentials:
        """Ensure that all nodes have certificates, and return administrator credentials."""
        from splitbrain.grpc_demo.certificates import Authority

        authority = Authority(self.certificates)
        for node in self.nodes:
            authority.credentials(NODE, node)
        return authority.credentials(ADMIN, "operator")

    @property
    def certificates(self) -> Path:
        """The certificate directory, used only with TLS."""
        return self.directory / "certificates"

    def channel(self, node: str) -> grpc.aio.Channel:
        """Open an asyncio channel to a node with administrator credentials."""
        return open_channel(self.addresses[node], node, self.credentials)

    def blocking_channel(self, node: str) -> grpc.Channel:
        """Open a synchronous channel to a node with administrator credentials."""
        return open_blocking_channel(self.addresses[node], node, self.credentials)

    def __enter__(self) -> LocalCluster:
        try:
            for node in self.nodes:
                self.launch(node)
            for node in self.nodes:
                self.wait_serving(node)
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def path(self, node: str) -> str:
        """Return a node's process class as ``package.module:Class``."""
        return self._process

    def command(self, node: str) -> list[str]:
        """Return the command line that starts a node."""
        peers = ",".join(f"{n}={a}" for n, a in self.addresses.items())
        command = [sys.executable, "-P", "-m", "splitbrain.grpc_demo.node"]
        command += ["--id", node, "--peers", peers]
        command += ["--dir", str(self.directory / node), "--listen", self.addresses[node]]
        command += ["--process", self.path(node), "--parameters", self._parameters, *self._more]
        if self.credentials is not None:
            command += ["--certificates", str(self.certificates)]
        if self._import_from:
            command += ["--import-from", os.pathsep.join(self._import_from)]
        if self._record:
            command += ["--record", str(self.directory / f"{node}.steps.jsonl")]
        return command

    def environment(self) -> dict[str, str]:
        """Return environment variables that make nodes import this copy of splitbrain."""
        root = str(Path(_version.__file__).parents[1])
        if root in (sysconfig.get_path("purelib"), sysconfig.get_path("platlib")):
            return dict(os.environ)
        folders = (root, os.environ.get("PYTHONPATH"))
        return {**os.environ, "PYTHONPATH": os.pathsep.join(filter(None, folders))}

    def launch(self, node: str) -> None:
        """Start a node's process without waiting for it to serve."""
        self.directory.mkdir(parents=True, exist_ok=True)
        with open(self._log(node), "ab") as log:
            self.running[node] = subprocess.Popen(
                self.command(node),
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                env=self.environment(),
                start_new_session=True,  # so that Ctrl-C reaches only the parent
            )

    def _log(self, node: str) -> Path:
        return self.directory / f"{node}.log"

    def wait_serving(self, node: str) -> None:
        """Block until the node's health check reports SERVING."""
        until = time.monotonic() + self.patience_s
        with self.blocking_channel(node) as channel:
            stub: Any = health_pb2_grpc.HealthStub(channel)
            while time.monotonic() < until:
                if self.has_ended(node):
                    output = self._log(node).read_text(errors="replace")[-2000:]
                    raise RuntimeError(f"{node} exited during startup: {output}")
                with contextlib.suppress(grpc.RpcError):
                    request = health_pb2.HealthCheckRequest()
                    answer = stub.Check(request, timeout=1, wait_for_ready=True)
                    if answer.status == health_pb2.HealthCheckResponse.SERVING:
                        return
        raise TimeoutError(
            f"{node} is not serving after {self.patience_s:g} s; see {self._log(node)}"
        )

    def has_ended(self, node: str) -> bool:
        """Return whether the node's process has exited."""
        return self.running[node].poll() is not None

    def signal(self, node: str, number: signal.Signals) -> None:
        """Signal a node: SIGKILL crashes, SIGSTOP pauses, SIGCONT resumes, SIGTERM stops it."""
        self.running[node].send_signal(number)

    def crash(self, node: str) -> None:
        """Kill a node with SIGKILL and reap its process."""
        self.signal(node, signal.SIGKILL)
        self.running.pop(node).wait()

    def recover(self, node: str) -> None:
        """Restart a node from its data directory and wait until it serves."""
        self.launch(node)
        self.wait_serving(node)

    def stop(self, node: str, timeout_s: float = 10.0) -> int:
        """Stop a node gracefully and return its exit code."""
        self.signal(node, signal.SIGTERM)
        return self.running.pop(node).wait(timeout_s)

    def close(self) -> None:
        """Terminate all nodes, including paused and unresponsive ones."""
        for child in self.running.values():
            if child.poll() is None:
                child.terminate()
                child.send_signal(signal.SIGCONT)
        until = time.monotonic() + 8
        for child in self.running.values():
            try:
                child.wait(max(0.1, until - time.monotonic()))
            except subprocess.TimeoutExpired:
                child.kill()
                child.wait()
        self.running.clear()
