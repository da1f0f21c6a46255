"""Generate the JSON files of release 75ed3dd2. See ``../README.md``."""

from __future__ import annotations

import re
from pathlib import Path

import splitbrain
from splitbrain.protocols.replication import dynamo
from tests.compat.support import recorded
from tests.compat.tools.documents import read_documents
from tests.compat.tools.json_format import write_json
from tests.compat.tools.public_names import PREFIX, add_results, find_mentions, module_paths
from tests.compat.tools.record_classes import record_classes
from tests.compat.tools.record_json_keys import COMMON_COMMANDS, record_json_keys
from tests.compat.tools.record_methods import record_methods
from tests.compat.tools.record_names import describe, record_names
from tests.compat.tools.record_registries import record_commands_and_routes

HERE = Path(__file__).resolve().parent

FULLY_PUBLIC = {
    "protocols.api": "docs/api.md",
    "testing": "docs/api.md",
    **{
        f"grpc_demo.protos.splitbrain.v1.{name}_{kind}": "docs/grpc.md"
        for name in ("admin", "kv", "process", "transport")
        for kind in ("pb2", "pb2_grpc")
    },
}
"""Modules besides ``splitbrain`` that are public as a whole, with the page that describes them."""

KEY_TABLES = {"run --json": r"\| JSON key \|"}
OPTIONAL_KEYS = {
    "run --json": {
        "contracts",
        "drawn",
        "explanation",
        "hash_seed",
        "nondeterminism",
        "replayable",
        "situations",
        "skipped_metrics",
        "warnings",
    },
}
"""Documented keys that are present only where they apply."""

NEW_COMMANDS = (
    "campaign auto.yaml --seeds 1..2 --workers 1",
    "explain campaigns/auto",
    "explain runs/server",
    "grade",
    "grade raft",
    "grade course/assignment.yaml course/submissions/fails.py --stage quiet --workers 1",
    "maelstrom test -w broadcast --bin maelstrom/flood.py --node-count 1 --time-limit 1",
    "run bully.yaml",
    "run presumptuous.yaml",
    "run slow_heartbeat.yaml",
    "tune ping.txt --for etcd --detect-within 30s",
)


def write_names() -> None:
    documents = list(read_documents())
    mentions = find_mentions(documents, FULLY_PUBLIC, ())
    mentions.add("splitbrain", "docs/api.md", splitbrain.__all__, imported=True)
    names = record_names(documents, mentions, [PREFIX + module for module in FULLY_PUBLIC])
    # Scenario files name this predicate, although it is missing from the module's __all__.
    names[dynamo.__name__]["replicas_agree"] = describe(dynamo.replicas_agree, set())
    add_results(names, mentions, ())
    write_json(
        HERE / "names.json", {k: v for k, v in names.items() if not re.search(r"\._[a-z]", k)}
    )


def write_commands() -> None:
    commands, routes = record_commands_and_routes(KEY_TABLES, metric_tables={})
    # The manual no longer has tables of the other groups of keys, but they remain stable.
    commands["keys"] = recorded("3308a4ea", "commands")["keys"] | commands["keys"]
    commands["environment"]["SPLITBRAIN_TRUST"] = "1: start any program that a scenario names"
    for group, optional in OPTIONAL_KEYS.items():
        commands["keys"][group] = [key for key in commands["keys"][group] if key not in optional]
    write_json(HERE / "commands.json", commands)
    write_json(HERE / "routes.json", routes)


def main() -> None:
    write_names()
    write_commands()
    write_json(HERE / "modules.json", module_paths())
    write_json(HERE / "classes.json", record_classes())
    write_json(HERE / "methods.json", record_methods())
    write_json(HERE / "json_keys.json", record_json_keys(HERE.name, COMMON_COMMANDS + NEW_COMMANDS))


if __name__ == "__main__":
    main()
