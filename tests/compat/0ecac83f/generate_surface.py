"""Generate the JSON files of release 0ecac83f that describe its surface. See ``../README.md``."""

from __future__ import annotations

from importlib import import_module
from pathlib import Path

from tests.compat.tools.differences import reduce_json
from tests.compat.tools.json_format import write_json
from tests.compat.tools.public_names import module_paths
from tests.compat.tools.record_classes import record_classes
from tests.compat.tools.record_json_keys import record_json_keys
from tests.compat.tools.record_methods import record_methods

release_0_5 = import_module("tests.compat.75ed3dd2.generate_surface")
HERE = Path(__file__).resolve().parent

NEW_COMMANDS = (
    "run fuzz-gossip --seed 6",
    "run scripted.yaml",
    "run heartbeat --set timeout=6s",
    "run lossy-auto.yaml",
    "fuzz fuzz-gossip --seeds 1..7 --workers 1",
    "fuzz register:Forgetful --seeds 1..2 --workers 1",
)


def main() -> None:
    release_0_5.HERE = HERE
    release_0_5.write_names()
    release_0_5.write_commands()
    write_json(HERE / "modules.json", module_paths())
    write_json(HERE / "classes.json", record_classes())
    write_json(HERE / "methods.json", record_methods())
    for name in ("classes", "commands", "methods", "modules", "names", "routes"):
        reduce_json(HERE.name, name)
    write_json(HERE / "json_keys.json", record_json_keys(HERE.name, NEW_COMMANDS))


if __name__ == "__main__":
    main()
