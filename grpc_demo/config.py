"""Node configuration and its command-line parser."""

from __future__ import annotations

import argparse
import base64
import json
import os
from collections.abc import Mapping
from dataclasses import dataclass, field
from importlib.util import find_spec
from pathlib import Path
from typing import Any

from splitbrain._runtime.import_path import extend_import_path
from splitbrain._runtime.parameters import hook_of
from splitbrain.grpc_demo.codec import Codec
from splitbrain.grpc_demo.codec.class_discovery import class_named, value_class_named
from splitbrain.grpc_demo.parameters import read_parameters
from splitbrain.protocols.api import NodeId
from splitbrain.protocols.machines.kv import KeyValueStore
from splitbrain.protocols.machines.transactions import TransactionalStore
from splitbrain.protocols.spec import spec_of

RAFT = "splitbrain.protocols.consensus.raft.server:RaftServer"


@dataclass(frozen=True)
class NodeConfig:
    """The configuration of one gRPC node.

    Attributes:
        id: The node's name.
        directory: Data directory for durable state.
        listen: Address to listen on.
        peers: Addresses of all nodes, by id.
        parameters: Process parameters in scenario syntax, except those derived from the cluster.
        values: Process parameters as Python values; they override ``parameters``.
        record: File to record steps in.
        seed: RNG seed; None uses system entropy.
        certificates: Certificate directory; None disables TLS.
        wait: Delay starting the process until Process.Begin is called.
        parent: Pid of the parent process, whose exit kills the node (Linux only).
        token_listen: Second address, for clients that use a token instead of a certificate.
        access_log: File for the access log.
        traces: File for OpenTelemetry spans.
        metrics: Address of the Prometheus endpoint.
        rate: Maximum calls per second per caller; 0 means unlimited.
        any_folder: Disable detection of lost or rolled-back data, for disk fault experiments.
        record_limit: Size in bytes at which recording stops; None means unlimited.
        latency_s: Delay of every message from a peer, so that people can watch it.
    """

    id: NodeId
    directory: Path
    listen: str
    peers: Mapping[NodeId, str]
    process: str = RAFT
    cluster: str = "splitbrain"
    parameters: Mapping[str, Any] = field(default_factory=dict)
    values: Mapping[str, Any] = field(default_factory=dict)
    record: Path | None = None
    seed: int | None = None
    grace_s: float = 5.0
    certificates: Path | None = None
    wait: bool = False
    parent: int | None = None
    token_listen: str | None = None
    access_log: Path | None = None
    traces: Path | None = None
    metrics: str | None = None
    rate: float = 0.0
    uvloop: bool = False
    any_folder: bool = False
    record_limit: int | None = None
    latency_s: float = 0.0

    def __post_init__(self) -> None:
        if not is_loopback(self.listen) and self.certificates is None:
            raise ValueError(
                f"listen {self.listen}: without TLS a node listens on loopback only, "
                "such as 127.0.0.1:7001; pass --certificates to enable TLS"
            )
        if self.token_listen is not None and self.certificates is None:
            raise ValueError(
                "--token-listen requires --certificates, or tokens would be sent in the clear"
            )
        if self.metrics is not None and not is_loopback(self.metrics):
            raise ValueError(
                f"--metrics {self.metrics}: expected a loopback address such as 127.0.0.1:9100"
            )
        if self.rate < 0:
            raise ValueError(
                f"--rate {self.rate:g}: expected positive calls per second, or 0 for no limit"
            )
        if self.uvloop and find_spec("uvloop") is None:
            raise ValueError("uvloop is not installed; run `pip install uvloop` or omit --uvloop")


def is_loopback(address: str) -> bool:
    """Return whether ``host:port`` is reachable only from this machine."""
    host = address.rpartition(":")[0].strip("[]")
    if address.startswith("unix:"):
        return True
    return host in ("localhost", "::1") or (host.startswith("127.") and host.count(".") == 3)


def build_process(config: NodeConfig) -> Any:
    """Instantiate the node's process; raise ValueError for an invalid parameter."""
    cls = class_named(config.process)
    read = hook_of(cls, "scenario_parameters")
    given = read_parameters(cls, config.parameters) if read is None else read(config.parameters)
    params = spec_of(cls).params
    nodes = tuple(sorted({*config.peers, config.id}))
    others = tuple(node for node in nodes if node != config.id)
    automatic: dict[str, Any] = {
        "me": config.id,
        **dict.fromkeys(("members", "nodes"), nodes),
        **dict.fromkeys(("peers", "neighbours"), others),
    }
    values = {name: value for name, value in automatic.items() if name in params}
    values |= {**given, **config.values}
    if "initial" in params and type(values.get("initial", KeyValueStore())) is KeyValueStore:
        values["initial"] = TransactionalStore()  # a key-value store that also supports Txn
    try:
        return cls(**values)
    except TypeError as error:
        raise ValueError(str(error)) from error


