"""Generate the JSON files of release 6e3e0986 that describe its surface. See ``../README.md``."""

from __future__ import annotations

from importlib import import_module
from pathlib import Path

from tests.compat.tools.differences import reduce_json

previous = import_module("tests.compat.75ed3dd2.generate_surface")
HERE = Path(__file__).resolve().parent

# The defaults of 0.6 turn this run into a violation, whose keys other commands cover.
COMMANDS = [one for one in previous.NEW_COMMANDS if one != "run slow_heartbeat.yaml"]


def main() -> None:
    previous.HERE, previous.NEW_COMMANDS = HERE, (*COMMANDS, "run pinned.yaml")
    previous.main()
    for name in ("classes", "commands", "json_keys", "methods", "modules", "names", "routes"):
        reduce_json(HERE.name, name)


if __name__ == "__main__":
    main()
