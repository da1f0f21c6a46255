"""Generate the JSON files of release 4b29ed2. See ``../README.md``."""

from __future__ import annotations

from pathlib import Path

from splitbrain.protocols.replication import dynamo
from tests.compat.tools.documents import read_documents
from tests.compat.tools.json_format import write_json
from tests.compat.tools.public_names import PREFIX, add_results, find_mentions, module_paths
from tests.compat.tools.record_classes import record_classes
from tests.compat.tools.record_json_keys import record_json_keys
from tests.compat.tools.record_names import describe, record_names
from tests.compat.tools.record_registries import NEXT_TABLE, record_commands_and_routes

HERE = Path(__file__).resolve().parent

FULLY_PUBLIC = {
    "protocols.canonical": "docs/trace.md",
    "protocols.client": "docs/serve-clients.md",
    "protocols.clients.messages": "docs/serve-clients.md",
    "protocols.ordering.hybrid_clock": "docs/ordering.md",
    "protocols.ordering.vector_clock": "docs/ordering.md",
    "protocols.replication.crdts": "docs/crdts.md",
    "protocols.step": "docs/tutorial-your-own-protocol.md",
    "protocols.values": "docs/scenarios.md",
    "sim.check.result": "docs/checkers.md",
    **{
        f"grpc_demo.protos.splitbrain.v1.{name}_{kind}": "docs/grpc.md"
        for name in ("admin", "kv", "process", "transport")
        for kind in ("pb2", "pb2_grpc")
    },
}
"""Modules that are public as a whole, with the page that describes them."""

NAMED_WITHOUT_MODULE = (
    "grpc_demo.clients.read_client:ReadClient",
    "grpc_demo.clients.session_stream:SessionStream",
    "grpc_demo.credentials:Credentials",
    "grpc_demo.host:Host",
    "grpc_demo.services.gateway:Gateway",
    "grpc_demo.wire.peers:Peers",
    "grpc_demo.wire.rules:WireRule",
    "protocols.clients.policy:ClientOptions",
    "protocols.machines.bank:Transfer",
    "protocols.machines.bank:Total",
    "protocols.machines.lock:Acquire",
    "protocols.machines.lock:Release",
    "protocols.machines.lock:Holder",
    "sim.campaign.drive:Drive",
)
"""Classes that the manual names without their module."""

INTERNAL_TYPES = ("Account", "Asked", "Fates", "ManyRuns", "Memory", "PageData", "Story")
"""Undocumented classes that occur in the annotations of results."""

KEY_TABLES = {
    "seeds.jsonl of a campaign": r"\| key of a line \|",
    "run --json": "### The object of `--json`" + NEXT_TABLE,
    "filters of trace": r"\| term \|",
}


def main() -> None:
    documents = list(read_documents())
    mentions = find_mentions(documents, FULLY_PUBLIC, NAMED_WITHOUT_MODULE)
    names = record_names(documents, mentions, [PREFIX + module for module in FULLY_PUBLIC])
    # Scenario files name this predicate, although it is missing from the module's __all__.
    names[dynamo.__name__]["replicas_agree"] = describe(dynamo.replicas_agree, set())
    add_results(names, mentions, INTERNAL_TYPES)
    write_json(HERE / "names.json", names)
    write_json(HERE / "modules.json", module_paths())
    write_json(HERE / "classes.json", record_classes())
    commands, routes = record_commands_and_routes(KEY_TABLES)
    write_json(HERE / "commands.json", commands)
    write_json(HERE / "routes.json", routes)
    write_json(HERE / "json_keys.json", record_json_keys(HERE.name))


if __name__ == "__main__":
    main()