EXAMPLES = """examples:
  python -m splitbrain.grpc_demo.node --id n1 --dir n1.data --listen 127.0.0.1:7001 \\
    --peers n1=127.0.0.1:7001,n2=127.0.0.1:7002,n3=127.0.0.1:7003
  … --process splitbrain.protocols.dissemination.rumor:RumorMongering \\
    --parameters '{"period": "100ms"}'
  … --record n1.steps.jsonl      record inputs and effects, for a replay
"""


def _parser() -> argparse.ArgumentParser:
    """Build the node's argument parser; option destinations match `NodeConfig` fields."""
    parser = argparse.ArgumentParser(
        prog="python -m splitbrain.grpc_demo.node",
        description="Run one node of a cluster until SIGTERM.",
        epilog=EXAMPLES,
        formatter_class=argparse.RawDescriptionHelpFormatter,
        argument_default=argparse.SUPPRESS,  # `NodeConfig` has the defaults
    )
    add = parser.add_argument
    add("--id", required=True, help="name of this node, such as n1")
    add("--dir", required=True, type=Path, dest="directory", help="directory for durable state")
    add(
        "--listen",
        required=True,
        help="host:port to listen on; with port 0, the node picks a free port and prints it",
    )
    add("--peers", default="", help="id=host:port of every node, separated by commas")
    _add_process_options(parser)
    _add_runtime_options(parser)
    return parser


def _add_process_options(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("--process", default=RAFT, help="package.module:Class; default: Raft")
    add("--import-from", default="", help="module search directories, as in PYTHONPATH")
    add(
        "--parameters",
        default="{}",
        help="protocol parameters as a JSON object, with values written as in a scenario file",
    )
    add(
        "--values",
        help=(
            "process parameters, serialized by the codec and base64-encoded; they override "
            "--parameters"
        ),
    )
    add(
        "--classes",
        default="",
        help="additional classes needed to decode --values, as a comma-separated list of "
        "module:Class",
    )


def _add_runtime_options(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("--cluster", help="cluster name, which must be the same on all nodes")
    add("--certificates", type=Path, help="certificate directory; makes TLS mandatory")
    add(
        "--record",
        type=Path,
        help="record every event that the node handles in this file, for replay",
    )
    add("--record-limit", type=int, help="stop recording when the file has this many bytes")
    add("--latency", type=float, dest="latency_s", help="delay each peer's messages by seconds")
    add("--seed", type=int, help="RNG seed; default: system entropy")
    add(
        "--wait",
        action="store_true",
        help="do not start the protocol until the Process.Begin RPC is called",
    )
    add("--parent", type=int, help="exit when the parent process with this pid exits (Linux)")
    add(
        "--token-listen",
        help="additional host:port to listen on, for clients that authenticate with a token "
        "instead of a certificate",
    )
    add("--access-log", type=Path, help="append a JSON log line for every RPC to this file")
    add("--traces", type=Path, help="append OpenTelemetry spans to this file")
    add("--metrics", help="loopback host:port of the Prometheus /metrics endpoint")
    add("--rate", type=float, help="key-value calls per second that each caller may make")
    add(
        "--uvloop",
        action="store_true",
        help="use the uvloop event loop, which is faster but has a timer resolution of 1 ms",
    )
    add(
        "--any-folder",
        action="store_true",
        help="let the node rejoin the cluster even if its data directory was lost or rolled "
        "back (for fault experiments)",
    )
    add(
        "--grace",
        type=float,
        dest="grace_s",
        help="seconds to wait for in-flight calls to finish after SIGTERM",
    )


def parse(arguments: list[str] | None = None) -> NodeConfig:
    """Parse a node's command line; exit with status 2 if it is invalid."""
    parser = _parser()
    options = vars(parser.parse_args(arguments))
    extend_import_path(options.pop("import_from").split(os.pathsep))
    try:
        options["peers"] = _peers(options["peers"])
        options["parameters"] = _json(options["parameters"])
        encoded, more = options.pop("values", ""), options.pop("classes")
        if encoded:
            classes = map(value_class_named, filter(None, more.split(",")))
            codec = Codec.for_process(class_named(options["process"]), *classes)
            options["values"] = dict(codec.decode(base64.b64decode(encoded)))
        config = NodeConfig(**options)
        build_process(config)
    except ValueError as error:
        parser.error(str(error))
    return config


def _peers(text: str) -> dict[NodeId, str]:
    peers = {}
    for part in filter(None, text.split(",")):
        node, equals, address = part.partition("=")
        if not equals or not node or ":" not in address:
            raise ValueError(f"peer {part!r}: expected id=host:port, such as n2=127.0.0.1:7002")
        peers[node] = address
    return peers


def _json(text: str) -> dict[str, Any]:
    try:
        parameters = json.loads(text)
    except ValueError as error:
        raise ValueError(f"parameters {text!r} are not valid JSON: {error}") from None
    if not isinstance(parameters, dict):
        raise ValueError(
            f'parameters {text!r}: expected a JSON object, such as {{"heartbeat": "50ms"}}'
        )
    return parameters
